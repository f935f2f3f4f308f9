"""Five validators with random keys hold an election while one of the elected is switched off."""

import json
from contextlib import closing

from tests.support.electing_community import PARTNERS
from tests.support.running_community import Processes
from tests.support.trading_community import admit, init, run

from gridpact.community.trading.validators import locate_local_validators
from gridpact.node.rpc.node_state import request_node_state


def test_the_chain_goes_on_without_the_office_s_vote_and_one_of_the_elected(tmp_path):
    """A ballot decides, since scores would depend on whether a slow computer clears in time."""
    options = "--local-validators", 5, "--voting", "ballots", "--rehearsal", 7200
    folder = init(tmp_path, "auction", *options, "--term", "wait=1h", "--term", "opening=1h")

    def read_election():
        return json.loads(run("community", "election", folder, "--json"))

    with closing(Processes(tmp_path)) as processes:
        processes.start("operator", "node", folder)
        for name in PARTNERS[:-1]:
            processes.start(name, "node", locate_local_validators(folder) / name)
        processes.wait_until(lambda: (state := request_node_state(folder)) and state.is_well)
        admit(folder)
        run("community", "vote", folder, "m1", "--ballot", ",".join(PARTNERS))
        processes.wait_until(lambda: read_election()["weights"] == dict.fromkeys(PARTNERS, 1))
        # The office's node has no vote now, and a block needs all three others that run.
        assert "operator" in run("community", "vote", folder, "m2", "--ballot", "operator")
