"""What reports say of requests and the offers that served them."""
