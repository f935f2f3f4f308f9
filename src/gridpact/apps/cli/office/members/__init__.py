"""The commands for members and their accounts on the web app."""
