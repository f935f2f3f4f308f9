"""Adapters that present meter files which are not plain tables as tables for a profile."""
