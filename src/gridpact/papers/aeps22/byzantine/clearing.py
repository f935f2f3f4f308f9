"""Clearing among delegates: the leader solves it, and the others verify it in integers.

Source: [AEPS22], sections 2.2 and 3.3. Our copy does not say how the others verify a result.
Ours: they check a proof, which any optimal plan passes. The other reading is to solve again.
"""

from collections.abc import Collection
from dataclasses import dataclass

from gridpact.core.codec import CodecError, Name, Wire, decode, encode
from gridpact.core.model import Certificate, MicrogridBid, MicrogridTerms
from gridpact.markets.microgrid.exact import GAP_PPB_DEFAULT, ClearingVerdict, verify
from gridpact.markets.microgrid.io.window import MicrogridWindow
from gridpact.markets.microgrid.solver.proposal import propose

ACCEPTED = "accepted"
MISSING = "a bid is missing"
DIFFERS = "differs from its own solution"


class Result(Wire, frozen=True):
    """A leader's proposed clearing of a window."""

    bidders: list[Name]
    bids: list[MicrogridBid]
    certificate: Certificate


@dataclass(frozen=True, slots=True)
class Market:
    """Market terms and the microgrids' bids for one window."""

    terms: MicrogridTerms
    bids: dict[str, MicrogridBid]

    def solve(self, *left_out: str) -> Result:
        """Solve and certify the bargaining problem of all bidders except the given ones."""
        names = [name for name in self.bids if name not in left_out]
        bids = [self.bids[name] for name in names]
        certificate = propose(self.terms, bids, [1] * len(bids)).certificate
        return Result(names, bids, certificate)

    def validate(self, data: bytes, known: Collection[str]) -> str:
        """Validate a proposed result as a delegate does; return `ACCEPTED` or the defect."""
        try:
            result = decode(Result, data)
        except CodecError:
            return "unreadable"
        if len(result.bids) != len(result.bidders) or len(set(result.bidders)) != len(result.bids):
            return "bids and bidders do not match"
        # Every bid is signed by its sender, so a leader can omit a bid but cannot alter it.
        cleared = dict(zip(result.bidders, result.bids, strict=True))
        if any(self.bids.get(name) != bid for name, bid in cleared.items()):
            return "a bid is forged"
        if not cleared.keys() >= set(known):
            return MISSING
        weights = [1] * len(result.bids)
        verdict = verify(self.terms, result.bids, weights, result.certificate, GAP_PPB_DEFAULT)
        return format_verdict(verdict)

    def solve_and_compare(self, data: bytes) -> str:
        """Validate a result by solving all bids again; return `ACCEPTED` if the bytes are equal."""
        return ACCEPTED if data == encode(self.solve()) else DIFFERS


def format_verdict(verdict: ClearingVerdict) -> str:
    """Format a verdict as lower-case words.

    >>> format_verdict(ClearingVerdict.TRANSFERS_WRONG)
    'transfers wrong'
    """
    return verdict.name.lower().replace("_", " ")


def market_of(window: MicrogridWindow) -> Market:
    """Return the market of a window, with participant names in the ledger's lower case."""
    names = [name.lower() for name in window.ids]
    return Market(window.terms, dict(zip(names, window.bids, strict=True)))
