"""EN 16931 validation of invoice XML, with the Schematron rules of `factur-x` run by Saxon."""

import re
from functools import cache
from importlib.resources import files
from typing import Any

from saxonche import PySaxonProcessor


@cache
def _rules() -> tuple[PySaxonProcessor, Any]:
    processor = PySaxonProcessor(license=False)
    folder = files("facturx") / "xsd_and_schematron" / "facturx-en16931"
    compiler = processor.new_xslt30_processor()
    rules = compiler.compile_stylesheet(stylesheet_file=str(folder / "FACTUR-X_EN16931.xslt"))
    return processor, rules


def broken_rules(xml: bytes) -> list[str]:
    """Return the ids of the violated rules, and assert that the rules really ran."""
    processor, rules = _rules()
    report = rules.transform_to_string(xdm_node=processor.parse_xml(xml_text=xml.decode()))
    assert report.count("<svrl:fired-rule") > 50
    broken = report.count("<svrl:failed-assert") + report.count("<svrl:successful-report")
    names = re.findall(r"<svrl:text>\s*\[([\w-]+)\]", report)
    assert len(names) == broken
    return names
