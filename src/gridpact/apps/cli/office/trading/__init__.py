"""The commands for a market's terms and its trading members."""
