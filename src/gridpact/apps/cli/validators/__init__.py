"""Commands that run validators, test networks and anchored chains."""
