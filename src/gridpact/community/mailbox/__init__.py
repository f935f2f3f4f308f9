"""The mailbox from which grid operators' files are fetched into the inbox."""
