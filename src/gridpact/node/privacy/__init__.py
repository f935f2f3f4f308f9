"""Export and erasure of a participant's personal data."""
