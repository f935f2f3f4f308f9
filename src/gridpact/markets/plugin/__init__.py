"""Markets of other packages: functions from bids and offers to trades, which are checked."""
