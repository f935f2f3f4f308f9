"""The rehearsal of a market with contracts, elections, grid limits, certificates and anchors."""
