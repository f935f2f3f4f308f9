"""Views of a member's part in a market: scores, batteries, certificates and allowances."""
