"""The demo: an ordinary trading community, founded on the spot and fed by simulated meters."""
