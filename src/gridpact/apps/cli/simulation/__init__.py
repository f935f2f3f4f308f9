"""Commands that create, validate, run, sweep and compare scenarios."""
