"""The HTML report of a run: document frame, sections and plots."""
