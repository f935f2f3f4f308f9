"""The monthly run: one approval, the steps that follow from it, and e-mails to the treasurer."""
