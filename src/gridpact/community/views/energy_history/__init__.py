"""Queries of the energy that `views.energy` caches, as each reader may see it."""
