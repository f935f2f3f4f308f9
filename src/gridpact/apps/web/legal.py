"""The legal notice and the privacy page."""

from __future__ import annotations

from gridpact.apps.web.site import Part

LEGAL = Part([])
