"""The agent that signs contracts for a real member."""
