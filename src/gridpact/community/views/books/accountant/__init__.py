"""The journal as files for the programs DATEV and BMD, with their tables of accounts."""
