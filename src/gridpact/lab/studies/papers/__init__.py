"""All claims of the five papers and the studies' verdicts on them: `gridpact lab study papers`."""
