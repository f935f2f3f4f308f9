"""An SDBFT delegate in the `hardened` profile, which runs PBFT's phases with majority quorums.

`PROTOCOL.md` in this folder describes the differences and why they require synchrony.
"""

from gridpact.consensus.pbft.messages import Prepare
from gridpact.consensus.pbft.replica import PbftReplica, Receivers
from gridpact.consensus.pbft.state import WINDOW
from gridpact.consensus.sdbft.hardened.members import Delegates
from gridpact.consensus.sdbft.hardened.messages import Blame, Blames, Claim, Shown
from gridpact.consensus.sdbft.hardened.view_change import QUIT, SynchronousViewChanger
from gridpact.consensus.sdbft.hardened.voting import SETTLE, SynchronousVoting


class DelegateReplica(PbftReplica):
    """A PBFT replica that also echoes the leader's votes and exchanges blames."""

    members_kind = Delegates
    voting_kind = SynchronousVoting
    changing_kind = SynchronousViewChanger
    of_a_turn = (*PbftReplica.of_a_turn, Claim, Blame, Blames, Shown)
    _voting: SynchronousVoting
    _changing: SynchronousViewChanger

    def _other_receivers(self) -> Receivers:
        return {
            Claim: self._on_claim,
            Blame: self._changing.on_blame,
            Blames: self._changing.on_blames,
            Shown: self._voting.on_shown,
        }

    def _dispatch_buffered(self) -> None:
        """Handle the echoes first: their senders count on them to prevent a conflicting vote."""
        for peer, frames in list(self._early.items()):
            for data in list(frames):
                if isinstance(self._framing.read_unverified(data), Claim):
                    frames.remove(data)
                    self._receive(peer, data)
        super()._dispatch_buffered()

    def _on_claim(self, peer: str, message: Claim, data: bytes) -> None:
        """Verify an echoed leader vote, and blame the view if the leader equivocated."""
        self._voting.check_delay(peer, message.height)
        state = self.state
        vote = Prepare(message.view, message.height, message.digest, message.subject)
        leader = state.members.leader(message.view, message.height)
        is_near = state.height < message.height <= state.height + WINDOW
        if not is_near or message.view != state.view:
            return
        if not state.framing.vouches(leader, message.receiver, vote, message.signature):
            state.suspect(peer, data)
        elif not self._voting.echo(message) and message.height == state.height + 1:
            self._changing.accuse_leader()

    def _on_timer(self, timer: str) -> None:
        if timer == SETTLE:
            self._voting.on_settled()
        elif timer == QUIT:
            self._changing.on_paused()
        else:
            super()._on_timer(timer)
