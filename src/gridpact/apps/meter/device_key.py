"""The key in a meter's device file."""

import json
from pathlib import Path

from msgspec.structs import asdict
from nacl.utils import random

from gridpact.apps.client.key_files import KeyFile, rotate_key
from gridpact.apps.client.server import Server
from gridpact.apps.meter.settings import read_device
from gridpact.core.files import OWNER_ONLY, write_atomically
from gridpact.node.signer.keyfile import SEED_BYTES, SigningKey


class DeviceKeyFile(KeyFile):
    """A device file, such as `device.toml`."""

    def read_public_key(self, path: Path) -> bytes:
        """Return the public key."""
        return self.unlock(path).public

    def unlock(self, path: Path) -> SigningKey:
        """Return the key, which has no passphrase."""
        return SigningKey(bytes.fromhex(read_device(path).key))

    def create_next(self) -> None:
        """Store the same device with a new key."""
        values = asdict(read_device(self.path)) | {"key": random(SEED_BYTES).hex()}
        text = "".join(f"{name} = {json.dumps(value)}\n" for name, value in values.items())
        write_atomically(self.next_path, text.encode(), OWNER_ONLY)


async def rotate_device_key(path: Path) -> bytes:
    """Replace the key of a device file, and return the new public key; see `rotate_key`."""
    device = read_device(path)
    async with Server(device.server) as server:
        return await rotate_key(server, await server.market(), device.device, DeviceKeyFile(path))
