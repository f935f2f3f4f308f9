"""Actions on members' accounts, bank files and reminders."""
