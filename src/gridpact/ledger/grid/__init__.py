"""Export and import limits, by which the grid operator keeps a real market within its grid."""
