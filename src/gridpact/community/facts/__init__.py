"""The facts by which periods are billed: one module for each kind, and their comparison."""
