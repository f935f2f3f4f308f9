"""Logs never reach standard output, with or without a configuration of structlog."""

import io
import logging
from pathlib import Path

import structlog

import gridpact
from gridpact.core.log import get_logger

LOG = get_logger(__name__)


def test_without_a_configuration_only_warnings_are_logged_to_standard_error(capsys):
    structlog.reset_defaults()
    LOG.info("routine")
    LOG.bind(slot=7).warning("overdue")
    out, err = capsys.readouterr()
    assert out == ""
    assert "overdue" in err
    assert "routine" not in err


def test_a_program_that_chooses_only_the_level_keeps_its_standard_output(capsys):
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger(logging.INFO))
    LOG.info("routine")
    out, err = capsys.readouterr()
    assert out == ""
    assert "routine" in err


def test_a_program_can_choose_its_own_destination(capsys):
    file = io.StringIO()
    structlog.configure(logger_factory=structlog.PrintLoggerFactory(file))
    LOG.warning("overdue")
    assert "overdue" in file.getvalue()
    assert capsys.readouterr() == ("", "")


def test_no_module_takes_its_logger_from_structlog():
    sources = Path(gridpact.__file__).parent.rglob("*.py")
    assert [path for path in sources if b"structlog.get_logger" in path.read_bytes()] == []
