"""Run calls of the market contract on an Ethereum virtual machine, with JSON on stdin and stdout.

This program runs in the environment built by `make ethereum`. That environment lacks gridpact, so
nothing is imported from it, and packages that only that environment has are imported where they are
used. `evm_client` starts the program and defines the request and response lines.
"""

import json
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from http.client import HTTPConnection
from pathlib import Path
from typing import Any, NamedTuple

PROGRAM = Path(__file__)
CONTRACT = PROGRAM.with_name("market.vy")
ANVIL = Path(sys.prefix, "bin", "anvil")
WEI_PER_NANO = 10**9
PURSE_WEI = 10**40
FIRST_ADDRESS = 2**32
"""Lower addresses may belong to precompiled contracts."""
GAS_MAX = 2**24
"""Gas limit of one transaction. Source: EIP-7825."""
REASON = bytes.fromhex("08c379a0")
"""Selector of `Error(string)`; output that starts with it holds a revert reason."""


class CallResult(NamedTuple):
    """Raw result of a call."""

    accepted: bool
    output: bytes
    gas: int


class InProcess:
    """The virtual machine of titanoboa, whose gas excludes the transaction's intrinsic cost."""

    def __init__(self, code: bytes, at_s: int) -> None:
        import boa  # type: ignore[import-not-found]

        self._env = boa.Env()
        self._env.evm.patch.timestamp = at_s
        self._contract, _ = self._env.deploy_code(sender=address(0), bytecode=code)
        self.deploying_gas = 0

    def view(self, data: bytes) -> CallResult:
        """Make a read-only call."""
        return self._run(address(0), data, 0, simulate=True)

    def send(self, sender: str, data: bytes, wei: int, at_s: int | None) -> CallResult:
        """Send a transaction at `at_s`, or one second after the previous one."""
        time = self._env.evm.patch
        time.timestamp = time.timestamp + 1 if at_s is None else at_s
        self._env.set_balance(sender, PURSE_WEI)
        return self._run(sender, data, wei, simulate=False)

    def _run(self, sender: str, data: bytes, wei: int, *, simulate: bool) -> CallResult:
        self._env.evm.reset_access_counters()
        run = self._env.execute_code(self._contract, sender, GAS_MAX, wei, data, simulate=simulate)
        return CallResult(not run.is_error, run.output, run.get_gas_used())


class Anvil:
    """A local node that mines each transaction immediately."""

    def __init__(self, port: int, code: bytes) -> None:
        self._http = HTTPConnection("127.0.0.1", port, timeout=60)
        self._senders: set[str] = set()
        self.call_rpc("anvil_setLoggingEnabled", False)
        self._contract = None
        receipt = self._mine(address(0), code, 0)
        self._contract = receipt["contractAddress"]
        self.deploying_gas = int(receipt["gasUsed"], 16)

    def call_rpc(self, method: str, *params: object) -> Any:
        """Send one JSON-RPC request to the node and return its result."""
        request = {"jsonrpc": "2.0", "id": 1, "method": method, "params": params}
        headers = {"Content-Type": "application/json"}
        self._http.request("POST", "/", json.dumps(request), headers)
        response = json.loads(self._http.getresponse().read())
        if "error" in response:
            raise RuntimeError(f"{method}: {response['error']}")
        return response["result"]

    def view(self, data: bytes) -> CallResult:
        """Make a read-only call."""
        call = {"from": address(0), "to": self._contract, "data": f"0x{data.hex()}"}
        return CallResult(True, bytes.fromhex(self.call_rpc("eth_call", call, "latest")[2:]), 0)

    def send(self, sender: str, data: bytes, wei: int, at_s: int | None) -> CallResult:
        """Send a transaction in its own block, at `at_s` or at a time that the node chooses."""
        if at_s is not None:
            self.call_rpc("evm_setNextBlockTimestamp", at_s)
        receipt = self._mine(sender, data, wei)
        accepted, output = receipt["status"] == "0x1", b""
        if not accepted:
            hashed, how = receipt["transactionHash"], {"tracer": "callTracer"}
            trace = self.call_rpc("debug_traceTransaction", hashed, how)
            output = bytes.fromhex(trace.get("output", "0x")[2:])
        return CallResult(accepted, output, int(receipt["gasUsed"], 16))

    def _mine(self, sender: str, data: bytes, wei: int) -> dict[str, Any]:
        if sender not in self._senders:
            self.call_rpc("anvil_setBalance", sender, hex(PURSE_WEI))
            self._senders.add(sender)
        sent = {"from": sender, "data": f"0x{data.hex()}", "value": hex(wei), "gas": hex(GAS_MAX)}
        if self._contract:
            sent["to"] = self._contract
        receipt: dict[str, Any] = self.call_rpc("eth_sendTransactionSync", sent)
        return receipt


