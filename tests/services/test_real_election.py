"""Five validators with random keys hold an election while one of the elected is switched off."""

import json
from contextlib import closing

from tests.support.electing_community import FELLOWS, MEMBERS, back_validators, report
from tests.support.node_runs import at, read_phase
from tests.support.running_community import Processes
from tests.support.trading_community import admit, init, run

from gridpact.community.trading.validators import locate_local_validators
from gridpact.core.model import Phase
from gridpact.node.rpc.node_state import request_node_state


def test_the_defaulter_s_validator_loses_its_vote_and_the_chain_goes_on(tmp_path):
    options = "--local-validators", 5, "--voting", "delegates", "--rehearsal", 3600
    terms = "--term", "wait=12h", "--term", "opening=24h"
    folder = init(tmp_path, "auction", *options, *terms)

    def read_election():
        return json.loads(run("community", "election", folder, "--json"))

    with closing(Processes(tmp_path)) as processes:
        processes.start("operator", "node", folder)
        for name in FELLOWS[:-1]:
            processes.start(name, "node", locate_local_validators(folder) / name)
        processes.wait_until(lambda: (state := request_node_state(folder)) and state.is_well)
        admit(folder, MEMBERS)
        back_validators(folder)
        processes.wait_until(lambda: read_phase(folder, at(1, 23)) >= Phase.DELIVERED)
        report(folder, 1)
        processes.wait_until(lambda: read_election()["state"] == "in-force")
        assert read_election()["weights"] == dict.fromkeys(FELLOWS, 1)
        # The office's node has no vote now, and a block needs all three others that run.
        assert FELLOWS[0] in run("community", "vote", folder, "m5", "--back", FELLOWS[0])
