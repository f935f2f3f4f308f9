"""Order matching in integers, shared by energy markets, certificates and allowances."""
