"""Reference sections that are generated from the code whenever the manual is read or built."""
