"""The `community` commands, which run the office of an energy community."""
