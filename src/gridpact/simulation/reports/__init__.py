"""Reports of a simulation run: HTML pages, terminal output, JSON, CSV and Parquet."""
