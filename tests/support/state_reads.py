"""A record of the state reads that this process sends to nodes."""

from gridpact.node.rpc import messages


def record_reads(monkeypatch):
    """Return a list that grows by "consensus" or "direct" with each read request."""
    kinds = {messages.Values: "consensus", messages.LocalValues: "direct"}
    encode_frame = messages.encode_frame
    reads = []

    def encode_and_record(message):
        if type(message) in kinds:
            reads.append(kinds[type(message)])
        return encode_frame(message)

    monkeypatch.setattr(messages, "encode_frame", encode_and_record)
    return reads
