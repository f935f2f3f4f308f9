"""Energy sharing: members' feed-in is allocated to their consumption by a key, without orders."""
