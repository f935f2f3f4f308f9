"""Actions that write to all members, or fetch files from the mailbox."""
