"""Time series beside the meter data: the columns and times of their files, and temperatures."""
