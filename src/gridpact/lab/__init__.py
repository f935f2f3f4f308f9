"""Tools for developers and researchers: simulator, closed loop, fuzzers, faults and benchmarks."""
