"""Commands for the registries of green certificates and carbon allowances."""
