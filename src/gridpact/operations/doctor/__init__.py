"""The checks of `gridpact doctor`, which only read a folder and ask its peers for their status."""
