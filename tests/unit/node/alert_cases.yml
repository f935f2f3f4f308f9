# Cases for `promtool test rules`. Each alert fires for instance a, and stays silent for the others.
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="gridpact", instance="a"}', values: 0x20}
      - {series: 'up{job="gridpact", instance="restarted"}', values: 0 0 1x18}
      - {series: 'up{job="other", instance="b"}', values: 0x20}
      - {series: 'gridpact_blocks_behind{instance="a"}', values: 40x20}
      - {series: 'gridpact_blocks_behind{instance="busy"}', values: 1x8 0 1x11}
      - {series: 'gridpact_peer_connected{instance="a", peer="b"}', values: 0x20}
      - {series: 'gridpact_peer_connected{instance="a", peer="c"}', values: 1x20}
      - {series: 'gridpact_clock_offset_seconds{instance="a"}', values: -20x20}
      - {series: 'gridpact_clock_offset_seconds{instance="b"}', values: 2x20}
      - {series: 'gridpact_disk_free_bytes{instance="a"}', values: 200000000x20}
      - {series: 'gridpact_disk_free_bytes{instance="b"}', values: 900000000x20}
      - {series: 'gridpact_overdue_work{instance="a", responsible="office"}', values: 2x20}
      - {series: 'gridpact_rules_supported{instance="a"}', values: 6x20}
      - {series: 'gridpact_rules_supported{instance="b"}', values: 7x20}
      - {series: 'gridpact_rules_proposed{instance="a"}', values: 7x20}
      - {series: 'gridpact_rules_proposed{instance="b"}', values: 7x20}
    alert_rule_test:
      - {eval_time: 1m, alertname: GridpactValidatorDown}
      - eval_time: 15m
        alertname: GridpactValidatorDown
        exp_alerts:
          - exp_labels: {severity: critical, job: gridpact, instance: a}
            exp_annotations: {summary: a does not answer.}
      - eval_time: 15m
        alertname: GridpactValidatorBehind
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: a is 40 blocks behind its peers.}
      - eval_time: 15m
        alertname: GridpactPeerUnreachable
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, peer: b}
            exp_annotations: {summary: a cannot connect to b.}
      - eval_time: 15m
        alertname: GridpactClockSkew
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: The clock of a is off by 20s.}
      - eval_time: 15m
        alertname: GridpactDiskFull
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations: {summary: a has 200MB of disk space left.}
      - eval_time: 15m
        alertname: GridpactWorkOverdue
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, responsible: office}
            exp_annotations: {summary: "Work is overdue; responsible: office."}
      - eval_time: 15m
        alertname: GridpactUpgradeNeeded
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: "Rules 7 are proposed, which a cannot execute."}

  - interval: 1m
    input_series:
      - {series: 'gridpact_has_leader{instance="a"}', values: 0x5}
      - {series: 'gridpact_has_quorum{instance="a"}', values: 1x5}
      - {series: 'gridpact_has_leader{instance="alone"}', values: 0x5}
      - {series: 'gridpact_has_quorum{instance="alone"}', values: 0x5}
      - {series: 'gridpact_has_leader{instance="comet"}', values: 0x5}
      - {series: 'gridpact_has_quorum{instance="comet"}', values: 1x5}
      - {series: 'gridpact_node_info{instance="comet", engine="cometbft"}', values: 1x5}
    alert_rule_test:
      - eval_time: 5m
        alertname: GridpactNoLeader
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations: {summary: a reaches a quorum but knows no leader.}
      - eval_time: 5m
        alertname: GridpactNoQuorum
        exp_alerts:
          - exp_labels: {severity: critical, instance: alone}
            exp_annotations: {summary: alone reaches too few validators to commit a block.}

  - interval: 5m
    input_series:
      - {series: 'gridpact_disk_free_bytes{instance="a"}', values: 10000000000-5000000x400}
      - {series: 'gridpact_disk_free_bytes{instance="slow"}', values: 10000000000-50000x400}
      - {series: 'gridpact_unconfirmed_erasures{instance="a", responsible="b"}', values: 1x400}
      - {series: 'gridpact_proposals_awaiting_vote{instance="a"}', values: 1x400}
      - {series: 'gridpact_proposals_awaiting_vote{instance="voted"}', values: 1x6 0x394}
    alert_rule_test:
      - {eval_time: 23h, alertname: GridpactErasureUnconfirmed}
      - {eval_time: 23h, alertname: GridpactDiskFilling}
      - eval_time: 2h
        alertname: GridpactVotePending
        exp_alerts:
          - exp_labels: {severity: info, instance: a}
            exp_annotations: {summary: A proposal awaits the vote of a.}
      - eval_time: 25h
        alertname: GridpactErasureUnconfirmed
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, responsible: b}
            exp_annotations: {summary: b has not confirmed an erasure for a day.}
      - eval_time: 31h
        alertname: GridpactDiskFilling
        exp_alerts:
          - exp_labels: {severity: warning, instance: a}
            exp_annotations: {summary: The disk of a will be full within 14 days.}
