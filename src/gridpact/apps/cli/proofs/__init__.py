"""Commands that audit a ledger, write and verify proofs, and export or erase personal data."""
