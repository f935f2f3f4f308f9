"""The move of a community to another market or onto validators, by a successor chain."""
