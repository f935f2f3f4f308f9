"""Readers for solved power flows and the other inputs of carbon tracing."""
