"""Files of sharing: metered energies, terms of members, allocations."""
