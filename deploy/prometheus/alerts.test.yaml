# Run with: promtool test rules alerts.test.yaml
# Each alert waits, then fires for the faulty server and not for the sound one.
rule_files: [alerts.yaml]
tests:
  - interval: 1m
    input_series:
      - { series: 'up{job="synod",instance="a"}', values: 1 0x30 }
      - { series: 'up{job="synod",instance="b"}', values: 1 0 1x30 }
      - { series: 'up{job="other",instance="c"}', values: 0x30 }
    alert_rule_test:
      - { alertname: SynodServerDown, eval_time: 1m }
      - alertname: SynodServerDown
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: warning, job: synod, instance: a }
            exp_annotations: { summary: a does not respond to Prometheus }
  - interval: 1m
    input_series:
      - { series: 'synod_has_majority{server="S1"}', values: 1 0x30 }
      - { series: 'synod_has_majority{server="S2"}', values: 1 0 1x30 }
    alert_rule_test:
      - { alertname: SynodNoMajority, eval_time: 1m }
      - alertname: SynodNoMajority
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, server: S1 }
            exp_annotations: { summary: S1 has no majority and cannot serve }
  - interval: 1m
    input_series:
      - { series: 'synod_peer_responding{server="S1",peer="S2"}', values: 0x30 }
      - { series: 'synod_peer_responding{server="S1",peer="S3"}', values: 0 0 0 1x30 }
    alert_rule_test:
      - { alertname: SynodPeerNotResponding, eval_time: 4m }
      - alertname: SynodPeerNotResponding
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, server: S1, peer: S2 }
            exp_annotations: { summary: S2 does not respond to S1 }
  - interval: 1m
    input_series:
      - { series: 'synod_layout_changing{server="S1"}', values: 0 1x30 }
      - { series: 'synod_layout_changing{server="S2"}', values: 0 1 1 0x30 }
    alert_rule_test:
      - { alertname: SynodLayoutChangeUnfinished, eval_time: 2m }
      - alertname: SynodLayoutChangeUnfinished
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: critical, server: S1 }
            exp_annotations: { summary: 'S1 has not finished a change of layout: synod status says why' }
  - interval: 1m
    input_series:
      - { series: 'synod_other_history_peers{server="S1"}', values: 0 0 1 0x30 }
      - { series: 'synod_other_history_peers{server="S2"}', values: 0x30 }
    alert_rule_test:
      - { alertname: SynodOtherHistory, eval_time: 1m }
      - alertname: SynodOtherHistory
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: critical, server: S1 }
            exp_annotations: { summary: S1 has met a server of another history of its cluster }
  - interval: 1m
    input_series:
      - { series: 'synod_lag_blocks{server="S1"}', values: 500x30 }
      - { series: 'synod_lag_blocks{server="S2"}', values: 100x30 }
    alert_rule_test:
      - { alertname: SynodFarBehind, eval_time: 4m }
      - alertname: SynodFarBehind
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, server: S1 }
            exp_annotations: { summary: S1 is more than 100 blocks behind }
  - interval: 1m
    input_series:
      - { series: 'synod_leader_changes_total{server="S1"}', values: 0+1x30 }
      - { series: 'synod_leader_changes_total{server="S2"}', values: 0 1 2x30 }
    alert_rule_test:
      - { alertname: SynodFrequentLeaderChanges, eval_time: 5m }
      - alertname: SynodFrequentLeaderChanges
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, server: S1 }
            exp_annotations: { summary: S1 has seen more than 4 changes of leader in 15 minutes }
  - interval: 1m
    input_series:
      - { series: 'synod_write_duration_seconds_bucket{server="S1",le="0.25"}', values: 0+90x30 }
      - { series: 'synod_write_duration_seconds_bucket{server="S1",le="0.5"}', values: 0+100x30 }
      - { series: 'synod_write_duration_seconds_bucket{server="S1",le="+Inf"}', values: 0+100x30 }
      - { series: 'synod_write_duration_seconds_bucket{server="S2",le="0.25"}', values: 0+100x30 }
      - { series: 'synod_write_duration_seconds_bucket{server="S2",le="0.5"}', values: 0+100x30 }
      - { series: 'synod_write_duration_seconds_bucket{server="S2",le="+Inf"}', values: 0+100x30 }
    alert_rule_test:
      - { alertname: SynodSlowDisk, eval_time: 9m }
      - alertname: SynodSlowDisk
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, server: S1 }
            exp_annotations: { summary: Durable writes on S1 take more than 250 ms at the 99th percentile }
  - interval: 1m
    input_series:
      - { series: 'synod_loop_delay_seconds{server="S1"}', values: 0.4x30 }
      - { series: 'synod_loop_delay_seconds{server="S2"}', values: 0.4 0.01x30 }
    alert_rule_test:
      - { alertname: SynodEventLoopBlocked, eval_time: 4m }
      - alertname: SynodEventLoopBlocked
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, server: S1 }
            exp_annotations: { summary: The event loop of S1 is more than 250 ms late }
  # Every other scrape fails, against one outage.
  - interval: 30s
    input_series:
      - series: 'up{job="synod",instance="a"}'
        values: 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0
      - series: 'up{job="synod",instance="b"}'
        values: 1 0 0 1x20
    alert_rule_test:
      - alertname: SynodServerDown
        eval_time: 9m
        exp_alerts:
          - exp_labels: { severity: warning, job: synod, instance: a }
            exp_annotations: { summary: a does not respond to Prometheus }
      - alertname: SynodServerDown
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, job: synod, instance: a }
            exp_annotations: { summary: a does not respond to Prometheus }
  # The majority comes and goes.
  - interval: 30s
    input_series:
      - series: 'synod_has_majority{server="S1"}'
        values: 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0
      - series: 'synod_has_majority{server="S2"}'
        values: 1 0 1x20
    alert_rule_test:
      - alertname: SynodNoMajority
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: critical, server: S1 }
            exp_annotations: { summary: S1 has no majority and cannot serve }
  # No majority, and every other scrape fails.
  - interval: 1m
    input_series:
      - series: 'synod_has_majority{server="S1"}'
        values: 0 stale 0 stale 0 stale 0 stale 0 stale 0 stale
    alert_rule_test:
      - alertname: SynodNoMajority
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: critical, server: S1 }
            exp_annotations: { summary: S1 has no majority and cannot serve }
  # A peer responds now and then, against one that restarts.
  - interval: 1m
    input_series:
      - series: 'synod_peer_responding{server="S1",peer="S2"}'
        values: 0 0 0 1 0 0 0 1 0 0 0 1 0 0 0 1 0 0 0 1 0 0 0 1
      - series: 'synod_peer_responding{server="S1",peer="S3"}'
        values: 1 0 0 1x20
    alert_rule_test:
      - alertname: SynodPeerNotResponding
        eval_time: 19m
        exp_alerts:
          - exp_labels: { severity: warning, server: S1, peer: S2 }
            exp_annotations: { summary: S2 does not respond to S1 }
  # A lag with dips and failed scrapes, against one peak.
  - interval: 30s
    input_series:
      - series: 'synod_lag_blocks{server="S1"}'
        values: 500 500 stale 0 500 500 stale 0 500 500 stale 0 500 500 stale 0 500 500 stale 0 500 500 stale 0
      - series: 'synod_lag_blocks{server="S2"}'
        values: 0 9000 0x20
    alert_rule_test:
      - alertname: SynodFarBehind
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: warning, server: S1 }
            exp_annotations: { summary: S1 is more than 100 blocks behind }
  # A disk that stalls for 18 s a minute, against one stall of two minutes.
  - interval: 1m
    input_series:
      - series: 'synod_write_stall_seconds_sum{server="S1"}'
        values: 0+18x30
      - series: 'synod_write_stall_seconds_sum{server="S2"}'
        values: 0 0 120x30
    alert_rule_test:
      - { alertname: SynodDiskStalls, eval_time: 9m }
      - alertname: SynodDiskStalls
        eval_time: 12m
        exp_alerts:
          - exp_labels: { severity: warning, server: S1 }
            exp_annotations: { summary: S1 spends more than 10 % of its time in writes that take over 250 ms }
  # Stalls that only some scrapes see.
  - interval: 1m
    input_series:
      - series: 'synod_loop_delay_seconds{server="S1"}'
        values: 3 0.01 3 0.01 3 0.01 3 0.01 3 0.01 3 0.01 3 0.01 3 0.01
    alert_rule_test:
      - { alertname: SynodEventLoopBlocked, eval_time: 4m }
      - alertname: SynodEventLoopBlocked
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: warning, server: S1 }
            exp_annotations: { summary: The event loop of S1 is more than 250 ms late }
  # Only one scrape in four succeeds.
  - interval: 1m
    input_series:
      - series: 'synod_loop_delay_seconds{server="S1"}'
        values: 50 stale _ _ 50 stale _ _ 50 stale _ _ 50 stale _ _
    alert_rule_test:
      - { alertname: SynodEventLoopBlocked, eval_time: 4m }
      - alertname: SynodEventLoopBlocked
        eval_time: 7m
        exp_alerts:
          - exp_labels: { severity: warning, server: S1 }
            exp_annotations: { summary: The event loop of S1 is more than 250 ms late }
  # Stalls of 100 ms for half of the time, against a twentieth of it.
  - interval: 1m
    input_series:
      - series: 'synod_loop_delay_seconds{server="S1"}'
        values: 0.1x30
      - series: 'synod_loop_stall_seconds_sum{server="S1"}'
        values: 0+30x30
      - series: 'synod_loop_delay_seconds{server="S2"}'
        values: 0.1x30
      - series: 'synod_loop_stall_seconds_sum{server="S2"}'
        values: 0+3x30
    alert_rule_test:
      - { alertname: SynodEventLoopBlocked, eval_time: 5m }
      - alertname: SynodEventLoopBlocked
        eval_time: 8m
        exp_alerts:
          - exp_labels: { severity: warning, server: S1 }
            exp_annotations: { summary: The event loop of S1 is more than 250 ms late }
  # One stall of two minutes never fires.
  - interval: 15s
    input_series:
      - series: 'synod_loop_delay_seconds{server="S1"}'
        values: 0.01x3 stale _x7 120 120 0.01x60
      - series: 'synod_loop_stall_seconds_sum{server="S1"}'
        values: 0x3 stale _x7 120x62
    alert_rule_test:
      - { alertname: SynodEventLoopBlocked, eval_time: 5m }
      - { alertname: SynodEventLoopBlocked, eval_time: 6m }
      - { alertname: SynodEventLoopBlocked, eval_time: 7m }
      - { alertname: SynodEventLoopBlocked, eval_time: 8m }
      - { alertname: SynodEventLoopBlocked, eval_time: 9m }
      - { alertname: SynodEventLoopBlocked, eval_time: 10m }
  # S1 fills up, and one of its scrapes fails. S2 has a larger quota. A compaction ends the peak of S3.
  - interval: 1m
    input_series:
      - series: 'synod_kv_used_bytes{server="S1"}'
        values: 700 800 810 820 stale 840+10x10
      - series: 'synod_kv_quota_bytes{server="S1"}'
        values: 1000x3 stale 1000x10
      - series: 'synod_kv_used_bytes{server="S2"}'
        values: 700 800+10x14
      - series: 'synod_kv_quota_bytes{server="S2"}'
        values: 2000x15
      - series: 'synod_kv_used_bytes{server="S3"}'
        values: 500 500 900 500x12
      - series: 'synod_kv_quota_bytes{server="S3"}'
        values: 1000x15
    alert_rule_test:
      - { alertname: SynodStoreNearlyFull, eval_time: 6m }
      - alertname: SynodStoreNearlyFull
        eval_time: 7m
        exp_alerts:
          - exp_labels: { severity: warning, server: S1 }
            exp_annotations: { summary: The key-value store uses more than 80 % of the quota of S1 }
  # S1 diverges after five minutes, and is rebuilt. S2 and S3 then differ.
  - interval: 1m
    input_series:
      - { series: 'synod_state_diverged{server="S1"}', values: 0x4 1x4 0x10 }
      - { series: 'synod_state_diverged{server="S2"}', values: 0x20 }
      - { series: 'synod_state_disputed{server="S2"}', values: 0x14 1x5 }
    alert_rule_test:
      - { alertname: SynodStateDiverged, eval_time: 4m }
      - alertname: SynodStateDiverged
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: critical, server: S1 }
            exp_annotations: { summary: 'A majority contradicts the state of S1: rebuild it' }
      - { alertname: SynodStateDiverged, eval_time: 13m }
      - { alertname: SynodStateDisputed, eval_time: 14m }
      - alertname: SynodStateDisputed
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: critical, server: S2 }
            exp_annotations:
              summary: S2 knows of servers whose states differ, and no majority says which is right
  # The CA of S1 enters its last 30 days after ten minutes. S2 has certificates for an hour, and renews them in time. S3 does not.
  - interval: 1m
    input_series:
      - { series: 'synod_certificate_start_timestamp_seconds{server="S1",depth="1"}', values: -300000000x70 }
      - { series: 'synod_certificate_expiry_timestamp_seconds{server="S1",depth="1"}', values: 2592600x70 }
      - { series: 'synod_certificate_start_timestamp_seconds{server="S2",depth="0"}', values: 0x39 2400x30 }
      - { series: 'synod_certificate_expiry_timestamp_seconds{server="S2",depth="0"}', values: 3600x39 6000x30 }
      - { series: 'synod_certificate_start_timestamp_seconds{server="S3",depth="0"}', values: 0x70 }
      - { series: 'synod_certificate_expiry_timestamp_seconds{server="S3",depth="0"}', values: 3600x70 }
    alert_rule_test:
      - { alertname: SynodCertificateExpiring, eval_time: 9m }
      - alertname: SynodCertificateExpiring
        eval_time: 50m
        exp_alerts:
          - exp_labels: { severity: warning, server: S1, depth: '1' }
            exp_annotations: { summary: The certificate of S1 at depth 1 of its chain must be renewed }
          - exp_labels: { severity: warning, server: S3, depth: '0' }
            exp_annotations: { summary: The certificate of S3 at depth 0 of its chain must be renewed }
      - { alertname: SynodCertificateExpired, eval_time: 59m }
      - alertname: SynodCertificateExpired
        eval_time: 61m
        exp_alerts:
          - exp_labels: { severity: critical, server: S3, depth: '0' }
            exp_annotations: { summary: The certificate of S3 at depth 0 of its chain has expired }
  # The job a fails until its retry, and b only for one look. The file of the store x is frozen, and that of y is deleted.
  - interval: 1m
    input_series:
      - { series: 'synod_job_check_ok{job_name="a",store="w"}', values: 1 0x5 1x9 }
      - { series: 'synod_job_check_ok{store="w"}', values: 1 0x5 1x9 }
      - { series: 'synod_job_check_ok{job_name="b"}', values: 1 1 1 0 1x9 }
      - { series: 'synod_job_paused{job_name="a"}', values: 1x1450 }
      - { series: 'synod_job_paused{job_name="b"}', values: 1x60 0x1390 }
      - { series: 'synod_jobs_store_up{store="x"}', values: 1 0x9 }
      - { series: 'synod_jobs_store_up{store="z"}', values: 1 1 1 0 1x9 }
      - { series: 'synod_jobs_checked_timestamp_seconds{store="x"}', values: 0 60x30 }
      - { series: 'synod_jobs_checked_timestamp_seconds{store="y"}', values: 0 60 stale }
      - { series: 'synod_jobs_checked_timestamp_seconds{store="z"}', values: 0+60x30 }
    alert_rule_test:
      - alertname: SynodJobFailing
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: warning, job_name: a, store: w }
            exp_annotations: { summary: '`synod kv jobs --check` fails for the job a in the store w' }
          - exp_labels: { severity: warning, store: w }
            exp_annotations: { summary: '`synod kv jobs --check` fails for the store w' }
      - { alertname: SynodJobFailing, eval_time: 7m }
      - { alertname: SynodJobPaused, eval_time: 23h }
      - alertname: SynodJobPaused
        eval_time: 24h5m
        exp_alerts:
          - exp_labels: { severity: warning, job_name: a }
            exp_annotations: { summary: The job a has been paused for a day }
      - alertname: SynodJobStoreDown
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: critical, store: x }
            exp_annotations: { summary: 'The store x does not answer, so its jobs do not run' }
      - { alertname: SynodJobMetricsStale, eval_time: 10m }
      - alertname: SynodJobMetricsStale
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, store: x }
            exp_annotations: { summary: The metrics of the jobs in x are over ten minutes old }
          - exp_labels: { severity: warning, store: 'y' }
            exp_annotations: { summary: The metrics of the jobs in y are over ten minutes old }
