"""Physics and measurements: tables, meter files, power flow, routing and carbon tracing."""
