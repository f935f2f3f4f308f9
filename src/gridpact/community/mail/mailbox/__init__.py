"""The mailbox from which meter files and bank statements are fetched into the inbox."""
