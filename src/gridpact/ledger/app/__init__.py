"""The deterministic application that joins kernel, rules and mechanisms for any engine."""
