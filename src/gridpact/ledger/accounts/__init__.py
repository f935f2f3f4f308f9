"""The life of a party's account: registration, keys, deposits, closure and erasure."""
