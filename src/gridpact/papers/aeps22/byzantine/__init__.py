"""Byzantine and crashed delegates: effect on clearing and cost of consensus, [AEPS22] 3.3."""
