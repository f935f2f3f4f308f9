# Prometheus alert rules for gridpact validators, scraped as the job "gridpact".
# `gridpact manual runbook` has an entry for each alert.
groups:
  - name: gridpact
    rules:
      - alert: GridpactValidatorDown
        expr: up{job="gridpact"} == 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not answer."

      - alert: GridpactNoQuorum
        expr: gridpact_has_quorum == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} reaches too few validators to commit a block."

      - alert: GridpactNoLeader
        # CometBFT changes its proposer with every block and reports no leader.
        expr: >-
          gridpact_has_leader == 0
          and on (job, instance) gridpact_has_quorum == 1
          unless on (job, instance) gridpact_node_info{engine="cometbft"}
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} reaches a quorum but knows no leader."

      - alert: GridpactValidatorBehind
        expr: gridpact_blocks_behind > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is {{ $value }} blocks behind its peers."

      - alert: GridpactPeerUnreachable
        expr: gridpact_peer_connected == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot connect to {{ $labels.peer }}."

      - alert: GridpactClockSkew
        # Validators reject each other's blocks from 15 s on.
        expr: abs(gridpact_clock_offset_seconds) > 5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} is off by {{ $value | humanizeDuration }}."

      - alert: GridpactDiskFilling
        expr: >-
          predict_linear(gridpact_disk_free_bytes[1d], 14 * 86400) < 0
          and gridpact_disk_free_bytes offset 1d
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within 14 days."

      - alert: GridpactDiskFull
        expr: gridpact_disk_free_bytes < 500e6
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize }}B of disk space left."

      - alert: GridpactWorkOverdue
        expr: gridpact_overdue_work > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Work is overdue; responsible: {{ $labels.responsible }}."

      - alert: GridpactErasureUnconfirmed
        expr: gridpact_unconfirmed_erasures > 0
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.responsible }} has not confirmed an erasure for a day."

      - alert: GridpactVotePending
        expr: gridpact_proposals_awaiting_vote > 0
        for: 1h
        labels: {severity: info}
        annotations:
          summary: "A proposal awaits the vote of {{ $labels.instance }}."

      - alert: GridpactUpgradeNeeded
        expr: gridpact_rules_proposed > gridpact_rules_supported
        labels: {severity: warning}
        annotations:
          summary: "Rules {{ $value }} are proposed, which {{ $labels.instance }} cannot execute."

      - alert: GridpactStalled
        expr: gridpact_condition{name="stalled"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is connected, but commits no waiting transactions."

      - alert: GridpactValidatorSilent
        expr: gridpact_condition{name="silent"} == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is silent, because its folder is older than its last vote."

      - alert: GridpactKeyRetired
        expr: gridpact_condition{name="retired-key"} == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot vote, because its folder lacks its current key."

      - alert: GridpactPeerSilent
        expr: gridpact_peer_silent == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.peer }} tells {{ $labels.instance }} that it cannot vote."

      - alert: GridpactDoubleSigning
        expr: gridpact_condition{name="double-signing"} == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} holds evidence that a validator signed conflicting blocks."

      - alert: GridpactSecondCopy
        expr: gridpact_condition{name="second-copy"} == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} sees a second running copy of a validator."

      - alert: GridpactUnusualBookings
        expr: gridpact_condition{name="unusual-bookings"} == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has unusual bookings that nobody has reviewed."

      - alert: GridpactOfficeCopyStale
        expr: gridpact_condition{name="stale-copy"} == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The copy of the office's records is not current at {{ $labels.instance }}."

      - alert: GridpactNoDeputy
        expr: gridpact_condition{name="no-deputy"} == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} knows no deputy for the office."

      - alert: GridpactApprovalWaiting
        expr: gridpact_condition{name="approval-waiting"} == 1
        for: 1h
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.instance }} sees a booking that waits for approval."

      - alert: GridpactReadingsDisputed
        expr: gridpact_condition{name="readings-disputed"} == 1
        # The office and the witness may import a correction some minutes apart.
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} sees readings that differ, or were settled unconfirmed."

      - alert: GridpactNoticesOpen
        expr: gridpact_condition{name="notices-open"} == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} sees changes that no partner has acknowledged."

      - alert: GridpactImportRejected
        expr: gridpact_condition{name="import-rejected"} == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has rejected the data of a move."

      - alert: GridpactWitnessIneligible
        expr: gridpact_condition{name="witness-ineligible"} == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} knows no witness that can confirm readings."

      - alert: GridpactMonitoringIncomplete
        expr: gridpact_condition{name="unreadable"} == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot read a file that monitoring needs."
