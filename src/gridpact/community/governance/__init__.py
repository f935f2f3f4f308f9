"""Making, reading and deciding proposals from a validator's folder."""
