"""PBFT with a voting committee that is selected by reputation points. Source: [SUN23], 3.2."""
