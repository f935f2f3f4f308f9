"""[WANG24]: a two-stage double auction, and delegates that are elected by their scores."""
