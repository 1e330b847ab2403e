# Alert rules for Prometheus. docs/operations/monitoring.md explains them.
# The rules take the targets of one job in one namespace for one cluster. The job's name must contain "fencepost".
groups:
  - name: fencepost
    rules:
      - alert: FencepostNoLeader
        expr: max by (namespace, job) (up{job=~".*fencepost.*"}) unless max by (namespace, job) (fencepost_has_leader) == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'No node of {{ $labels.job }} knows a leader, so no lease is granted or renewed.'
          description: 'Run fencepost status, and start or reconnect a majority of the members.'
      - alert: FencepostStateMismatch
        expr: fencepost_state_mismatch == 1
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} found members whose states differ.'
          description: 'Run fencepost status, which names the member to stop and replace.'
      # Requests that are invalid, denied or over a quota concern one client, and do not count.
      - alert: FencepostCallsFailing
        expr: |
          sum by (namespace, job) (rate(fencepost_rpc_calls_total{result=~"NO_LEADER|LEADER_CHANGED|TOO_MANY_HELD_CALLS|OVERLOADED|DISK_FULL|TIMED_OUT|INTERNAL"}[5m]))
          / sum by (namespace, job) (rate(fencepost_rpc_calls_total[5m])) > 0.05
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: 'More than 5% of the calls to {{ $labels.job }} fail.'
          description: 'Find the reason in the result label of fencepost_rpc_calls_total.'
      - alert: FencepostMemoryQuotaFull
        expr: max by (namespace, job) (fencepost_memory_used_bytes / fencepost_memory_quota_bytes) > 0.98
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.job }} is at its memory quota, where it rejects the new leases of all clients.'
          description: 'Release leases, or give a larger heap to the node that fencepost status names.'
      - alert: FencepostQuotaExceeded
        expr: sum by (namespace, job) (rate(fencepost_rpc_calls_total{result=~"QUOTA_EXCEEDED"}[5m])) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'A client of {{ $labels.job }} keeps exceeding a quota.'
          description: 'The error of the client names the quota. Release leases, or run fencepost limits set.'
      - alert: FencepostNotScraped
        expr: absent(up{job=~".*fencepost.*"})
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Prometheus has no Fencepost target.'
          description: 'Check the scrape configuration; the name of the job must contain fencepost.'
      - alert: FencepostMemberDown
        expr: up{job=~".*fencepost.*"} == 0
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} does not respond to scrapes.'
          description: 'Start the node, or read its log.'
      - alert: FencepostMemberUnreachable
        expr: max by (namespace, job, member) (fencepost_member_reachable) == 0
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: 'The leader does not hear from {{ $labels.member }}.'
          description: 'Check that the member runs and that its peer address is reachable.'
      - alert: FencepostAlarm
        expr: fencepost_alarms > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has an alarm.'
          description: 'Run fencepost status, which shows the alarm and the next step.'
      - alert: FencepostRestarting
        expr: changes(process_start_time_seconds{job=~".*fencepost.*"}[30m]) > 2
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} restarted more than twice in 30 minutes.'
          description: 'Read the end of its log, and look up its exit code.'
      # A rolling restart causes at most one election for each member.
      - alert: FencepostFrequentElections
        expr: max by (namespace, job) (changes(fencepost_term[15m])) > 5
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.job }} had more than five elections in 15 minutes.'
          description: 'Check the disks, the CPUs and the network of the members.'
      - alert: FencepostMemberLagging
        expr: fencepost_apply_lag_entries > 1000
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} is more than 1000 entries behind the leader.'
          description: 'Check its disk, its CPU and its network.'
      - alert: FencepostSlowCalls
        expr: |
          histogram_quantile(0.99, sum by (namespace, job, le) (
            rate(fencepost_rpc_seconds_bucket{method=~"Acquire|Renew|Release", may_wait="false"}[5m])
          )) > 0.25
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'More than 1% of the lease calls to {{ $labels.job }} take over 250 ms.'
          description: 'Compare the fsync time and the event loop of the leader.'
      - alert: FencepostSlowDisk
        expr: histogram_quantile(0.99, rate(fencepost_fsync_seconds_bucket[5m])) > 0.25
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'More than 1% of the log writes of {{ $labels.instance }} take over 250 ms.'
          description: 'Give the node a faster disk, or one of its own.'
      - alert: FencepostSaturated
        expr: rate(fencepost_event_loop_busy_seconds_total[5m]) > 0.9
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'The event loop of {{ $labels.instance }} is busy more than 90% of the time.'
          description: 'Give the node a faster core, or spread the domains over several clusters.'
      - alert: FencepostDiskFillingUp
        expr: |
          fencepost_disk_free_bytes < 2 * fencepost_disk_floor_bytes
          or predict_linear(fencepost_disk_free_bytes[1h], 4 * 3600) < fencepost_disk_floor_bytes
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'The data disk of {{ $labels.instance }} is near its floor, or will reach it in four hours.'
          description: 'Free disk space; below the floor new leases may be rejected.'
      # The minimum leaves out the garbage.
      - alert: FencepostHeapNearLimit
        expr: min_over_time(fencepost_heap_used_bytes[10m]) / fencepost_heap_limit_bytes > 0.85
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} uses more than 85% of its heap.'
          description: 'Restart the node with a larger heap.'
      - alert: FencepostConnectionsNearLimit
        expr: fencepost_connections / fencepost_max_connections > 0.9
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The {{ $labels.port }} port of {{ $labels.instance }} is near its connection limit.'
          description: 'Find the clients that leak connections, or raise the open-file limit.'
      # A node before 0.5.0 does not report when the last tenth of a lifetime begins.
      - alert: FencepostCertificateExpiring
        expr: |
          fencepost_certificate_warning_timestamp_seconds < time()
          or (
            fencepost_certificate_expiry_timestamp_seconds - time() < 14 * 86400
            unless fencepost_certificate_warning_timestamp_seconds
          )
        labels:
          severity: warning
        annotations:
          summary: 'A certificate of the {{ $labels.port }} port of {{ $labels.instance }} expires soon.'
          description: 'Replace the file; the node reloads it.'
      - alert: FencepostWarning
        expr: max by (namespace, job) (fencepost_warnings) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'A node of {{ $labels.job }} has a warning, for example about the certificate of a client.'
          description: 'Run fencepost health as an operator, which gives the next step.'
      - alert: FencepostCertificateReloadFailing
        expr: fencepost_certificate_reload_failing == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The certificate files of the {{ $labels.port }} port of {{ $labels.instance }} are invalid.'
          description: 'Fix the problems that the log lists; a restart would fail.'
      - alert: FencepostAccessReloadFailing
        expr: fencepost_access_reload_failing == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The access file of {{ $labels.instance }} is invalid, so the older roles remain in use.'
          description: 'Fix the problems that the log lists; a restart would fail.'
      - alert: FencepostIssuerFailing
        expr: fencepost_issuers_failing > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} cannot read the keys of a token issuer.'
          description: 'The log says why. The node misses new and withdrawn keys until then.'
      - alert: FencepostBearerTokenExpiring
        expr: min by (namespace, job) (fencepost_bearer_token_expiry_timestamp_seconds) - time() < 14 * 86400
        labels:
          severity: warning
        annotations:
          summary: 'A bearer token of {{ $labels.job }} expires within 14 days, or has expired.'
          description: 'Run fencepost health as an operator, and rotate the token that it names.'
      - alert: FencepostStateNotCompared
        expr: |
          sum by (namespace, job) (increase(fencepost_state_comparisons_total{result!="skipped"}[1h])) == 0
          and max by (namespace, job) (fencepost_voters) > 1
        for: 6h
        labels:
          severity: warning
        annotations:
          summary: 'The states of the members of {{ $labels.job }} have not been compared for hours.'
          description: "Finish the upgrade, or read the reason in the leader's debug log."
      # This rule needs kube-state-metrics. It finds the chart's CronJob by the names of the members' pods.
      - alert: FencepostBackupFailing
        expr: |
          (
            max by (namespace, cronjob) (kube_cronjob_status_last_schedule_time)
            > max by (namespace, cronjob) (kube_cronjob_status_last_successful_time or kube_cronjob_created)
            or max by (namespace, cronjob) (kube_cronjob_spec_suspend) == 1
          )
          and on (namespace, cronjob) label_replace(fencepost_term, "cronjob", "$1-backup", "pod", "(.+)-[0-9]+")
          unless on (namespace, cronjob) changes(kube_cronjob_status_last_successful_time[5m]) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: 'The CronJob {{ $labels.cronjob }} is suspended, or its backup is an hour overdue.'
          description: 'Read the events of its last job, and the log of the container save.'
  # These rules need the metrics of fencepost outbox run.
  - name: fencepost-outbox
    rules:
      # The next two rules cover single messages that fail or are parked.
      - alert: FencepostOutboxStalled
        expr: max by (namespace, job, queue, cause) (fencepost_outbox_stalled{cause!~"failing|parked"}) == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'The outbox {{ $labels.queue }} is held up: {{ $labels.cause }}.'
          description: 'Run fencepost outbox status, and read the log of each copy.'
      - alert: FencepostOutboxStuck
        expr: max by (namespace, job, queue) (fencepost_outbox_oldest_pending_seconds) > 900
        labels:
          severity: warning
        annotations:
          summary: 'A message of the outbox {{ $labels.queue }} has waited for over 15 minutes.'
          description: 'Run fencepost outbox status, and read the log of the sender.'
      - alert: FencepostOutboxParked
        expr: max by (namespace, job, queue) (fencepost_outbox_messages{state="parked"}) > 0
        labels:
          severity: warning
        annotations:
          summary: 'The outbox {{ $labels.queue }} has parked messages.'
          description: 'Run fencepost outbox status, then retry or discard them.'
      - alert: FencepostOutboxUnserved
        expr: |
          max by (namespace, job, queue) (max_over_time(fencepost_outbox_sender[1d]))
          unless max by (namespace, job, queue) (fencepost_outbox_sender * fencepost_outbox_database_up) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The outbox {{ $labels.queue }} has no sender that reaches its database.'
          description: 'Start fencepost outbox run, or read its log.'
  - name: fencepost-domains
    rules:
      # These rules need the setting monitoredDomains. A node with a shorter history reports less, so the highest value counts.
      - alert: FencepostJobMissed
        expr: |
          max by (namespace, job, domain) (fencepost_domain_since_grant_seconds)
          > min by (namespace, job, domain) (fencepost_domain_limit_seconds{limit="every"})
        labels:
          severity: warning
        annotations:
          summary: 'Nobody has acquired {{ $labels.domain }} within its limit.'
          description: 'Run fencepost history {{ $labels.domain }}, and check the scheduler of the job.'
      - alert: FencepostElectionVacant
        expr: |
          max by (namespace, job, domain) (fencepost_domain_vacancy_seconds)
          > min by (namespace, job, domain) (fencepost_domain_limit_seconds{limit="vacancy"})
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.domain }} has had no holder for longer than its limit.'
          description: 'Run fencepost history {{ $labels.domain }}, and start a candidate.'
      - alert: FencepostHeldTooLong
        expr: |
          max by (namespace, job, domain) (fencepost_domain_hold_age_seconds)
          > min by (namespace, job, domain) (fencepost_domain_limit_seconds{limit="hold"})
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.domain }} has been held for longer than its limit.'
          description: 'Run fencepost get {{ $labels.domain }}, and stop the holder if it hangs.'
      # One node that knows the last run is enough, so the lowest value counts.
      - alert: FencepostLastRunUnknown
        expr: min by (namespace, job, domain) (fencepost_domain_last_run_unknown) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'No run of {{ $labels.domain }} within its limit is on record, and the history has a gap.'
          description: 'Run fencepost history {{ $labels.domain }}, and check in the log of the job whether it has run.'
