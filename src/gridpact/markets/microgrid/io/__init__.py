"""Files of microgrids, and the days that ship with the package."""
