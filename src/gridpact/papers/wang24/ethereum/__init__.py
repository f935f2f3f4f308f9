"""The auction as a contract on an Ethereum virtual machine, as [WANG24], section 4.1, ran it."""
