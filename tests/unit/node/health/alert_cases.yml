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

  - interval: 1m
    input_series:
      - {series: 'gridpact_condition{instance="a", name="stalled"}', values: 1x70 stale}
      - {series: 'gridpact_condition{instance="a", name="silent"}', values: 1x70 stale}
      - {series: 'gridpact_condition{instance="a", name="retired-key"}', values: 1x70 stale}
      - {series: 'gridpact_peer_silent{instance="a", peer="b"}', values: 1x70 0}
      - {series: 'gridpact_condition{instance="a", name="double-signing"}', values: 1x70 stale}
      - {series: 'gridpact_condition{instance="a", name="second-copy"}', values: 1x70 stale}
      - {series: 'gridpact_condition{instance="a", name="unusual-bookings"}', values: 1x70 stale}
      - {series: 'gridpact_condition{instance="a", name="stale-copy"}', values: 1x70 stale}
      - {series: 'gridpact_condition{instance="a", name="no-deputy"}', values: 1x70 stale}
      - {series: 'gridpact_condition{instance="a", name="approval-waiting"}', values: 1x70 stale}
      - {series: 'gridpact_condition{instance="a", name="readings-disputed"}', values: 1x70 stale}
      - {series: 'gridpact_condition{instance="a", name="notices-open"}', values: 1x70 stale}
      - {series: 'gridpact_condition{instance="a", name="import-rejected"}', values: 1x70 stale}
      - {series: 'gridpact_condition{instance="a", name="witness-ineligible"}', values: 1x70 stale}
      - {series: 'gridpact_condition{instance="a", name="unreadable"}', values: 1x70 stale}
    alert_rule_test:
      - eval_time: 65m
        alertname: GridpactStalled
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, name: stalled}
            exp_annotations: {summary: "a is connected, but commits no waiting transactions."}
      - {eval_time: 72m, alertname: GridpactStalled}
      - eval_time: 65m
        alertname: GridpactValidatorSilent
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, name: silent}
            exp_annotations: {summary: "a is silent, because its folder is older than its last vote."}
      - {eval_time: 72m, alertname: GridpactValidatorSilent}
      - eval_time: 65m
        alertname: GridpactKeyRetired
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, name: retired-key}
            exp_annotations: {summary: "a cannot vote, because its folder lacks its current key."}
      - eval_time: 65m
        alertname: GridpactPeerSilent
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, peer: b}
            exp_annotations: {summary: b tells a that it cannot vote.}
      - {eval_time: 72m, alertname: GridpactPeerSilent}
      - eval_time: 65m
        alertname: GridpactDoubleSigning
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, name: double-signing}
            exp_annotations: {summary: "a holds evidence that a validator signed conflicting blocks."}
      - {eval_time: 72m, alertname: GridpactDoubleSigning}
      - eval_time: 65m
        alertname: GridpactSecondCopy
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, name: second-copy}
            exp_annotations: {summary: "a sees a second running copy of a validator."}
      - {eval_time: 72m, alertname: GridpactSecondCopy}
      - eval_time: 65m
        alertname: GridpactUnusualBookings
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, name: unusual-bookings}
            exp_annotations: {summary: "a has unusual bookings that nobody has reviewed."}
      - {eval_time: 72m, alertname: GridpactUnusualBookings}
      - eval_time: 65m
        alertname: GridpactOfficeCopyStale
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, name: stale-copy}
            exp_annotations: {summary: "The copy of the office's records is not current at a."}
      - {eval_time: 72m, alertname: GridpactOfficeCopyStale}
      - eval_time: 65m
        alertname: GridpactNoDeputy
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, name: no-deputy}
            exp_annotations: {summary: "a knows no deputy for the office."}
      - {eval_time: 72m, alertname: GridpactNoDeputy}
      - eval_time: 65m
        alertname: GridpactApprovalWaiting
        exp_alerts:
          - exp_labels: {severity: info, instance: a, name: approval-waiting}
            exp_annotations: {summary: "a sees a booking that waits for approval."}
      - {eval_time: 72m, alertname: GridpactApprovalWaiting}
      - eval_time: 65m
        alertname: GridpactReadingsDisputed
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, name: readings-disputed}
            exp_annotations: {summary: "a sees readings that differ, or were settled unconfirmed."}
      - {eval_time: 72m, alertname: GridpactReadingsDisputed}
      - eval_time: 65m
        alertname: GridpactNoticesOpen
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, name: notices-open}
            exp_annotations: {summary: "a sees changes that no partner has acknowledged."}
      - {eval_time: 72m, alertname: GridpactNoticesOpen}
      - eval_time: 65m
        alertname: GridpactImportRejected
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, name: import-rejected}
            exp_annotations: {summary: "a has rejected the data of a move."}
      - {eval_time: 72m, alertname: GridpactImportRejected}
      - eval_time: 65m
        alertname: GridpactWitnessIneligible
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, name: witness-ineligible}
            exp_annotations: {summary: "a knows no witness that can confirm readings."}
      - {eval_time: 72m, alertname: GridpactWitnessIneligible}
      - eval_time: 65m
        alertname: GridpactMonitoringIncomplete
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, name: unreadable}
            exp_annotations: {summary: "a cannot read a file that monitoring needs."}
      - {eval_time: 72m, alertname: GridpactMonitoringIncomplete}
