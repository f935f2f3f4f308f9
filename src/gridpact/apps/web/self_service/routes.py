"""Routes of the members' self-service."""

from __future__ import annotations

from gridpact.apps.web.site import Part

SELF_SERVICE = Part([])
