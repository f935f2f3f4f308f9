"""EA-DPoS: agents drawn by lottery elect the voting committee. Source: [SUN23], 3.2."""
