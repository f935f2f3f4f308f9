"""Elections and weights of Raft, [XIONG23] 4.1."""
