"""Import paths and names of earlier releases. New code imports nothing from here."""
