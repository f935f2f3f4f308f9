"""The limit on the office's bookings, and the validators' approvals of those above it."""
