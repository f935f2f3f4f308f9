"""The daily records of a community in any market: memberships, readings and settled slots."""
