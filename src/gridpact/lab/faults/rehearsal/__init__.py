"""A trading community on validators in network namespaces, under faults, for weeks."""
