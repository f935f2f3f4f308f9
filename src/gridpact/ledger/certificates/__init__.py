"""Registry of energy certificates: issuance from final readings, transfer and retirement."""
