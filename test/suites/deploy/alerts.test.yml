# `promtool test rules` runs this file. In each test, the first half of the samples is healthy or only briefly bad, and
# the alert must stay silent throughout. The second half is bad, and the alert must fire.
rule_files: [../../../cluster/monitoring/alerts.yml]
evaluation_interval: 1m
tests:
  - name: FencepostNoLeader
    interval: 1m
    input_series:
      - series: 'up{job="fencepost", instance="a"}'
        values: 1x40
      - series: 'up{job="fencepost", instance="b"}'
        values: 1x19 0x20
      - series: 'fencepost_has_leader{job="fencepost", instance="a"}'
        values: 1x4 0 1x13 0x20
      - series: 'fencepost_has_leader{job="fencepost", instance="b"}'
        values: 0x4 0 1x13 stale
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="FencepostNoLeader", alertstate="firing"}[19m])
        eval_time: 19m
        exp_samples: []
    alert_rule_test:
      - alertname: FencepostNoLeader
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: critical, job: fencepost }
            exp_annotations:
              summary: 'No node of fencepost knows a leader, so no lease is granted or renewed.'
              description: 'Run `fencepost status`, and start or reconnect a majority of the members.'
  - name: FencepostStateMismatch
    interval: 1m
    input_series:
      - series: 'fencepost_state_mismatch{job="fencepost", instance="a"}'
        values: 0x19 1x20
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="FencepostStateMismatch", alertstate="firing"}[19m])
        eval_time: 19m
        exp_samples: []
    alert_rule_test:
      - alertname: FencepostStateMismatch
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: critical, job: fencepost, instance: a }
            exp_annotations:
              summary: 'a found members whose states differ.'
              description: 'Run `fencepost status`, which names the member to stop and replace.'
  - name: FencepostCallsFailing
    interval: 1m
    input_series:
      - series: 'fencepost_rpc_calls_total{job="fencepost", instance="a", result="OK"}'
        values: 0+100x40
      - series: 'fencepost_rpc_calls_total{job="fencepost", instance="a", result="INVALID_REQUEST"}'
        values: 0+100x40
      - series: 'fencepost_rpc_calls_total{job="fencepost", instance="a", result="OVERLOADED"}'
        values: 0+5x19 200+100x20
      - series: 'fencepost_rpc_calls_total{job="fencepost", instance="a", result="QUOTA_EXCEEDED"}'
        values: 0+100x40
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="FencepostCallsFailing", alertstate="firing"}[19m])
        eval_time: 19m
        exp_samples: []
    alert_rule_test:
      - alertname: FencepostCallsFailing
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: critical, job: fencepost }
            exp_annotations:
              summary: 'More than 5% of the calls to fencepost fail.'
              description: 'Find the reason in the `result` label of fencepost_rpc_calls_total.'
  - name: FencepostCallsFailing counts the errors of a node that cannot serve
    interval: 1m
    input_series:
      - series: 'fencepost_rpc_calls_total{job="fencepost-1", result="KEYS_UNAVAILABLE"}'
        values: 0+100x20
      - series: 'fencepost_rpc_calls_total{job="fencepost-2", result="NOT_FORMED"}'
        values: 0+100x20
      - series: 'fencepost_rpc_calls_total{job="fencepost-3", result="NODE_BEHIND"}'
        values: 0+100x20
      - series: 'fencepost_rpc_calls_total{job="fencepost-4", result="SHUTTING_DOWN"}'
        values: 0+100x20
    promql_expr_test:
      - expr: count(ALERTS{alertname="FencepostCallsFailing", alertstate="firing"})
        eval_time: 20m
        exp_samples: [{ labels: '{}', value: 4 }]
  - name: FencepostMemoryQuotaFull
    interval: 1m
    input_series:
      - series: 'fencepost_memory_used_bytes{job="fencepost", instance="a"}'
        values: 90x19 99x20
      - series: 'fencepost_memory_quota_bytes{job="fencepost", instance="a"}'
        values: 100x40
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="FencepostMemoryQuotaFull", alertstate="firing"}[19m])
        eval_time: 19m
        exp_samples: []
    alert_rule_test:
      - alertname: FencepostMemoryQuotaFull
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: critical, job: fencepost }
            exp_annotations:
              summary: 'fencepost is at its memory quota, where it rejects the new leases of all clients.'
              description: 'Release leases, or give a larger heap to the node that `fencepost status` names.'
  - name: FencepostQuotaExceeded
    interval: 1m
    input_series:
      - series: 'fencepost_rpc_calls_total{job="fencepost", instance="a", result="QUOTA_EXCEEDED"}'
        values: 0 0 5x17 10+5x20
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="FencepostQuotaExceeded", alertstate="firing"}[19m])
        eval_time: 19m
        exp_samples: []
    alert_rule_test:
      - alertname: FencepostQuotaExceeded
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: warning, job: fencepost }
            exp_annotations:
              summary: 'A client of fencepost keeps exceeding a quota.'
              description: 'Read the error that the client receives, which names the quota. Release leases, or raise the quota with `fencepost limits set`.'
  - name: FencepostNotScraped
    interval: 1m
    input_series:
      - series: 'up{job="fencepost", instance="a"}'
        values: 1x19 stale
      - series: 'up{job="other"}'
        values: 1x40
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="FencepostNotScraped", alertstate="firing"}[19m])
        eval_time: 19m
        exp_samples: []
    alert_rule_test:
      - alertname: FencepostNotScraped
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: 'Prometheus has no Fencepost target.'
              description: 'Check the scrape configuration. The name of the job must contain `fencepost`.'
  - name: FencepostMemberDown
    interval: 1m
    input_series:
      - series: 'up{job="fencepost", instance="a"}'
        values: 1x4 0 0 1x12 0x20
      - series: 'up{job="other"}'
        values: 0x40
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="FencepostMemberDown", alertstate="firing"}[19m])
        eval_time: 19m
        exp_samples: []
    alert_rule_test:
      - alertname: FencepostMemberDown
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: warning, job: fencepost, instance: a }
            exp_annotations:
              summary: 'a does not respond to scrapes.'
              description: 'Start the node, or read its log.'
  - name: FencepostMemberUnreachable
    interval: 1m
    input_series:
      - series: 'fencepost_member_reachable{job="fencepost", instance="a", member="n3"}'
        values: 1x4 0 0 1x12 0x8 stale
      - series: 'fencepost_member_reachable{job="fencepost", instance="b", member="n3"}'
        values: _x29 0x11
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="FencepostMemberUnreachable", alertstate="firing"}[19m])
        eval_time: 19m
        exp_samples: []
    alert_rule_test:
      - alertname: FencepostMemberUnreachable
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: warning, job: fencepost, member: n3 }
            exp_annotations:
              summary: 'The leader does not hear from n3.'
              description: 'Check that the member is running, and that the other nodes can reach its peerAddress.'
  - name: FencepostAlarm
    interval: 1m
    input_series:
      - series: 'fencepost_alarms{job="fencepost", instance="a"}'
        values: 0x4 1 0x13 2x20
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="FencepostAlarm", alertstate="firing"}[19m])
        eval_time: 19m
        exp_samples: []
    alert_rule_test:
      - alertname: FencepostAlarm
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: warning, job: fencepost, instance: a }
            exp_annotations:
              summary: 'a has an alarm.'
              description: 'Run `fencepost status`, which shows the alarm and the next step.'
  - name: FencepostNodeRepaired
    interval: 1m
    input_series:
      - series: 'fencepost_recent_repairs{job="fencepost", instance="a", cause="damaged"}'
        values: 0x20 1x20
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="FencepostNodeRepaired", alertstate="firing"}[19m])
        eval_time: 19m
        exp_samples: []
    alert_rule_test:
      - alertname: FencepostNodeRepaired
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: warning, job: fencepost, instance: a, cause: damaged }
            exp_annotations:
              summary: 'a has repaired its data directory, with the cause damaged.'
              description: 'Run `fencepost health` for the details, and check the disk. A third repair within a day stops the node.'
  - name: FencepostRestarting
    interval: 1m
    input_series:
      - series: 'process_start_time_seconds{job="fencepost", instance="a"}'
        values: 1x4 2x4 3x9 4+1x20
      - series: 'process_start_time_seconds{job="other"}'
        values: 0+1x40
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="FencepostRestarting", alertstate="firing"}[19m])
        eval_time: 19m
        exp_samples: []
    alert_rule_test:
      - alertname: FencepostRestarting
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: warning, job: fencepost, instance: a }
            exp_annotations:
              summary: 'a restarted more than twice in 30 minutes.'
              description: "Read the end of the node's log, and look up the exit code in `fencepost start --help`."
  - name: FencepostFrequentElections
    interval: 1m
    input_series:
      - series: 'fencepost_term{job="fencepost", instance="a"}'
        values: 1+1x5 6x13 7+1x20
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="FencepostFrequentElections", alertstate="firing"}[19m])
        eval_time: 19m
        exp_samples: []
    alert_rule_test:
      - alertname: FencepostFrequentElections
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: warning, job: fencepost }
            exp_annotations:
              summary: 'fencepost had more than five elections in 15 minutes.'
              description: 'Check the disks, the CPUs and the network of the members.'
  - name: FencepostMemberLagging
    interval: 1m
    input_series:
      - series: 'fencepost_apply_lag_entries{job="fencepost", instance="a"}'
        values: 0 9000x2 500x15 5000x20
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="FencepostMemberLagging", alertstate="firing"}[19m])
        eval_time: 19m
        exp_samples: []
    alert_rule_test:
      - alertname: FencepostMemberLagging
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: warning, job: fencepost, instance: a }
            exp_annotations:
              summary: 'a is more than 1000 entries behind the leader.'
              description: 'Check the disk, the CPU and the network of that member.'
  - name: FencepostSlowCalls
    interval: 1m
    input_series:
      - series: 'fencepost_rpc_seconds_bucket{job="fencepost", instance="a", method="Renew", may_wait="false", le="0.25"}'
        values: 0+100x19 1950+50x20
      - series: 'fencepost_rpc_seconds_bucket{job="fencepost", instance="a", method="Renew", may_wait="false", le="0.5"}'
        values: 0+100x40
      - series: 'fencepost_rpc_seconds_bucket{job="fencepost", instance="a", method="Renew", may_wait="false", le="+Inf"}'
        values: 0+100x40
      - series: 'fencepost_rpc_seconds_bucket{job="fencepost", instance="a", method="Acquire", may_wait="true", le="0.25"}'
        values: 0x40
      - series: 'fencepost_rpc_seconds_bucket{job="fencepost", instance="a", method="Acquire", may_wait="true", le="0.5"}'
        values: 0+100x40
      - series: 'fencepost_rpc_seconds_bucket{job="fencepost", instance="a", method="Acquire", may_wait="true", le="+Inf"}'
        values: 0+100x40
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="FencepostSlowCalls", alertstate="firing"}[19m])
        eval_time: 19m
        exp_samples: []
    alert_rule_test:
      - alertname: FencepostSlowCalls
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: warning, job: fencepost }
            exp_annotations:
              summary: 'More than 1% of the lease calls to fencepost take over 250 ms.'
              description: 'On the leader, check fencepost_fsync_seconds_bucket for a slow disk, and fencepost_event_loop_busy_seconds_total for a busy CPU.'
  - name: FencepostSlowDisk
    interval: 1m
    input_series:
      - series: 'fencepost_fsync_seconds_bucket{job="fencepost", instance="a", le="0.25"}'
        values: 0+100x19 1950+50x20
      - series: 'fencepost_fsync_seconds_bucket{job="fencepost", instance="a", le="0.5"}'
        values: 0+100x40
      - series: 'fencepost_fsync_seconds_bucket{job="fencepost", instance="a", le="+Inf"}'
        values: 0+100x40
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="FencepostSlowDisk", alertstate="firing"}[19m])
        eval_time: 19m
        exp_samples: []
    alert_rule_test:
      - alertname: FencepostSlowDisk
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: warning, job: fencepost, instance: a }
            exp_annotations:
              summary: 'More than 1% of the log writes of a take over 250 ms.'
              description: 'Give the node a faster disk, or a disk that no other program uses.'
  - name: FencepostSaturated
    interval: 1m
    input_series:
      - series: 'fencepost_event_loop_busy_seconds_total{job="fencepost", instance="a"}'
        values: 0+45x19 914+59x20
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="FencepostSaturated", alertstate="firing"}[19m])
        eval_time: 19m
        exp_samples: []
    alert_rule_test:
      - alertname: FencepostSaturated
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: warning, job: fencepost, instance: a }
            exp_annotations:
              summary: 'The event loop of a is busy 98.33% of the time.'
              description: 'Give the node a faster core, or spread the domains over several clusters.'
  - name: FencepostSaturated in a large fleet
    interval: 1m
    input_series:
      - series: 'fencepost_event_loop_busy_seconds_total{job="fencepost", instance="a"}'
        values: 0+21x20
      - series: 'fencepost_connections{job="fencepost", instance="a", port="client"}'
        values: 250x20
      - series: 'fencepost_event_loop_busy_seconds_total{job="fencepost", instance="few-clients"}'
        values: 0+21x20
      - series: 'fencepost_connections{job="fencepost", instance="few-clients", port="client"}'
        values: 249x20
      - series: 'fencepost_event_loop_busy_seconds_total{job="fencepost", instance="little-load"}'
        values: 0+15x20
      - series: 'fencepost_connections{job="fencepost", instance="little-load", port="client"}'
        values: 250x20
    alert_rule_test:
      - alertname: FencepostSaturated
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, job: fencepost, instance: a }
            exp_annotations:
              summary: 'The event loop of a is busy 35% of the time.'
              description: 'Give the node a faster core, or spread the domains over several clusters.'
  - name: FencepostDiskFillingUp
    interval: 1m
    input_series:
      - series: 'fencepost_disk_free_bytes{job="fencepost", instance="a"}'
        values: 9000x19 8800-200x20
      - series: 'fencepost_disk_floor_bytes{job="fencepost", instance="a"}'
        values: 1000x40
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="FencepostDiskFillingUp", alertstate="firing"}[19m])
        eval_time: 19m
        exp_samples: []
    alert_rule_test:
      - alertname: FencepostDiskFillingUp
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: warning, job: fencepost, instance: a }
            exp_annotations:
              summary: 'The data disk of a is near the free-disk limit, or will reach it in four hours.'
              description: 'Free some disk space. Below the free-disk limit, new leases may be rejected.'
  - name: FencepostHeapNearLimit
    interval: 1m
    input_series:
      - series: 'fencepost_heap_used_bytes{job="fencepost", instance="a"}'
        values: 10 95x7 10 95x7 10 10 95x20
      - series: 'fencepost_heap_limit_bytes{job="fencepost", instance="a"}'
        values: 100x40
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="FencepostHeapNearLimit", alertstate="firing"}[19m])
        eval_time: 19m
        exp_samples: []
    alert_rule_test:
      - alertname: FencepostHeapNearLimit
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: warning, job: fencepost, instance: a }
            exp_annotations:
              summary: 'a uses more than 85% of its heap.'
              description: 'Restart the node with a larger heap.'
  - name: FencepostConnectionsNearLimit
    interval: 1m
    input_series:
      - series: 'fencepost_connections{job="fencepost", instance="a", port="client"}'
        values: 80x19 95x20
      - series: 'fencepost_max_connections{job="fencepost", instance="a", port="client"}'
        values: 100x40
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="FencepostConnectionsNearLimit", alertstate="firing"}[19m])
        eval_time: 19m
        exp_samples: []
    alert_rule_test:
      - alertname: FencepostConnectionsNearLimit
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: warning, job: fencepost, instance: a, port: client }
            exp_annotations:
              summary: 'The client port of a is near its connection limit.'
              description: 'Find the clients that leak connections, or raise the open-file limit.'
  - name: FencepostCertificateExpiring
    interval: 1m
    input_series:
      # b and c have day-long certificates, and only c's was renewed.
      - series: 'fencepost_certificate_expiry_timestamp_seconds{job="fencepost", instance="b", port="peer"}'
        values: 9840x40
      - series: 'fencepost_certificate_warning_timestamp_seconds{job="fencepost", instance="b", port="peer"}'
        values: 1200x40
      - series: 'fencepost_certificate_expiry_timestamp_seconds{job="fencepost", instance="c", port="peer"}'
        values: 86400x40
      - series: 'fencepost_certificate_warning_timestamp_seconds{job="fencepost", instance="c", port="peer"}'
        values: 77760x40
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="FencepostCertificateExpiring", alertstate="firing"}[19m])
        eval_time: 19m
        exp_samples: []
    alert_rule_test:
      - alertname: FencepostCertificateExpiring
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: warning, job: fencepost, instance: b, port: peer }
            exp_annotations:
              summary: 'A certificate of the peer port of b expires soon.'
              description: 'Renew the certificates with fencepost deploy renew, or replace the certificate file. The node reloads the file without a restart.'
  - name: FencepostWarning
    interval: 1m
    input_series:
      - series: 'fencepost_warnings{job="fencepost", instance="a"}'
        values: 1x9 0x9 1x20
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="FencepostWarning", alertstate="firing"}[19m])
        eval_time: 19m
        exp_samples: []
    alert_rule_test:
      - alertname: FencepostWarning
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: warning, job: fencepost }
            exp_annotations:
              summary: 'A node of fencepost has a warning, for example about the certificate of a client.'
              description: 'Run `fencepost health` with the credentials of an operator. The output gives the next step.'
  - name: FencepostCertificateReloadFailing
    interval: 1m
    input_series:
      - series: 'fencepost_certificate_reload_failing{job="fencepost", instance="a", port="peer"}'
        values: 0 1 1 0x16 1x20
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="FencepostCertificateReloadFailing", alertstate="firing"}[19m])
        eval_time: 19m
        exp_samples: []
    alert_rule_test:
      - alertname: FencepostCertificateReloadFailing
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: warning, job: fencepost, instance: a, port: peer }
            exp_annotations:
              summary: 'The certificate files of the peer port of a are invalid.'
              description: "Fix the problems that the node's log lists. Until then, the node would fail to restart."
  - name: FencepostAccessReloadFailing
    interval: 1m
    input_series:
      - series: 'fencepost_access_reload_failing{job="fencepost", instance="a"}'
        values: 0 1 1 0x16 1x20
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="FencepostAccessReloadFailing", alertstate="firing"}[19m])
        eval_time: 19m
        exp_samples: []
    alert_rule_test:
      - alertname: FencepostAccessReloadFailing
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: warning, job: fencepost, instance: a }
            exp_annotations:
              summary: 'The access file of a is invalid.'
              description: "Fix the problems that the node's log lists. Until then, the node would fail to restart."
  - name: FencepostIssuerFailing
    interval: 1m
    input_series:
      - series: 'fencepost_issuers_failing{job="fencepost", instance="a"}'
        values: 0 1 1 0x16 1x20
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="FencepostIssuerFailing", alertstate="firing"}[19m])
        eval_time: 19m
        exp_samples: []
    alert_rule_test:
      - alertname: FencepostIssuerFailing
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: warning, job: fencepost, instance: a }
            exp_annotations:
              summary: 'a cannot read the keys of an identity provider.'
              description: "Fix the cause that the node's log gives. Until then, the node does not learn of new or revoked keys."
  - name: FencepostBearerTokenExpiring
    interval: 1m
    input_series:
      - series: 'fencepost_bearer_token_expiry_timestamp_seconds{job="fencepost", instance="a"}'
        values: 1210800x40
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="FencepostBearerTokenExpiring", alertstate="firing"}[19m])
        eval_time: 19m
        exp_samples: []
    alert_rule_test:
      - alertname: FencepostBearerTokenExpiring
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: warning, job: fencepost }
            exp_annotations:
              summary: 'A bearer token of fencepost expires within 14 days, or has expired.'
              description: 'Run `fencepost health` with the credentials of an operator, and rotate the bearer token that it names.'
  - name: FencepostStateNotCompared
    interval: 1m
    input_series:
      - series: 'fencepost_state_comparisons_total{job="fencepost", instance="a", result="equal"}'
        values: 0+1x599 599x600
      - series: 'fencepost_state_comparisons_total{job="fencepost", instance="a", result="skipped"}'
        values: 0+1x1200
      - series: 'fencepost_voters{job="fencepost", instance="a"}'
        values: 3x1200
      - series: 'fencepost_state_comparisons_total{job="fencepost-single", result="equal"}'
        values: 0x1200
      - series: 'fencepost_voters{job="fencepost-single"}'
        values: 1x1200
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="FencepostStateNotCompared", alertstate="firing"}[570m])
        eval_time: 570m
        exp_samples: []
    alert_rule_test:
      - alertname: FencepostStateNotCompared
        eval_time: 1200m
        exp_alerts:
          - exp_labels: { severity: warning, job: fencepost }
            exp_annotations:
              summary: 'The states of the members of fencepost have not been compared for hours.'
              description: "If the members run different releases, finish the upgrade. Otherwise, read the reason in the leader's debug log."
  - name: FencepostBackupFailing
    interval: 1m
    input_series:
      - series: 'fencepost_term{namespace="shop", pod="failed-0"}'
        values: 1x90
      - series: 'fencepost_term{namespace="shop", pod="never-0"}'
        values: 1x90
      - series: 'fencepost_term{namespace="shop", pod="paused-0"}'
        values: 1x90
      - series: 'fencepost_term{namespace="shop", pod="daily-0"}'
        values: 1x90
      - series: 'fencepost_term{namespace="shop", pod="busy-0"}'
        values: 1x90
      - series: 'kube_cronjob_status_last_schedule_time{namespace="shop", cronjob="failed-backup"}'
        values: 20x90
      - series: 'kube_cronjob_status_last_successful_time{namespace="shop", cronjob="failed-backup"}'
        values: 10x90
      - series: 'kube_cronjob_status_last_schedule_time{namespace="shop", cronjob="never-backup"}'
        values: 20x90
      - series: 'kube_cronjob_created{namespace="shop", cronjob="never-backup"}'
        values: 1x90
      - series: 'kube_cronjob_spec_suspend{namespace="shop", cronjob="paused-backup"}'
        values: 1x90
      - series: 'kube_cronjob_status_last_schedule_time{namespace="shop", cronjob="daily-backup"}'
        values: 20x90
      - series: 'kube_cronjob_status_last_successful_time{namespace="shop", cronjob="daily-backup"}'
        values: 30x90
      - series: 'kube_cronjob_created{namespace="shop", cronjob="daily-backup"}'
        values: 1x90
      - series: 'kube_cronjob_status_last_schedule_time{namespace="shop", cronjob="busy-backup"}'
        values: 60+60x90
      - series: 'kube_cronjob_status_last_successful_time{namespace="shop", cronjob="busy-backup"}'
        values: 50+60x90
      - series: 'kube_cronjob_spec_suspend{namespace="shop", cronjob="foreign-backup"}'
        values: 1x90
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="FencepostBackupFailing", alertstate="firing"}[55m])
        eval_time: 55m
        exp_samples: []
    alert_rule_test:
      - alertname: FencepostBackupFailing
        eval_time: 80m
        exp_alerts:
          - exp_labels: { severity: warning, namespace: shop, cronjob: failed-backup }
            exp_annotations:
              summary: 'The CronJob failed-backup is suspended, or its backup is an hour overdue.'
              description: "Read the events of the CronJob's last job, and the log of the container `save`."
          - exp_labels: { severity: warning, namespace: shop, cronjob: never-backup }
            exp_annotations:
              summary: 'The CronJob never-backup is suspended, or its backup is an hour overdue.'
              description: "Read the events of the CronJob's last job, and the log of the container `save`."
          - exp_labels: { severity: warning, namespace: shop, cronjob: paused-backup }
            exp_annotations:
              summary: 'The CronJob paused-backup is suspended, or its backup is an hour overdue.'
              description: "Read the events of the CronJob's last job, and the log of the container `save`."

  - name: one outbox is healthy, and one is stuck and then loses its sender
    interval: 1m
    input_series:
      - series: 'fencepost_outbox_oldest_pending_seconds{queue="pay"}'
        values: 0+60x30
      - series: 'fencepost_outbox_oldest_pending_seconds{queue="fine"}'
        values: 5x30
      - series: 'fencepost_outbox_messages{queue="pay", state="parked"}'
        values: 1x30
      - series: 'fencepost_outbox_messages{queue="fine", state="pending"}'
        values: 9x30
      - series: 'fencepost_outbox_sender{queue="pay"}'
        values: 1x5
      - series: 'fencepost_outbox_database_up{queue="pay"}'
        values: 1x5
      - series: 'fencepost_outbox_sender{queue="fine", instance="a"}'
        values: 1x30
      - series: 'fencepost_outbox_database_up{queue="fine", instance="a"}'
        values: 1x30
      - series: 'fencepost_outbox_sender{queue="fine", instance="b"}'
        values: 0x30
      - series: 'fencepost_outbox_database_up{queue="fine", instance="b"}'
        values: 0x30
      - series: 'fencepost_outbox_stalled{queue="pay", cause="read_only"}'
        values: 1x30
      - series: 'fencepost_outbox_stalled{queue="fine", cause="failing"}'
        values: 1x30
      - series: 'fencepost_outbox_stalled{queue="fine", cause="paused"}'
        values: 0x15 1x5
    alert_rule_test:
      - alertname: FencepostOutboxStalled
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, queue: pay, cause: read_only }
            exp_annotations:
              summary: 'The outbox pay is held up: read_only.'
              description: 'Run `fencepost outbox status`, and read the log of each `fencepost outbox run` process.'
      - alertname: FencepostOutboxStuck
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, queue: pay }
            exp_annotations:
              summary: 'A message of the outbox pay has waited for over 15 minutes.'
              description: 'Run `fencepost outbox status`, and read the log of the process that sends the messages.'
      - alertname: FencepostOutboxParked
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, queue: pay }
            exp_annotations:
              summary: 'The outbox pay has parked messages.'
              description: 'Run `fencepost outbox status`, then retry or discard the parked messages.'
      - alertname: FencepostOutboxUnserved
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, queue: pay }
            exp_annotations:
              summary: 'The outbox pay has no sender that reaches its database.'
              description: 'Start `fencepost outbox run`. If it is already running, read its log.'
  # The leader changes from a to b. One failure of `once` is repaired by the next attempt.
  - interval: 1m
    input_series:
      - series: 'fencepost_schedule_problem{domain="late", problem="late", instance="a"}'
        values: 1 1 stale
      - series: 'fencepost_schedule_problem{domain="late", problem="suspended", instance="b"}'
        values: _ _ 1x4
      - series: 'fencepost_schedule_problem{domain="broken", problem="failing"}'
        values: 1x6
      - series: 'fencepost_schedule_problem{domain="once", problem="failing"}'
        values: _ _ _ 1 stale
    alert_rule_test:
      - alertname: FencepostJobLate
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: warning, domain: late }
            exp_annotations:
              summary: 'The scheduled job late is late.'
              description: 'Run `fencepost schedule show late`, and start a replica if none waits.'
      - alertname: FencepostJobFailing
        eval_time: 4m
        exp_alerts:
          - exp_labels: { severity: warning, domain: broken }
            exp_annotations:
              summary: 'The scheduled job broken keeps failing.'
              description: 'Run `fencepost schedule show broken`, and read the log of the replica that it names.'
  # Node a restarts without its history, and only b knows the whole time.
  - interval: 1m
    input_series:
      - series: 'fencepost_domain_since_grant_seconds{domain="late", instance="a"}'
        values: 0+60x7 stale 0+60x5
      - series: 'fencepost_domain_since_grant_seconds{domain="late", instance="b"}'
        values: 0+60x12
      - series: 'fencepost_domain_since_grant_seconds{domain="fine"}'
        values: 0+60x12
      - series: 'fencepost_domain_since_grant_seconds{domain="unlimited"}'
        values: 0+60x12
      - series: 'fencepost_domain_limit_seconds{domain="late", limit="every"}'
        values: 600x12
      - series: 'fencepost_domain_limit_seconds{domain="fine", limit="every"}'
        values: 660x12
      - series: 'fencepost_domain_limit_seconds{domain="unlimited", limit="hold"}'
        values: 1x12
    alert_rule_test:
      - alertname: FencepostJobMissed
        eval_time: 11m
        exp_alerts:
          - exp_labels: { severity: warning, domain: late }
            exp_annotations:
              summary: 'Nobody has acquired late within its limit.'
              description: 'Run `fencepost history late`, and check the scheduler of the job.'
  # Node a restarts without its history, and only b knows the whole time.
  - interval: 1m
    input_series:
      - series: 'fencepost_domain_vacancy_seconds{domain="late", instance="a"}'
        values: 0+60x7 stale 0+60x5
      - series: 'fencepost_domain_vacancy_seconds{domain="late", instance="b"}'
        values: 0+60x12
      - series: 'fencepost_domain_vacancy_seconds{domain="fine"}'
        values: 0+60x12
      - series: 'fencepost_domain_vacancy_seconds{domain="unlimited"}'
        values: 0+60x12
      - series: 'fencepost_domain_limit_seconds{domain="late", limit="vacancy"}'
        values: 600x12
      - series: 'fencepost_domain_limit_seconds{domain="fine", limit="vacancy"}'
        values: 660x12
      - series: 'fencepost_domain_limit_seconds{domain="unlimited", limit="hold"}'
        values: 1x12
    alert_rule_test:
      - alertname: FencepostElectionVacant
        eval_time: 11m
        exp_alerts:
          - exp_labels: { severity: warning, domain: late }
            exp_annotations:
              summary: 'late has had no holder for longer than its limit.'
              description: 'Run `fencepost history late`, and start a worker that competes for the domain.'
  # Node a restarts without its history, and only b knows the whole time.
  - interval: 1m
    input_series:
      - series: 'fencepost_domain_hold_age_seconds{domain="late", instance="a"}'
        values: 0+60x7 stale 0+60x5
      - series: 'fencepost_domain_hold_age_seconds{domain="late", instance="b"}'
        values: 0+60x12
      - series: 'fencepost_domain_hold_age_seconds{domain="fine"}'
        values: 0+60x12
      - series: 'fencepost_domain_hold_age_seconds{domain="unlimited"}'
        values: 0+60x12
      - series: 'fencepost_domain_limit_seconds{domain="late", limit="hold"}'
        values: 600x12
      - series: 'fencepost_domain_limit_seconds{domain="fine", limit="hold"}'
        values: 660x12
      - series: 'fencepost_domain_limit_seconds{domain="unlimited", limit="every"}'
        values: 1x12
    alert_rule_test:
      - alertname: FencepostHeldTooLong
        eval_time: 11m
        exp_alerts:
          - exp_labels: { severity: warning, domain: late }
            exp_annotations:
              summary: 'late has been held for longer than its limit.'
              description: 'Run `fencepost get late`, and stop the holder if it hangs.'
  # After a restore, no node knows the last run of lost. Node b has the history of kept.
  - interval: 1m
    input_series:
      - series: 'fencepost_domain_last_run_unknown{domain="lost", instance="a"}'
        values: 1x3
      - series: 'fencepost_domain_last_run_unknown{domain="kept", instance="a"}'
        values: 1x3
      - series: 'fencepost_domain_last_run_unknown{domain="kept", instance="b"}'
        values: 0x3
    alert_rule_test:
      - alertname: FencepostLastRunUnknown
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: warning, domain: lost }
            exp_annotations:
              summary: 'No run of lost within its limit is on record, and the history has a gap.'
              description: "Run `fencepost history lost`, and check in the job's own log whether the job has run."
