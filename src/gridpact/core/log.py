"""Loggers that keep standard output free for results."""

import logging
import sys
from typing import TYPE_CHECKING, Any, cast

if TYPE_CHECKING:
    from structlog.typing import FilteringBoundLogger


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
        import structlog  # It takes long to load, and most studies never log.

        factory, default = structlog.get_config()["logger_factory"], structlog.PrintLoggerFactory()
        has_default_output = type(factory) is type(default) and vars(factory) == vars(default)
        warnings_only = structlog.make_filtering_bound_logger(logging.WARNING)
        logger = structlog.wrap_logger(
            structlog.PrintLogger(sys.stderr) if has_default_output else None,
            wrapper_class=None if structlog.is_configured() else warnings_only,
            logger_factory_args=(self._name,),
        )
        return getattr(logger, method)
