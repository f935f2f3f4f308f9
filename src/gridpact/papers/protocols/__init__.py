"""All consensus protocols on one simulated network with one workload."""
