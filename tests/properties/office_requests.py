"""Repeated and overlapping requests to a community, for the random sequences of `office_driver`."""

from concurrent.futures import ThreadPoolExecutor
from random import Random

from tests.support.clock import clock_at
from tests.support.questions import AnsweringCommunity
from tests.support.rehearsal_dates import date_rehearsals_by_wall_clock

from gridpact.community.actions.members.edits import EditMember
from gridpact.community.members.fields import format_member
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import Office


class Clients:
    """Two programs that stay open for a whole sequence, and keep their state between requests."""

    def __init__(self, folder, seed, counts):
        # Its own generator leaves the sequence of events of each seed as it is without requests.
        self.rng, self.folder, self.counts = Random(f"requests {seed}"), folder, counts
        self.programs = [AnsweringCommunity(folder, author="treasurer") for _ in range(2)]

    def send(self, action, today, accept=()):
        """Send an action up to three times, at once with a change of address that is repeated too.

        Each of the two must be applied and logged exactly once. Returns the action's result.
        """
        person = self.rng.choice(self.programs[0].list_members())
        street = f"Street {self.rng.randrange(10**9)}"
        site = get_mode(Office.open(self.folder)).read_sites([person])[person.id]
        edit = EditMember(format_member(person.member, site) | {"street": street}, person.id)
        requests = {f"first {street}": action, f"second {street}": edit}
        attempts = [
            (self.rng.choice(self.programs), request_id)
            for request_id in requests
            for _ in range(self.rng.randint(1, 3))
        ]
        self.rng.shuffle(attempts)

        def attempt(program, request_id):
            return request_id, program.apply(
                requests[request_id], request_id=request_id, accept=accept
            )

        logged = len(self.programs[0].list_history())
        with clock_at(today), date_rehearsals_by_wall_clock(), ThreadPoolExecutor(3) as pool:
            receipts = list(pool.map(attempt, *zip(*attempts, strict=True)))
        results = []
        for request_id in requests:
            own = [receipt for name, receipt in receipts if name == request_id]
            applied = [receipt for receipt in own if not receipt.is_repeated]
            assert len(applied) == 1, "a request was not applied exactly once"
            assert {receipt.summary for receipt in own} == {applied[0].summary}
            results.append(applied[0].result)
        history = self.programs[1].list_history()
        rows = sorted((row.action, row.state) for row in history[: len(history) - logged])
        assert rows == sorted([(action.name, "done"), (edit.name, "done")])
        streets = {item.id: item.member.party.street for item in self.programs[1].list_members()}
        assert streets[person.id] == street, "an acknowledged change is lost"
        self.counts["overlapping requests"] += len(requests)
        self.counts["repeated requests"] += len(attempts) - len(requests)
        return results[0]
