"""What programs use: requests and answers in JSON, described at `/api`."""
