"""JSON API for devices and other programs, documented at `/api`."""
