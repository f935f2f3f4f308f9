"""The map of a grid model: its streets, their layout, the landscape and the labels."""
