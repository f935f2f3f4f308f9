"""Billing periods: invoice amounts, closing, corrections, cancellation and e-mail delivery."""
