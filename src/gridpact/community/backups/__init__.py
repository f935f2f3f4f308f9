"""The places that hold a community's copy, and the guards that apply after a restore."""
