"""The commands for bank files, opening balances and reminders."""