type Chain = InProcess | Anvil


@contextmanager
def anvil(code: bytes, at_s: int) -> Iterator[Anvil]:
    """Run a node with the given genesis time and the deployed contract, and stop it afterwards."""
    options = "--host 127.0.0.1 --port 0 --accounts 1 --auto-impersonate --timestamp"
    command = [str(ANVIL), *options.split(), str(at_s)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as node:  # noqa: S603
        try:
            listening = next(line for line in node.stdout or () if line.startswith("Listening"))
            yield Anvil(int(listening.rpartition(":")[2]), code)
        finally:
            node.terminate()


def address(number: int) -> str:
    """Return the address of an account."""
    return f"0x{FIRST_ADDRESS + number:040x}"


def type_of(parameter: dict[str, Any]) -> str:
    """Return the canonical ABI name of a type, such as `(bool,uint256)[]`.

    >>> type_of({"type": "tuple[]", "components": [{"type": "bool"}, {"type": "uint256"}]})
    '(bool,uint256)[]'
    """
    parts = ",".join(map(type_of, parameter.get("components", ())))
    name: str = parameter["type"]
    return name.replace("tuple", f"({parts})")


class Contract:
    """The compiled contract, with ABI encoding of calls and decoding of their results."""

    def __init__(self) -> None:
        from vyper.cli.vyper_compile import compile_files  # type: ignore[import-not-found]

        formats = ["bytecode", "abi", "method_identifiers"]
        compiled = compile_files([str(CONTRACT)], formats)[CONTRACT]
        self._code = bytes.fromhex(compiled["bytecode"][2:])
        self._methods = {
            method.partition("(")[0]: int(identifier, 16).to_bytes(4, "big")
            for method, identifier in compiled["method_identifiers"].items()
        }
        self._abi = {entry.get("name", entry["type"]): entry for entry in compiled["abi"]}

    def code(self, rules: list[int]) -> bytes:
        """Return the deployment bytecode for a contract with these rules."""
        return self._code + self._encode("constructor", rules)

    def execute(self, chain: Chain, call: dict[str, Any]) -> dict[str, Any]:
        """Execute one call and return its result."""
        from eth_abi import decode  # type: ignore[import-not-found]

        name = call["name"]
        data = self._methods[name] + self._encode(name, call["arguments"])
        abi = self._abi[name]
        if abi["stateMutability"] in {"view", "pure"}:
            result = chain.view(data)
        else:
            wei = call["nano"] * WEI_PER_NANO
            result = chain.send(address(call["sender"]), data, wei, call["at_s"])
        value, refusal = None, None
        if not result.accepted:
            explained = result.output.startswith(REASON)
            refusal = decode(["string"], result.output[4:])[0] if explained else "without a reason"
        elif result.output:
            (value,) = decode([type_of(output) for output in abi["outputs"]], result.output)
        return {"value": value, "gas": result.gas, "refusal": refusal}

    def _encode(self, name: str, arguments: list[Any]) -> bytes:
        from eth_abi import encode

        types = [type_of(parameter) for parameter in self._abi[name]["inputs"]]
        values = [
            address(argument) if type_name == "address" else argument
            for type_name, argument in zip(types, arguments, strict=True)
        ]
        encoded: bytes = encode(types, values)
        return encoded


def main() -> None:
    """Answer each request line on stdin with one line on stdout."""
    contract = Contract()
    for line in sys.stdin:
        sequence = json.loads(line)
        code = contract.code(sequence["rules"])
        if sequence["node"]:
            with anvil(code, sequence["from_s"]) as chain:
                answers = [contract.execute(chain, call) for call in sequence["calls"]]
                gas = chain.deploying_gas
        else:
            in_process = InProcess(code, sequence["from_s"])
            answers, gas = [contract.execute(in_process, call) for call in sequence["calls"]], 0
        sys.stdout.write(json.dumps({"deploying_gas": gas, "answers": answers}) + "\n")
        sys.stdout.flush()


if __name__ == "__main__":
    main()
