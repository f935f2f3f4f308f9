"""Benchmarks, each measured against a simple baseline in the same run."""
