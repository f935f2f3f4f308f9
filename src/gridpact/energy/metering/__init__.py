"""The reader that turns meter files into energy per series and slot."""
