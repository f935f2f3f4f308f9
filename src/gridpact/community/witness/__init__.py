"""The witness: a partner's validator that confirms the readings from files of its own."""
