"""Messages in which grid operators deliver readings: ConsumptionRecord, SDAT-CH and MSCONS."""
