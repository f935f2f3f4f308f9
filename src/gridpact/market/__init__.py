"""Markets under the names of version 0.1; they live in `gridpact.core.registry`."""
