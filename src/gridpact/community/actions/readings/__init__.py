"""Actions on meter readings, and on the messages of the grid operator."""
