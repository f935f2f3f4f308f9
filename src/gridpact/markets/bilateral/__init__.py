"""Day-ahead contracts that two members sign, settled by their meters, with penalties: [XIONG23]."""
