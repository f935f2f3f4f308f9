"""Tables of `accounts.sqlite`. Later releases only add tables, so older files need no migration."""

_FORGET_FACTOR = """
CREATE TRIGGER IF NOT EXISTS {table}_removed AFTER DELETE ON {table}
WHEN old.account NOT IN factors BEGIN
  DELETE FROM backup_codes WHERE account = old.account;
  DELETE FROM verified_sessions WHERE hash IN (SELECT hash FROM tokens WHERE account = old.account);
END;
"""
"""Backup codes and the verification of sessions end with an account's last factor."""
SCHEMA = f"""
CREATE TABLE IF NOT EXISTS accounts (
  id INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE COLLATE NOCASE, role TEXT NOT NULL,
  member TEXT NOT NULL, password BLOB NOT NULL) STRICT;
CREATE TABLE IF NOT EXISTS tokens (
  hash BLOB PRIMARY KEY, account INTEGER NOT NULL REFERENCES accounts (id) ON DELETE CASCADE,
  use TEXT NOT NULL, until_s INTEGER NOT NULL) STRICT, WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS passkeys (
  id BLOB PRIMARY KEY, account INTEGER NOT NULL REFERENCES accounts (id) ON DELETE CASCADE,
  public_key BLOB NOT NULL, uses INTEGER NOT NULL) STRICT, WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS sign_ins (
  account INTEGER PRIMARY KEY REFERENCES accounts (id) ON DELETE CASCADE,
  last_s INTEGER NOT NULL) STRICT;
CREATE TABLE IF NOT EXISTS verified_sessions (
  hash BLOB PRIMARY KEY REFERENCES tokens (hash) ON DELETE CASCADE) STRICT, WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS reporting_tokens (
  hash BLOB PRIMARY KEY REFERENCES tokens (hash) ON DELETE CASCADE) STRICT, WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS authenticators (
  account INTEGER PRIMARY KEY REFERENCES accounts (id) ON DELETE CASCADE,
  secret BLOB NOT NULL, last_step INTEGER NOT NULL) STRICT;
CREATE TABLE IF NOT EXISTS backup_codes (
  hash BLOB PRIMARY KEY, account INTEGER NOT NULL REFERENCES accounts (id) ON DELETE CASCADE
  ) STRICT, WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS requirements (name TEXT PRIMARY KEY) STRICT, WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS restores (number INTEGER PRIMARY KEY) STRICT;
CREATE VIEW IF NOT EXISTS factors AS
  SELECT account FROM authenticators UNION SELECT account FROM passkeys;
{_FORGET_FACTOR.format(table="passkeys")}
{_FORGET_FACTOR.format(table="authenticators")}
"""  # noqa: S608 - the names are constants
