"""Pay-as-bid auction: each trade is priced at its buyer's bid, [GSY]."""
