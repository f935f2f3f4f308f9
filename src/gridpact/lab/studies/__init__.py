"""Studies that reproduce the claims of the source papers and compare them with our results."""
