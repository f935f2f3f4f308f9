"""Supply contracts, by which members sell shares of their feed-in through an organiser."""
