"""A run's tables as data frames, CSV, Parquet and XLSX."""
