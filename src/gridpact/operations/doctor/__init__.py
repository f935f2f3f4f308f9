"""The checks of `validator doctor`, which only read a folder and ask its peers for their status."""
