"""[XIONG23]: bilateral trading with credit scores, which weight the votes in Raft."""
