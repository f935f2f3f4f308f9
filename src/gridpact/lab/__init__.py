"""Tools for developers and researchers: simulator, fuzzers, faults, benchmarks and studies."""
