"""Reports of order-book markets: the busiest book and its clearing result."""
