"""[CESDT23]: a community of households with PV plants and batteries that trades by requests."""
