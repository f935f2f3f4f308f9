"""The table of former names: module, then former name and current name.

A module is given by any of its paths relative to the package `gridpact`, current or former.
"""

RENAMED = {
    "consensus.frames": {"signed": "build_signed_bytes"},
    "node.client.signing": {"Written": "TransactionRequest"},
    "node.client.submission": {"Written": "TransactionRequest"},
    "node.client.submitter": {"Written": "TransactionRequest"},
    "node.rpc": {"door_path": "rpc_socket_path"},
    "node.rpc.server": {"door_path": "rpc_socket_path"},
    "simulation.outsourcing.providers": {"Outcome": "JobOutcome"},
    "simulation.outsourcing.providers.client": {"Outcome": "JobOutcome"},
}
