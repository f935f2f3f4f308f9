"""A node's local RPC API, through which programs on its machine use its engine."""

from gridpact.node.rpc.client import RemoteEngine
from gridpact.node.rpc.messages import NodeStatus
from gridpact.node.rpc.server import LocalApi, rpc_socket_path

__all__ = ["LocalApi", "NodeStatus", "RemoteEngine", "rpc_socket_path"]
