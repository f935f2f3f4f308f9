"""Environments for reinforcement learning; `docs/how-to/learning.md` shows how to use them."""
