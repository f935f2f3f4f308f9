"""The version of this package, kept in the lowest layer so that every layer can import it."""

__version__ = "0.8.0.dev0"
