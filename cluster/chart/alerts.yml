# Generated from cluster/monitoring by `npm run fix`.
# Alert rules for Prometheus. docs/operations/alerts.md is generated from each rule and the comment above it.
# The rules treat the targets of one job in one namespace as one cluster. The job's name must contain "fencepost".
groups:
  - name: fencepost
    rules:
      # No node knows a leader, or all nodes are down. The cluster cannot grant or renew leases.
      - alert: FencepostNoLeader
        expr: max by (namespace, job) (up{job=~".*fencepost.*"}) unless max by (namespace, job) (fencepost_has_leader) == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: 'No node of {{ $labels.job }} knows a leader, so no lease is granted or renewed.'
          description: 'Run `fencepost status`, and start or reconnect a majority of the members.'
      # The members' copies of the replicated state differ, which means a bug or damaged memory.
      - alert: FencepostStateMismatch
        expr: fencepost_state_mismatch == 1
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} found members whose states differ.'
          description: 'Run `fencepost status`, which names the member to stop and replace.'
      # More than 5% of the calls to the cluster fail. A call does not count as failed if its client cancelled it, made
      # a mistake, was denied access or exceeded a quota.
      - alert: FencepostCallsFailing
        expr: |
          sum by (namespace, job) (rate(fencepost_rpc_calls_total{result!~"OK|CANCELLED|INVALID_REQUEST|REQUEST_ID_REUSED|REQUEST_TOO_OLD|NOT_A_VOTER|UNKNOWN_MEMBER|WOULD_LOSE_QUORUM|MEMBER_REFUSED|UNAUTHENTICATED|PERMISSION_DENIED|QUOTA_EXCEEDED"}[5m]))
          / sum by (namespace, job) (rate(fencepost_rpc_calls_total[5m])) > 0.05
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: 'More than 5% of the calls to {{ $labels.job }} fail.'
          description: 'Find the reason in the `result` label of fencepost_rpc_calls_total.'
      # Leases and waiters use more than 98% of the memory that is reserved for them. When this memory quota is full,
      # the cluster rejects the new leases of all clients.
      - alert: FencepostMemoryQuotaFull
        expr: max by (namespace, job) (fencepost_memory_used_bytes / fencepost_memory_quota_bytes) > 0.98
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.job }} is at its memory quota, where it rejects the new leases of all clients.'
          description: 'Release leases, or give a larger heap to the node that `fencepost status` names.'
      # Calls keep failing because they exceed a quota, such as the number of leases that one client may hold.
      - alert: FencepostQuotaExceeded
        expr: sum by (namespace, job) (rate(fencepost_rpc_calls_total{result=~"QUOTA_EXCEEDED"}[5m])) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'A client of {{ $labels.job }} keeps exceeding a quota.'
          description: 'Read the error that the client receives, which names the quota. Release leases, or raise the quota with `fencepost limits set`.'
      # Prometheus has no Fencepost node among its targets.
      - alert: FencepostNotScraped
        expr: absent(up{job=~".*fencepost.*"})
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'Prometheus has no Fencepost target.'
          description: 'Check the scrape configuration. The name of the job must contain `fencepost`.'
      # A node does not respond to the scrapes of Prometheus.
      - alert: FencepostMemberDown
        expr: up{job=~".*fencepost.*"} == 0
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} does not respond to scrapes.'
          description: 'Start the node, or read its log.'
      # The leader receives no messages from a member.
      - alert: FencepostMemberUnreachable
        expr: max by (namespace, job, member) (fencepost_member_reachable) == 0
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: 'The leader does not hear from {{ $labels.member }}.'
          description: 'Check that the member is running, and that the other nodes can reach its peerAddress.'
      # A node has an alarm, which is its own report of a current problem, such as a full disk or a wrong clock.
      - alert: FencepostAlarm
        expr: fencepost_alarms > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has an alarm.'
          description: 'Run `fencepost status`, which shows the alarm and the next step.'
      # A node has repaired its data directory within the last 24 hours.
      - alert: FencepostNodeRepaired
        expr: fencepost_recent_repairs > 0
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has repaired its data directory, with the cause {{ $labels.cause }}.'
          description: 'Run `fencepost health` for the details, and check the disk. A third repair within a day stops the node.'
      # A node has restarted more than twice in 30 minutes.
      - alert: FencepostRestarting
        expr: changes(process_start_time_seconds{job=~".*fencepost.*"}[30m]) > 2
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} restarted more than twice in 30 minutes.'
          description: "Read the end of the node's log, and look up the exit code in `fencepost start --help`."
      # The nodes have held more than five leader elections in 15 minutes. For comparison, a rolling restart causes at
      # most one election for each member.
      - alert: FencepostFrequentElections
        expr: max by (namespace, job) (changes(fencepost_term[15m])) > 5
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.job }} had more than five elections in 15 minutes.'
          description: 'Check the disks, the CPUs and the network of the members.'
      # A member is more than 1 000 entries of the Raft log behind the leader.
      - alert: FencepostMemberLagging
        expr: fencepost_apply_lag_entries > 1000
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} is more than 1000 entries behind the leader.'
          description: 'Check the disk, the CPU and the network of that member.'
      # More than 1% of the calls that acquire, renew or release a lease take over 250 ms. Acquires that may wait for
      # another holder are not counted.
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
          description: 'On the leader, check fencepost_fsync_seconds_bucket for a slow disk, and fencepost_event_loop_busy_seconds_total for a busy CPU.'
      # More than 1% of a node's writes to its Raft log take over 250 ms.
      - alert: FencepostSlowDisk
        expr: histogram_quantile(0.99, rate(fencepost_fsync_seconds_bucket[5m])) > 0.25
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'More than 1% of the log writes of {{ $labels.instance }} take over 250 ms.'
          description: 'Give the node a faster disk, or a disk that no other program uses.'
      # A node's event loop, the single thread that serves its calls, is busy more than 90% of the time. With 250 or more
      # client connections, the limit is 30%, because the node must also take over the clients of a node that restarts.
      - alert: FencepostSaturated
        expr: |
          rate(fencepost_event_loop_busy_seconds_total[5m]) > 0.9
          or rate(fencepost_event_loop_busy_seconds_total[5m]) > 0.3
            and ignoring (port) fencepost_connections{port="client"} >= 250
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'The event loop of {{ $labels.instance }} is busy {{ $value | humanizePercentage }} of the time.'
          description: 'Give the node a faster core, or spread the domains over several clusters.'
      # The free space on a node's data disk is less than twice the free-disk limit (the setting diskFloorBytes), or
      # will fall to that limit within 4 hours at the rate of the last hour.
      - alert: FencepostDiskFillingUp
        expr: |
          fencepost_disk_free_bytes < 2 * fencepost_disk_floor_bytes
          or predict_linear(fencepost_disk_free_bytes[1h], 4 * 3600) < fencepost_disk_floor_bytes
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'The data disk of {{ $labels.instance }} is near the free-disk limit, or will reach it in four hours.'
          description: 'Free some disk space. Below the free-disk limit, new leases may be rejected.'
      # A node's heap has been more than 85% full for all of the last 10 minutes. Because of its delay, the alert fires
      # after 15 minutes in total.
      - alert: FencepostHeapNearLimit
        # The minimum leaves out the garbage.
        expr: min_over_time(fencepost_heap_used_bytes[10m]) / fencepost_heap_limit_bytes > 0.85
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} uses more than 85% of its heap.'
          description: 'Restart the node with a larger heap.'
      # A port of a node has more than 90% of the connections that it can accept.
      - alert: FencepostConnectionsNearLimit
        expr: fencepost_connections / fencepost_max_connections > 0.9
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The {{ $labels.port }} port of {{ $labels.instance }} is near its connection limit.'
          description: 'Find the clients that leak connections, or raise the open-file limit.'
      # The certificate of a node or of a CA is near its expiry, which normally means in the last tenth of its lifetime.
      - alert: FencepostCertificateExpiring
        expr: fencepost_certificate_warning_timestamp_seconds < time()
        labels:
          severity: warning
        annotations:
          summary: 'A certificate of the {{ $labels.port }} port of {{ $labels.instance }} expires soon.'
          description: 'Renew the certificates with fencepost deploy renew, or replace the certificate file. The node reloads the file without a restart.'
      # A node has a warning, which announces a future problem, such as the expiry of a client's certificate.
      - alert: FencepostWarning
        expr: max by (namespace, job) (fencepost_warnings) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: 'A node of {{ $labels.job }} has a warning, for example about the certificate of a client.'
          description: 'Run `fencepost health` with the credentials of an operator. The output gives the next step.'
      # The certificate files of a node are invalid, so the node keeps using the certificates that it loaded earlier.
      - alert: FencepostCertificateReloadFailing
        expr: fencepost_certificate_reload_failing == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The certificate files of the {{ $labels.port }} port of {{ $labels.instance }} are invalid.'
          description: "Fix the problems that the node's log lists. Until then, the node would fail to restart."
      # A node's access file, which lists the clients and their roles, is invalid. The node keeps enforcing the
      # cluster's rules, but counts towards no change of them.
      - alert: FencepostAccessReloadFailing
        expr: fencepost_access_reload_failing == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The access file of {{ $labels.instance }} is invalid.'
          description: "Fix the problems that the node's log lists. Until then, the node would fail to restart."
      # A node cannot read the signing keys of an identity provider. The node needs these keys to verify the bearer
      # tokens with which clients log in.
      - alert: FencepostIssuerFailing
        expr: fencepost_issuers_failing > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} cannot read the keys of an identity provider.'
          description: "Fix the cause that the node's log gives. Until then, the node does not learn of new or revoked keys."
      # A client's bearer token in the access file expires within 14 days, or has expired.
      - alert: FencepostBearerTokenExpiring
        expr: min by (namespace, job) (fencepost_bearer_token_expiry_timestamp_seconds) - time() < 14 * 86400
        labels:
          severity: warning
        annotations:
          summary: 'A bearer token of {{ $labels.job }} expires within 14 days, or has expired.'
          description: 'Run `fencepost health` with the credentials of an operator, and rotate the bearer token that it names.'
      # The leader has not been able to compare its state with that of any other member in the last hour. Because of
      # its delay, the alert fires after 7 hours in total.
      - alert: FencepostStateNotCompared
        expr: |
          sum by (namespace, job) (increase(fencepost_state_comparisons_total{result!="skipped"}[1h])) == 0
          and max by (namespace, job) (fencepost_voters) > 1
        for: 6h
        labels:
          severity: warning
        annotations:
          summary: 'The states of the members of {{ $labels.job }} have not been compared for hours.'
          description: "If the members run different releases, finish the upgrade. Otherwise, read the reason in the leader's debug log."
      # In Kubernetes, the backup CronJob of the Helm chart is suspended, or its last scheduled backup has not
      # succeeded. This rule needs kube-state-metrics.
      - alert: FencepostBackupFailing
        # The rule finds the chart's CronJob by the names of the members' pods.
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
          description: "Read the events of the CronJob's last job, and the log of the container `save`."
  # These rules need the metrics of fencepost outbox run.
  - name: fencepost-outbox
    rules:
      # One cause, such as a read-only database, keeps delaying the messages of a queue. Failures of single messages
      # do not count, because FencepostOutboxStuck and FencepostOutboxParked cover them.
      - alert: FencepostOutboxStalled
        expr: max by (namespace, job, queue, cause) (fencepost_outbox_stalled{cause!~"failing|parked"}) == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: 'The outbox {{ $labels.queue }} is held up: {{ $labels.cause }}.'
          description: 'Run `fencepost outbox status`, and read the log of each `fencepost outbox run` process.'
      # A message has waited for delivery for more than 15 minutes.
      - alert: FencepostOutboxStuck
        expr: max by (namespace, job, queue) (fencepost_outbox_oldest_pending_seconds) > 900
        labels:
          severity: warning
        annotations:
          summary: 'A message of the outbox {{ $labels.queue }} has waited for over 15 minutes.'
          description: 'Run `fencepost outbox status`, and read the log of the process that sends the messages.'
      # A message is parked, which means that the outbox has given up trying to deliver it.
      - alert: FencepostOutboxParked
        expr: max by (namespace, job, queue) (fencepost_outbox_messages{state="parked"}) > 0
        labels:
          severity: warning
        annotations:
          summary: 'The outbox {{ $labels.queue }} has parked messages.'
          description: 'Run `fencepost outbox status`, then retry or discard the parked messages.'
      # No process is sending the messages of a queue, or the sending process cannot reach the database. The rule covers
      # every queue that has reported metrics in the last 24 hours.
      - alert: FencepostOutboxUnserved
        expr: |
          max by (namespace, job, queue) (max_over_time(fencepost_outbox_sender[1d]))
          unless max by (namespace, job, queue) (fencepost_outbox_sender * fencepost_outbox_database_up) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: 'The outbox {{ $labels.queue }} has no sender that reaches its database.'
          description: 'Start `fencepost outbox run`. If it is already running, read its log.'
  - name: fencepost-schedules
    rules:
      # A run of a schedule has been waiting for minutes, or a job is still running long after its next run was due. The
      # alert also fires if a schedule is suspended, because its oldest missed run is more than 30 days old.
      - alert: FencepostJobLate
        # Only the leader reports it, so the range bridges an election.
        expr: max by (namespace, job, domain) (max_over_time(fencepost_schedule_problem{problem!="failing"}[1m])) == 1
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: 'The scheduled job {{ $labels.domain }} is late.'
          description: 'Run `fencepost schedule show {{ $labels.domain }}`, and start a replica if none waits.'
      # The attempts at a run of a schedule have been failing for three minutes. The cluster keeps granting that run, and the
      # later runs wait for it.
      - alert: FencepostJobFailing
        expr: max by (namespace, job, domain) (max_over_time(fencepost_schedule_problem{problem="failing"}[1m])) == 1
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: 'The scheduled job {{ $labels.domain }} keeps failing.'
          description: 'Run `fencepost schedule show {{ $labels.domain }}`, and read the log of the replica that it names.'
  # These rules need the setting monitoredDomains.
  - name: fencepost-domains
    rules:
      # A monitored domain has not been granted for longer than its `every` threshold, so its job has not started on
      # time.
      - alert: FencepostJobMissed
        # A node with a shorter history reports less, so the highest value counts.
        expr: |
          max by (namespace, job, domain) (fencepost_domain_since_grant_seconds)
          > min by (namespace, job, domain) (fencepost_domain_limit_seconds{limit="every"})
        labels:
          severity: warning
        annotations:
          summary: 'Nobody has acquired {{ $labels.domain }} within its limit.'
          description: 'Run `fencepost history {{ $labels.domain }}`, and check the scheduler of the job.'
      # A monitored domain has had no holder for longer than its `vacancy` threshold.
      - alert: FencepostElectionVacant
        expr: |
          max by (namespace, job, domain) (fencepost_domain_vacancy_seconds)
          > min by (namespace, job, domain) (fencepost_domain_limit_seconds{limit="vacancy"})
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.domain }} has had no holder for longer than its limit.'
          description: 'Run `fencepost history {{ $labels.domain }}`, and start a worker that competes for the domain.'
      # A lease of a monitored domain has been held for longer than the domain's `hold` threshold.
      - alert: FencepostHeldTooLong
        expr: |
          max by (namespace, job, domain) (fencepost_domain_hold_age_seconds)
          > min by (namespace, job, domain) (fencepost_domain_limit_seconds{limit="hold"})
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.domain }} has been held for longer than its limit.'
          description: 'Run `fencepost get {{ $labels.domain }}`, and stop the holder if it hangs.'
      # The cluster cannot tell whether the job of a monitored domain ran on time. The lease history shows no run within
      # the threshold, but part of that history is missing, for example after a restore. The alert also fires if a
      # wrong clock has dated the last run in the future.
      - alert: FencepostLastRunUnknown
        # One node that knows the last run is enough, so the lowest value counts.
        expr: min by (namespace, job, domain) (fencepost_domain_last_run_unknown) == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: 'No run of {{ $labels.domain }} within its limit is on record, and the history has a gap.'
          description: "Run `fencepost history {{ $labels.domain }}`, and check in the job's own log whether the job has run."
