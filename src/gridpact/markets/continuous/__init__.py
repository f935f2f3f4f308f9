"""The continuous double auction, as a slot with many gates."""
