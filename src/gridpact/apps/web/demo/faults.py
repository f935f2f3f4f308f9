"""The routes of "Try to break it", which only a demo with validators has."""

from typing import TYPE_CHECKING

from litestar import post
from litestar.exceptions import NotFoundException
from litestar.params import FromPath
from litestar.response import Redirect

from gridpact.apps.web.framework.rendering import redirect
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.framework.site import Part

if TYPE_CHECKING:
    from gridpact.lab.demo_village.faults import Faults

PAGE = "/network#validators-row"


@post("/demo/validators/{name:str}/{power:str}", sync_to_thread=True)
def switch_validator(request: WebRequest, name: FromPath[str], power: FromPath[str]) -> Redirect:
    """Switch a partner's validator on or off."""
    faults = _get_faults(request)
    if name not in faults.targets or power not in {"on", "off"}:
        raise NotFoundException
    faults.switch(name, get_context(request).now, is_on=power == "on")
    return redirect(request, PAGE)


@post("/demo/blocks/sign-twice", sync_to_thread=True)
def sign_twice(request: WebRequest) -> Redirect:
    """Let a validator sign two blocks for the same height."""
    faults = _get_faults(request)
    if not faults.can_sign_twice:
        raise NotFoundException
    faults.sign_twice()
    return redirect(request, PAGE)


@post("/demo/blocks/edit", sync_to_thread=True)
def edit_block(request: WebRequest) -> Redirect:
    """Edit a block in one validator's ledger, and audit that ledger."""
    _get_faults(request).edit_block()
    return redirect(request, PAGE)


@post("/demo/blocks/restore", sync_to_thread=True)
def restore_block(request: WebRequest) -> Redirect:
    """Undo the edit of a block."""
    _get_faults(request).restore_block()
    return redirect(request, PAGE)


@post("/demo/readings/change", sync_to_thread=True)
def change_reading(request: WebRequest) -> Redirect:
    """Let the office sign a false reading."""
    _get_faults(request).change_reading()
    return redirect(request, PAGE)


@post("/demo/readings/restore", sync_to_thread=True)
def restore_reading(request: WebRequest) -> Redirect:
    """Let the office restore the true reading."""
    _get_faults(request).false_reading.restore()
    return redirect(request, PAGE)


def _get_faults(request: WebRequest) -> Faults:
    if (faults := get_context(request).site.faults) is None:
        raise NotFoundException
    return faults


FAULTS = Part(
    [switch_validator, sign_twice, edit_block, restore_block, change_reading, restore_reading]
)
