"""Network references: `simbench:CODE`, `pandapower:FILE`, `pgm:FILE` and `csv:FOLDER`."""

import warnings
from functools import cache
from importlib import resources
from typing import TYPE_CHECKING

from gridpact.core.errors import InputError, Problem, closest, install, shown
from gridpact.core.files import read_text
from gridpact.energy.grid.csv_folder import COLUMNS, load_csv_folder
from gridpact.energy.grid.pandapower_json import convert_net, load_pandapower_json
from gridpact.energy.grid.pgm_json import load_pgm_json
from gridpact.energy.tables.limits import BYTES_MAX

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.core.model.grid import Network

BUILT_IN = "1-LV-rural2--0-sw"
"""The SimBench code of the grid that ships with the package."""
FORMS = {
    "simbench": "simbench:CODE",
    "pandapower": "pandapower:FILE",
    "pgm": "pgm:FILE",
    "csv": "csv:FOLDER",
}


def load_network(reference: str, base: Path) -> Network:
    """Load the network that a reference names.

    Args:
        reference: `simbench:CODE`, `pandapower:FILE`, `pgm:FILE` or `csv:FOLDER`.
        base: base folder for a relative FILE or FOLDER, normally the scenario's folder.

    Raises:
        InputError: the reference is invalid, or the network has problems; all are listed.
    """
    form, colon, rest = reference.partition(":")
    if not colon or form not in FORMS or not rest.strip():
        hint = closest(form, FORMS) if colon else ""
        message = (
            f"{shown(reference)} names no network; allowed: {', '.join(FORMS.values())}"
            f"{hint or '; correct it'}"
        )
        raise InputError([Problem("network.reference", message)])
    if form == "simbench":
        return _load_simbench(rest.strip(), reference)
    path = base / rest.strip()
    if form == "csv":
        if not path.is_dir():
            message = f"{shown(str(path))} is not a folder; correct the path"
            raise InputError([Problem(reference, message)])
        return load_csv_folder(path, reference)
    text = read_text(path, BYTES_MAX)  # A pandapower file can hold a year of profiles.
    if form == "pandapower":
        return load_pandapower_json(text, reference)
    return load_pgm_json(text, reference)


def list_network_files(reference: str, base: Path) -> list[Path]:
    """Return the user's files that `load_network` reads, including absent optional tables."""
    form, _, rest = reference.partition(":")
    if form == "simbench":
        return []
    path = base / rest.strip()
    return [path / f"{name}.csv" for name in COLUMNS] if form == "csv" else [path]


@cache
def _load_built_in(reference: str) -> Network:
    return load_csv_folder(resources.files("gridpact").joinpath("data", "lv_rural2"), reference)


def _load_simbench(code: str, reference: str) -> Network:
    """Load the built-in grid, or another SimBench grid from the `simbench` package."""
    if code == BUILT_IN:
        return _load_built_in(reference)
    try:
        import simbench
    except ImportError as error:
        message = (
            f"only {BUILT_IN} ships with gridpact; other grids of SimBench need the simbench "
            f"package; {install('simbench')}"
        )
        raise InputError([Problem(reference, message)]) from error
    known = simbench.collect_all_simbench_codes()
    if code not in known:
        hint = closest(code, known) or "; see simbench.collect_all_simbench_codes()"
        message = f"{shown(code)} is not a code of SimBench{hint}"
        raise InputError([Problem(reference, message)])
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")  # simbench uses deprecated pandas features.
        net = convert_net(simbench.get_simbench_net(code), reference)
    # simbench does not set the tap changer type, and without it pandapower 3 ignores the taps.
    for transformer in net.frames.get("trafo", []):
        if transformer.get("tap_changer_type") is None:
            transformer["tap_changer_type"] = "Ratio"
    return net.build_network()
