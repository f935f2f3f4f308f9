"""Readers for CSV, XLSX, Parquet and TOML files, and for their numbers and timestamps."""
