"""Adding a community to this server, updating it and removing it."""

import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack

from gridpact.apps.server import caddy
from gridpact.apps.server.consortium import export_genesis, find_option, found_community
from gridpact.apps.server.instance import (
    Instance,
    choose_port,
    list_instances,
    parse_instance,
    require_instance,
)
from gridpact.apps.server.passphrases import (
    check_passphrase,
    encrypt_passphrase,
    replace_credential,
)
from gridpact.apps.server.services import call, is_enabled, read_log, require_units, start_services
from gridpact.apps.server.users import provide_user, run_task
from gridpact.core.errors import GridpactError, InputError, Problem
from gridpact.node.signer.keyfile import PASSPHRASE

_WEB_PORTS = range(8421, 9000)


def add_community(
    name: str,
    url: str,
    init_options: Sequence[str],
    stores_passphrase: bool | None,
    ask_passphrase: Callable[[bool], bytes],
) -> Iterator[str]:
    """Set up or restart an instance, and yield the lines to print. Bad input changes nothing.

    Args:
        init_options: options of `community init`; without any, the browser does the setup.
        stores_passphrase: None keeps the present choice.
        ask_passphrase: takes whether the passphrase is a new one.
    """
    instance = parse_instance(name)
    _check_init_options(instance, init_options)
    settings = _choose_address(instance, url)
    url = settings.get("URL", "")
    require_units(instance)
    passphrase = credential = None
    with ExitStack() as changes:
        if url and caddy.is_installed():
            changes.enter_context(caddy.provide_site(name, url, settings["PORT"]))
        changes.enter_context(provide_user(instance))
        if stores_passphrase:
            passphrase = ask_passphrase(not instance.has_data)
            check_passphrase(instance, passphrase)
            credential = encrypt_passphrase(passphrase)
        if init_options:
            settings |= found_community(instance, url, init_options, passphrase)
        instance.write_settings(settings)
    if stores_passphrase is not None:
        replace_credential(instance, credential)
    if "PEER_PORT" in settings:
        yield f"Open TCP port {settings['PEER_PORT']} for the other validators."
        yield from export_genesis(instance)
    if url and caddy.is_installed():
        caddy.load_sites()
    elif url:
        yield f"! Caddy is not installed. Let your proxy pass {url} to port {settings['PORT']}."
    if _awaits_validator(instance):
        yield from export_genesis(instance)
        start_services(instance, [instance.node_unit])
        yield from _describe_end_of_move(name)
        return
    _stop_and_update(instance)
    start_services(instance, instance.list_units())
    yield from _describe_start(instance, url)


def _awaits_validator(instance: Instance) -> bool:
    """Return whether a move needs the validator. An update would fail, and keep it stopped."""
    from gridpact.community.office import is_moving

    return instance.node_unit in instance.list_units() and is_moving(instance.folder)


def _describe_end_of_move(name: str) -> Iterator[str]:
    yield "Once all have joined, finish the move and start the web app:"
    yield f"  gridpact server run {name} community move {name}"
    yield f"  gridpact server add {name}"


def _check_init_options(instance: Instance, options: Sequence[str]) -> None:
    if options and instance.has_data:
        text = f"does not apply, because {instance.name} is founded already; leave it out"
        raise InputError([Problem(options[0], text)])
    if find_option(options, "--local-validators"):
        text = "would get no services; create each with `gridpact server apply`"
        raise InputError([Problem("--local-validators", text)])


def _choose_address(instance: Instance, url: str) -> dict[str, str]:
    """Return the settings of the web app, which a partner's validator can do without."""
    if not (url := url or instance.read_settings().get("URL", "")):
        if instance.list_units():
            return {}
        text = f"is missing; give the public address, such as https://{instance.name}.example.org"
        raise InputError([Problem("--url", text)])
    url = caddy.normalize_url(url)
    for other in list_instances():
        if other != instance and other.read_settings().get("URL") == url:
            raise InputError([Problem("--url", f"{url} belongs to {other.name}; choose another")])
    return {"URL": url, "PORT": choose_port(instance, "PORT", _WEB_PORTS)}


def _describe_start(instance: Instance, url: str) -> Iterator[str]:
    from gridpact.community.office import KEY

    yield f"{instance.name} is running at {url}" if url else f"{instance.name} is running."
    # The link's secret exists only in the memory of the web app, which logs it at its start.
    if url and (link := re.search(rf"{re.escape(url)}/\S+", read_log(instance.web_unit))):
        purpose = "Choose the office's password" if instance.has_data else "Set it up"
        yield f"{purpose} with this private link:\n  {link[0]}"
    is_partner = instance.has_data and not (instance.folder / KEY).exists()
    if PASSPHRASE in instance.read_settings():
        yield f"! {instance.settings_file} has the passphrase in plain text. To encrypt it, run:"
    elif is_partner or instance.credential.exists():
        return
    elif instance.node_unit in instance.list_units():
        yield "! The node needs the passphrase to sign for the office and to copy its data. Run:"
    else:
        yield "After each start, the office must unlock it in the browser, unless you run:"
    yield f"  gridpact server add {instance.name} --store-passphrase"


def remove_community(name: str) -> Iterator[str]:
    """Stop serving an instance, keep its data, and yield the lines to print."""
    instance = require_instance(name)
    call("systemctl", "disable", "--now", instance.web_unit, instance.node_unit)
    option = " --store-passphrase" if instance.credential.exists() else ""
    replace_credential(instance, None)
    instance.settings_file.replace(instance.removed_file)
    # The user stays, or the next one would get its number and with it these files.
    yield f"{name} is removed. Its data stays in {instance.home}."
    yield f"To bring it back, run `gridpact server add {name}{option}`."
    if not caddy.remove_site(name) and (url := instance.read_settings().get("URL")):
        yield f"! If you have entered {url} in your proxy, delete it there."
    if instance.node_unit in instance.list_units():
        yield "! Its validator keeps its seat until a proposal removes it."


def update_communities() -> Iterator[str]:
    """Update each instance, and yield its result. A failure does not keep the others stopped."""
    for instance in list_instances():
        try:
            require_units(instance)
            if _awaits_validator(instance):
                start_services(instance, filter(is_enabled, [instance.node_unit]))
                yield f"! {instance.name} is moving, so its backup and check wait for `server add`."
                yield from _describe_end_of_move(instance.name)
                continue
            _stop_and_update(instance)
            # A service that the administrator has disabled stays off.
            start_services(instance, filter(is_enabled, instance.list_units()))
            yield f"{instance.name} is up to date."
        except GridpactError as error:
            yield f"! {instance.name}: {error}"


def _stop_and_update(instance: Instance) -> None:
    call("systemctl", "stop", instance.web_unit, instance.node_unit)
    if reason := run_task(instance, "update"):
        raise GridpactError(
            f"{reason}\nIt stays stopped, and its data is unchanged. After the repair, run "
            f"`gridpact server add {instance.name}`."
        )
