"""Consumers request energy, and neighbours with generation offer it around a suggested price."""
