"""Meter readings: completeness, uploads and the inbox."""
