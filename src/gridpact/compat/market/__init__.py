"""`gridpact.market` of version 0.1; the markets are now in `gridpact.markets`."""
