-- The ledger has a plant's technology only if the plant earns certificates or burns a fuel.
CREATE TABLE technologies (
    member_id TEXT PRIMARY KEY REFERENCES members,
    technology TEXT NOT NULL
) STRICT;
