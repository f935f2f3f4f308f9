"""Actions on a market's terms, and on its members' agents and devices."""
