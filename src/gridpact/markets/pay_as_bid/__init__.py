"""A market in which each trade is at the price its buyer bid, [GSY]."""
