"""Loggers that keep standard output free for results."""

from __future__ import annotations

import logging
import sys
from typing import Any, cast

import structlog
from structlog.typing import FilteringBoundLogger

_WARNINGS_ONLY = structlog.make_filtering_bound_logger(logging.WARNING)
_DEFAULT_FACTORY = structlog.PrintLoggerFactory()


def get_logger(name: str) -> FilteringBoundLogger:
    """Return a logger that follows structlog's configuration, with safer defaults.

    Unless a program configures it otherwise, structlog prints every level on standard output,
    where a line would corrupt JSON or CSV. These loggers write warnings to standard error instead.
    """
    return cast("FilteringBoundLogger", _LazyLogger(name))


class _LazyLogger:
    """A logger that reads the configuration at each call, because modules create theirs first."""

    def __init__(self, name: str) -> None:
        self._name = name

    def __getattr__(self, method: str) -> Any:
        logger = structlog.wrap_logger(
            structlog.PrintLogger(sys.stderr) if _has_default_output() else None,
            wrapper_class=None if structlog.is_configured() else _WARNINGS_ONLY,
            logger_factory_args=(self._name,),
        )
        return getattr(logger, method)


def _has_default_output() -> bool:
    factory = structlog.get_config()["logger_factory"]
    return type(factory) is structlog.PrintLoggerFactory and vars(factory) == vars(_DEFAULT_FACTORY)
