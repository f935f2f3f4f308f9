"""What a run came to, for people and for other tools: pages, terminal, JSON, CSV, Parquet."""
