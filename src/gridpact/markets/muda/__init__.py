"""Strategy-proof double auction, in which quoting the true limit is optimal, [MUDA]."""
