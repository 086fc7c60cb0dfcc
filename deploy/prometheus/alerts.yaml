# Alert rules for Synod. SynodServerDown expects the scrape job to be named "synod".
#
# One good or failed scrape restarts the wait of `for`, so no rule looks only at the last sample:
# `changes(...) > 4` finds three outages in the range, and `..._over_time` bridges scrapes that fail.
groups:
  - name: synod
    rules:
      - alert: SynodServerDown
        expr: up{job="synod"} == 0 or changes(up{job="synod"}[10m]) > 4
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} does not respond to Prometheus'
      - alert: SynodNoMajority
        expr: last_over_time(synod_has_majority[2m]) == 0 or changes(synod_has_majority[10m]) > 4
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.server }} has no majority and cannot serve'
      - alert: SynodOtherHistory
        expr: max_over_time(synod_other_history_peers[2m]) > 0
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.server }} has met a server of another history of its cluster'
      - alert: SynodStateDiverged
        expr: max_over_time(synod_state_diverged[2m]) > 0
        labels: { severity: critical }
        annotations:
          summary: 'A majority contradicts the state of {{ $labels.server }}: rebuild it'
      - alert: SynodStateDisputed
        expr: max_over_time(synod_state_disputed[2m]) > 0
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.server }} knows of servers whose states differ, and no majority says which is right'
      - alert: SynodPeerNotResponding
        expr: last_over_time(synod_peer_responding[2m]) == 0 or changes(synod_peer_responding[15m]) > 4
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.peer }} does not respond to {{ $labels.server }}'
      - alert: SynodLayoutChangeUnfinished
        expr: last_over_time(synod_layout_changing[2m]) == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.server }} has not finished a change of layout: synod status says why'
      - alert: SynodFarBehind
        expr: quantile_over_time(0.5, synod_lag_blocks[3m]) > 100
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.server }} is more than 100 blocks behind'
      - alert: SynodFrequentLeaderChanges
        expr: increase(synod_leader_changes_total[15m]) > 4
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.server }} has seen more than 4 changes of leader in 15 minutes'
      - alert: SynodStoreNearlyFull
        expr: max_over_time(synod_kv_used_bytes[2m]) / last_over_time(synod_kv_quota_bytes[2m]) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The key-value store uses more than 80 % of the quota of {{ $labels.server }}'
      - alert: SynodSlowDisk
        expr: histogram_quantile(0.99, rate(synod_write_duration_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Durable writes on {{ $labels.server }} take more than 250 ms at the 99th percentile'
      - alert: SynodDiskStalls
        # A stall delays every request but counts as one write, so the percentile above can miss it.
        expr: rate(synod_write_stall_seconds_sum[5m]) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.server }} spends more than 10 % of its time in writes that take over 250 ms'
      - alert: SynodEventLoopBlocked
        # Stalls that recur; stalls that make most scrapes fail; stalls that are short, or fall between scrapes.
        # A single stall leaves each range before five minutes are over.
        expr: >-
          max_over_time(synod_loop_delay_seconds[2m]) > 0.25
          or last_over_time(synod_loop_delay_seconds[4m]) > 0.25
          or rate(synod_loop_stall_seconds_sum[3m]) > 0.25
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The event loop of {{ $labels.server }} is more than 250 ms late'
      - alert: SynodCertificateExpiring
        # In the last 30 days, as in the log. A short-lived certificate is usually renewed before its last quarter.
        expr: >-
          last_over_time(synod_certificate_expiry_timestamp_seconds[5m]) - time()
          < clamp_max((last_over_time(synod_certificate_expiry_timestamp_seconds[5m])
          - last_over_time(synod_certificate_start_timestamp_seconds[5m])) / 4, 30 * 86400)
        labels: { severity: warning }
        annotations:
          summary: 'The certificate of {{ $labels.server }} at depth {{ $labels.depth }} of its chain must be renewed'
      - alert: SynodCertificateExpired
        expr: last_over_time(synod_certificate_expiry_timestamp_seconds[5m]) < time()
        labels: { severity: critical }
        annotations:
          summary: 'The certificate of {{ $labels.server }} at depth {{ $labels.depth }} of its chain has expired'
  # These read the file that `synod kv jobs --metrics` writes once a minute (docs/operating/monitoring.md#jobs).
  - name: synod-jobs
    rules:
      - alert: SynodJobFailing
        expr: last_over_time(synod_job_check_ok[2m]) == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: '`synod kv jobs --check` fails for {{ with $labels.job_name }}the job {{ . }} in {{ end }}the store {{ $labels.store }}'
      - alert: SynodJobPaused
        expr: last_over_time(synod_job_paused[15m]) == 1
        for: 1d
        labels: { severity: warning }
        annotations:
          summary: 'The job {{ $labels.job_name }} has been paused for a day'
      - alert: SynodJobStoreDown
        expr: last_over_time(synod_jobs_store_up[2m]) == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: 'The store {{ $labels.store }} does not answer, so its jobs do not run'
      - alert: SynodJobMetricsStale
        # The range also finds a file that was deleted or emptied, for a day.
        expr: time() - last_over_time(synod_jobs_checked_timestamp_seconds[1d]) > 600
        labels: { severity: warning }
        annotations:
          summary: 'The metrics of the jobs in {{ $labels.store }} are over ten minutes old'
