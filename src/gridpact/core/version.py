"""The version of this package, kept at the bottom so that every layer can import it."""

__version__ = "0.1.0"
