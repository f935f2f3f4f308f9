"""Reports of carbon tracing: page, figures, tables and summary."""
