"""Views of open amounts, bank files and reminders."""
