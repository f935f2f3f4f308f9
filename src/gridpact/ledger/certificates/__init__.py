"""Certificates for generated energy: issued from final readings, transferred, retired for use."""
