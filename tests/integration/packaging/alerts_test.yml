# Tests of the alert rules, for `promtool test rules`; test_monitoring.py runs it.
#
# Each check names all alerts that fire at its time, so every other series of its test is a case that must
# stay quiet. The labels say what a series stands for. One value is one minute.
rule_files: [../../../packaging/monitoring/alerts.yml]
evaluation_interval: 1m
tests:
  - name: a node is down, but not one that restarts, and no other program
    input_series:
      - {series: 'up{job="a", instance="dead"}', values: 1 0x20}
      - {series: 'up{job="a", instance="restarts"}', values: 1 0 0 0 1x20}
      - {series: 'up{job="a", instance="runs"}', values: 1x20}
      - {series: 'redis_instance_info{job="a", instance="runs", eir_version="1"}', values: 1x20}
      - {series: 'eir_voters{job="a", instance="runs"}', values: 3x20}
      - {series: 'redis_cluster_nodes_fail{job="a", instance="runs"}', values: 0 1x20}
      - {series: 'redis_cluster_nodes_pfail{job="a", instance="runs"}', values: 0x20}
      - {series: 'up{job="a", namespace="other", instance="web"}', values: 0x20}
      - {series: 'up{job="redis", instance="exporter"}', values: 1 0x20}
      - {series: 'redis_instance_info{job="redis", instance="exporter"}', values: 1 stale}
    promql_expr_test:
      - eval_time: 5m
        expr: &firing sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        exp_samples: []
      - eval_time: 10m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="EirNodeDown", job="a", instance="dead"}', value: 1}

  - name: the alerts stay when all nodes have been down for hours, and end when they return
    input_series:
      - {series: 'up{job="a", instance="1"}', values: 1 0x130 1x10}
      - {series: 'redis_instance_info{job="a", instance="1", eir_version="1"}', values: 1 stale}
    promql_expr_test:
      - eval_time: 130m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="EirNodeDown", job="a", instance="1"}', value: 1}
          - {labels: '{alertname="EirAllNodesDown", job="a"}', value: 1}
      - eval_time: 135m
        expr: *firing
        exp_samples: []

  - name: a node is missed by the others, although it is no target
    input_series:
      - {series: 'up{job="a", instance="1"}', values: 1x10}
      - {series: 'eir_voters{job="a", instance="1"}', values: 3x10}
      - {series: 'redis_cluster_nodes_fail{job="a", instance="1"}', values: 1x10}
      - {series: 'redis_cluster_nodes_pfail{job="a", instance="1"}', values: 0x10}
      - {series: 'up{job="redis", instance="1"}', values: 1x10}
      - {series: 'redis_cluster_nodes_fail{job="redis", instance="1"}', values: 1x10}
      - {series: 'redis_cluster_nodes_pfail{job="redis", instance="1"}', values: 0x10}
    promql_expr_test:
      - eval_time: 4m
        expr: *firing
        exp_samples: []
      - eval_time: 6m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="EirNodeUnreachable", job="a"}', value: 1}

  - name: a node is blocked
    input_series:
      - {series: 'redis_up{job="a", instance="1"}', values: 0x5}
      - {series: 'eir_silent_seconds{job="a", instance="1"}', values: 5+60x5}
      - {series: 'redis_up{job="redis", instance="1"}', values: 0x5}
    promql_expr_test:
      - eval_time: 2m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="EirNodeBlocked", job="a", instance="1"}', value: 1}

  - name: a quorum is judged for each cluster, by its best node
    input_series:
      - {series: 'eir_voters{job="a", namespace="lost", instance="1"}', values: 3x5}
      - {series: 'eir_voters_reachable{job="a", namespace="lost", instance="1"}', values: 1x5}
      - {series: 'eir_voters{job="a", cluster="half", instance="1"}', values: 4x5}
      - {series: 'eir_voters_reachable{job="a", cluster="half", instance="1"}', values: 2x5}
      - {series: 'eir_voters{job="a", instance="cut-off"}', values: 3x5}
      - {series: 'eir_voters_reachable{job="a", instance="cut-off"}', values: 1x5}
      - {series: 'eir_voters{job="a", instance="majority"}', values: 3x5}
      - {series: 'eir_voters_reachable{job="a", instance="majority"}', values: 2x5}
      - {series: 'eir_voters{job="forming", instance="1"}', values: 0x5}
      - {series: 'eir_voters_reachable{job="forming", instance="1"}', values: 0x5}
    promql_expr_test:
      - eval_time: 2m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="EirNoQuorum", job="a", namespace="lost"}', value: 1}
          - {labels: '{alertname="EirNoQuorum", job="a", cluster="half"}', value: 1}

  - name: slots are not served, or only one node refuses
    input_series:
      - {series: 'eir_slots_owned{job="no-lease", instance="1"}', values: 16384x15}
      - {series: 'eir_serves{job="no-lease", instance="1"}', values: 0x15}
      - {series: 'redis_cluster_state{job="no-lease", instance="1"}', values: 1x15}
      # Without cluster-require-full-coverage, the other shards go on.
      - {series: 'eir_slots_owned{job="lost-shard", instance="1"}', values: 8192x15}
      - {series: 'eir_serves{job="lost-shard", instance="1"}', values: 1x15}
      - {series: 'eir_voters{job="lost-shard", instance="1"}', values: 3x15}
      - {series: 'redis_cluster_state{job="lost-shard", instance="1"}', values: 1x15}
      - {series: 'redis_cluster_slots_fail{job="lost-shard", instance="1"}', values: 8192x15}
      - {series: 'eir_slots_owned{job="gap", instance="1"}', values: 16000x15}
      - {series: 'redis_cluster_slots_assigned{job="gap", instance="1"}', values: 16000x15}
      - {series: 'eir_slots_owned{job="replaced", instance="old"}', values: 16384x15}
      - {series: 'eir_serves{job="replaced", instance="old"}', values: 0x15}
      - {series: 'redis_cluster_state{job="replaced", instance="old"}', values: 0x15}
      - {series: 'eir_slots_owned{job="replaced", instance="new"}', values: 16384x15}
      - {series: 'eir_serves{job="replaced", instance="new"}', values: 1x15}
      - {series: 'redis_cluster_state{job="replaced", instance="new"}', values: 1x15}
      - {series: 'eir_slots_owned{job="forming", instance="1"}', values: 0x15}
      - {series: 'eir_serves{job="forming", instance="1"}', values: 0x15}
      - {series: 'redis_cluster_state{job="redis", instance="1"}', values: 0x15}
    promql_expr_test:
      - eval_time: 2m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="EirSlotsNotServed", job="no-lease"}', value: 1}
          - {labels: '{alertname="EirSlotsNotServed", job="lost-shard"}', value: 1}
          - {labels: '{alertname="EirSlotsNotServed", job="gap"}', value: 1}
      - eval_time: 12m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="EirSlotsNotServed", job="no-lease"}', value: 1}
          - {labels: '{alertname="EirSlotsNotServed", job="lost-shard"}', value: 1}
          - {labels: '{alertname="EirSlotsNotServed", job="gap"}', value: 1}
          - {labels: '{alertname="EirNodeNotServing", job="replaced", instance="old"}', value: 1}
          - {labels: '{alertname="EirNodeNotServing", job="forming", instance="1"}', value: 1}

  - name: the health verdict tells of refused slots, a loss and a failing save
    input_series:
      - {series: 'eir_slots_refused{job="waits", instance="1"}', values: 5461x5}
      - {series: 'eir_voters{job="waits", instance="1"}', values: 3x5}
      - {series: 'eir_slots_refused{job="forming", instance="1"}', values: 16384x5}
      - {series: 'eir_voters{job="forming", instance="1"}', values: 0x5}
      - {series: 'eir_data_losses{job="lost", instance="1"}', values: 0 1x5}
      - {series: 'eir_data_losses{job="acknowledged", instance="1"}', values: 1 0x5}
      - {series: 'eir_cluster_save_status{job="a", instance="full"}', values: 0x5}
      - {series: 'eir_cluster_save_status{job="a", instance="mended"}', values: 0 1x5}
    promql_expr_test:
      - eval_time: 2m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="EirSlotsNotServed", job="waits"}', value: 1}
          - {labels: '{alertname="EirDataLost", job="lost"}', value: 1}
          - {labels: '{alertname="EirClusterFilesFailing", job="a", instance="full"}', value: 1}

  - name: writes are refused for minutes
    input_series:
      - {series: 'redis_instance_info{job="a", instance="1", eir_version="1"}', values: 1x10}
      - {series: 'redis_errors_total{job="a", instance="1", err="OOM"}', values: 1+5x10}
      - {series: 'redis_errors_total{job="a", instance="1", err="MISCONF"}', values: 1 9x10}
      - {series: 'redis_errors_total{job="a", instance="1", err="MOVED"}', values: 1+5x10}
      - {series: 'redis_errors_total{job="redis", instance="1", err="OOM"}', values: 1+5x10}
    promql_expr_test:
      - eval_time: 6m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="EirWritesRefused", job="a", instance="1", err="OOM"}', value: 1}

  - name: only failovers after a timeout count as frequent
    input_series:
      - {series: 'eir_failovers_total{job="a", instance="1", reason="silence"}', values: 0x30 1x10 2x30}
      - {series: 'eir_failovers_total{job="a", instance="2", reason="silence"}', values: 0x55 1x20}
      - {series: 'eir_failovers_total{job="upgraded", instance="1", reason="stop"}', values: 0+1x70}
    promql_expr_test:
      - eval_time: 50m
        expr: *firing
        exp_samples: []
      - eval_time: 60m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="EirFrequentFailovers", job="a"}', value: 1}

  - name: two clusters have the same labels
    input_series:
      - {series: 'eir_slots_owned{job="a", instance="1"}', values: 16384x15}
      - {series: 'eir_serves{job="a", instance="1"}', values: 1x15}
      - {series: 'eir_slots_owned{job="a", instance="2"}', values: 16384x15}
      - {series: 'eir_serves{job="a", instance="2"}', values: 1x15}
      - {series: 'eir_slots_owned{job="b", namespace="x", instance="1"}', values: 16384x15}
      - {series: 'eir_serves{job="b", namespace="x", instance="1"}', values: 1x15}
      - {series: 'eir_slots_owned{job="b", namespace="y", instance="1"}', values: 16384x15}
      - {series: 'eir_serves{job="b", namespace="y", instance="1"}', values: 1x15}
    promql_expr_test:
      - eval_time: 12m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="EirClustersShareLabels", job="a"}', value: 1}

  - name: a shard lacks a successor where replicas are wanted
    input_series:
      - {series: 'eir_successors{job="a", instance="alone"}', values: 0x35}
      - {series: 'eir_replicas_wanted{job="a", instance="alone"}', values: 1x35}
      - {series: 'eir_nodes_missing{job="a", instance="alone"}', values: 1x35}
      - {series: 'eir_successors{job="a", instance="synced"}', values: 0x5 1x30}
      - {series: 'eir_replicas_wanted{job="a", instance="synced"}', values: 1x35}
      - {series: 'eir_successors{job="cache", instance="1"}', values: 0x35}
      - {series: 'eir_replicas_wanted{job="cache", instance="1"}', values: 0x35}
      - {series: 'eir_nodes_missing{job="cache", instance="1"}', values: 0x35}
      - {series: 'eir_successors{job="classic", instance="1"}', values: 0x35}
      - {series: 'eir_consensus{job="classic", instance="1"}', values: 0x35}
      - {series: 'redis_slave_info{job="classic", instance="replica-of-another"}', values: 1x35}
      - {series: 'eir_successors{job="classic-all-dead", instance="1"}', values: 0x35}
      - {series: 'eir_consensus{job="classic-all-dead", instance="1"}', values: 0x35}
      - {series: 'redis_cluster_nodes_fail{job="classic-all-dead", instance="1"}', values: 3x35}
      - {series: 'redis_cluster_voting_nodes_fail{job="classic-all-dead", instance="1"}', values: 0x35}
      - {series: 'eir_successors{job="classic-cache", instance="1"}', values: 0x35}
      - {series: 'eir_consensus{job="classic-cache", instance="1"}', values: 0x35}
      - {series: 'redis_cluster_nodes_fail{job="classic-cache", instance="1"}', values: 0x35}
      - {series: 'redis_cluster_voting_nodes_fail{job="classic-cache", instance="1"}', values: 0x35}
    promql_expr_test:
      - eval_time: 9m
        expr: *firing
        exp_samples: []
      - eval_time: 32m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="EirShardWithoutReplica", job="a", instance="alone"}', value: 1}
          - {labels: '{alertname="EirShardWithoutReplica", job="classic", instance="1"}', value: 1}
          - {labels: '{alertname="EirShardWithoutReplica", job="classic-all-dead", instance="1"}', value: 1}
          - {labels: '{alertname="EirNodesMissing", job="a"}', value: 1}

  - name: a replica does not sync, or diverges again after each sync
    input_series:
      - {series: 'redis_master_link_up{job="a", instance="1", master_host="h"}', values: 0x20}
      - {series: 'eir_replica_diverged{job="a", instance="1"}', values: 0x20}
      - {series: 'eir_replica_diverged{job="a", instance="again"}', values: 1 0 1 1 0 1 1 1 0 1x12}
      - {series: 'eir_replica_diverged{job="a", instance="once"}', values: 1 0x20}
      - {series: 'redis_master_link_up{job="redis", instance="1", master_host="h"}', values: 0x20}
    promql_expr_test:
      - eval_time: 9m
        expr: *firing
        exp_samples: []
      - eval_time: 16m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="EirReplicaNotSyncing", job="a", instance="1", master_host="h"}', value: 1}
          - {labels: '{alertname="EirReplicaDiverged", job="a", instance="again"}', value: 1}

  - name: all replicas lag, or one of two
    input_series:
      - {series: 'eir_unreplicated_seconds{job="a", instance="all"}', values: 90x10}
      - {series: 'redis_master_repl_offset{job="a", instance="all"}', values: 1000+100x10}
      - {series: 'redis_connected_slave_offset_bytes{job="a", instance="all", slave_state="online"}', values: 850+100x10}
      - {series: 'eir_unreplicated_seconds{job="a", instance="one"}', values: 0.9x10}
      - {series: 'redis_master_repl_offset{job="a", instance="one"}', values: 1000+100x10}
      - {series: 'redis_connected_slave_offset_bytes{job="a", instance="one", slave_ip="fast", slave_state="online"}', values: 999+100x10}
      - {series: 'redis_connected_slave_offset_bytes{job="a", instance="one", slave_ip="slow", slave_state="online"}', values: 850+100x10}
      - {series: 'eir_unreplicated_seconds{job="a", instance="first-sync"}', values: 90+60x10}
      - {series: 'redis_master_repl_offset{job="a", instance="first-sync"}', values: 1000+100x10}
      - {series: 'redis_connected_slave_offset_bytes{job="a", instance="first-sync", slave_state="send_bulk"}', values: 0x10}
      - {series: 'eir_unreplicated_seconds{job="cache", instance="1"}', values: 90+60x10}
    promql_expr_test:
      - eval_time: 1m
        expr: *firing
        exp_samples: []
      - eval_time: 8m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="EirReplicationLag", job="a", instance="all"}', value: 1}
          - {labels: '{alertname="EirReplicaBehind", job="a", instance="one", slave_ip="slow", slave_state="online"}', value: 1}
    alert_rule_test:
      - eval_time: 8m
        alertname: EirReplicationLag
        exp_alerts:
          - exp_labels: {severity: warning, job: a, instance: all}
            exp_annotations:
              summary: A failover of all would lose the writes of 1m 30s
              runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#a-replica-lags

  - name: memory runs out, but a cache may be full
    input_series:
      - {series: 'redis_instance_info{job="a", instance="full", maxmemory_policy="noeviction", eir_version="1"}', values: 1x10}
      - {series: 'redis_memory_used_bytes{job="a", instance="full"}', values: 95x10}
      - {series: 'redis_mem_not_counted_for_eviction_bytes{job="a", instance="full"}', values: 0x10}
      - {series: 'redis_memory_max_bytes{job="a", instance="full"}', values: 100x10}
      - {series: 'redis_instance_info{job="a", instance="buffers", maxmemory_policy="noeviction", eir_version="1"}', values: 1x10}
      - {series: 'redis_memory_used_bytes{job="a", instance="buffers"}', values: 95x10}
      - {series: 'redis_mem_not_counted_for_eviction_bytes{job="a", instance="buffers"}', values: 20x10}
      - {series: 'redis_memory_max_bytes{job="a", instance="buffers"}', values: 100x10}
      - {series: 'redis_instance_info{job="a", instance="no-limit", maxmemory_policy="noeviction", eir_version="1"}', values: 1x10}
      - {series: 'redis_memory_used_bytes{job="a", instance="no-limit"}', values: 95x10}
      - {series: 'redis_mem_not_counted_for_eviction_bytes{job="a", instance="no-limit"}', values: 0x10}
      - {series: 'redis_memory_max_bytes{job="a", instance="no-limit"}', values: 0x10}
      - {series: 'redis_instance_info{job="cache", instance="1", maxmemory_policy="allkeys-lru", eir_version="1"}', values: 1x10}
      - {series: 'redis_memory_used_bytes{job="cache", instance="1"}', values: 100x10}
      - {series: 'redis_mem_not_counted_for_eviction_bytes{job="cache", instance="1"}', values: 0x10}
      - {series: 'redis_memory_max_bytes{job="cache", instance="1"}', values: 100x10}
      - {series: 'redis_memory_used_rss_bytes{job="a", instance="no-limit"}', values: 95x10}
      - {series: 'redis_total_system_memory_bytes{job="a", instance="no-limit"}', values: 100x10}
      - {series: 'redis_memory_used_rss_bytes{job="cache", instance="1"}', values: 110x10}
      - {series: 'redis_total_system_memory_bytes{job="cache", instance="1"}', values: 140x10}
    promql_expr_test:
      - eval_time: 6m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="EirMemoryNearMaxmemory", job="a", instance="full"}', value: 1}
          - {labels: '{alertname="EirMemoryNearSystemLimit", job="a", instance="no-limit"}', value: 1}
    alert_rule_test:
      - eval_time: 6m
        alertname: EirMemoryNearMaxmemory
        exp_alerts:
          - exp_labels: {severity: warning, job: a, instance: full}
            exp_annotations:
              summary: Node full has filled 95% of its memory limit with what it cannot evict
              runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#memory-runs-out

  - name: what cannot be evicted fills a node
    input_series:
      - {series: 'eir_memory_unevictable_bytes{job="a", instance="queue"}', values: 93x10}
      - {series: 'eir_memory_limit_bytes{job="a", instance="queue"}', values: 100x10}
      - {series: 'eir_memory_unevictable_bytes{job="a", instance="cache"}', values: 40x10}
      - {series: 'eir_memory_limit_bytes{job="a", instance="cache"}', values: 100x10}
      - {series: 'redis_memory_used_bytes{job="a", instance="cache"}', values: 100x10}
      - {series: 'redis_mem_not_counted_for_eviction_bytes{job="a", instance="cache"}', values: 0x10}
      - {series: 'redis_memory_max_bytes{job="a", instance="cache"}', values: 100x10}
      - {series: 'redis_instance_info{job="a", instance="cache", maxmemory_policy="volatile-lru", eir_version="1"}', values: 1x10}
      - {series: 'eir_memory_unevictable_bytes{job="a", instance="unknown-limit"}', values: 93x10}
      - {series: 'eir_memory_limit_bytes{job="a", instance="unknown-limit"}', values: 0x10}
      - {series: 'eir_memory_unevictable_bytes{job="a", instance="briefly"}', values: 10 95 95 10x7}
      - {series: 'eir_memory_limit_bytes{job="a", instance="briefly"}', values: 100x10}
    alert_rule_test:
      - eval_time: 6m
        alertname: EirMemoryNearMaxmemory
        exp_alerts:
          - exp_labels: {severity: warning, job: a, instance: queue}
            exp_annotations:
              summary: Node queue has filled 93% of its memory limit with what it cannot evict
              runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#memory-runs-out

  - name: the disk fails
    input_series:
      - {series: 'redis_instance_info{job="a", instance="full", eir_version="1"}', values: 1x40}
      - {series: 'redis_aof_enabled{job="a", instance="full"}', values: 1x40}
      - {series: 'redis_aof_last_write_status{job="a", instance="full"}', values: 0x10 1x30}
      - {series: 'redis_aof_last_bgrewrite_status{job="a", instance="full"}', values: 0x10 1x30}
      - {series: 'redis_rdb_last_bgsave_status{job="a", instance="full"}', values: 0x10 1x30}
      - {series: 'redis_instance_info{job="a", instance="one-sync", eir_version="1"}', values: 1x40}
      - {series: 'redis_aof_enabled{job="a", instance="one-sync"}', values: 1x40}
      - {series: 'eir_aof_failed_syncs_total{job="a", instance="one-sync"}', values: 0 1x40}
      - {series: 'redis_instance_info{job="a", instance="stalled", eir_version="1"}', values: 1x40}
      - {series: 'redis_aof_enabled{job="a", instance="stalled"}', values: 1x40}
      - {series: 'eir_aof_oldest_unsynced_seconds{job="a", instance="stalled"}', values: 0+60x10 1x29}
      - {series: 'redis_instance_info{job="a", instance="switched-off", eir_version="1"}', values: 1x40}
      - {series: 'redis_aof_enabled{job="a", instance="switched-off"}', values: 0x40}
      - {series: 'redis_aof_last_write_status{job="a", instance="switched-off"}', values: 0x40}
      - {series: 'redis_aof_last_bgrewrite_status{job="a", instance="switched-off"}', values: 0x40}
      - {series: 'redis_rdb_last_bgsave_status{job="redis", instance="1"}', values: 0x40}
    promql_expr_test:
      - eval_time: 8m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="EirAofWriteFailing", job="a", instance="full"}', value: 1}
          - {labels: '{alertname="EirAofWriteFailing", job="a", instance="stalled"}', value: 1}
          - {labels: '{alertname="EirAofErrors", job="a", instance="full"}', value: 1}
          - {labels: '{alertname="EirSnapshotFailing", job="a", instance="full"}', value: 1}
          - {labels: '{alertname="EirAofErrors", job="a", instance="one-sync"}', value: 1}
      - eval_time: 35m
        expr: *firing
        exp_samples: []

  - name: the newest backup of each cluster counts
    input_series:
      # The test begins at time 0, which is 25.5 hours after this.
      - {series: 'eir_last_backup_timestamp_seconds{job="a", namespace="old", instance="1"}', values: -91800x60}
      - {series: 'eir_last_backup_timestamp_seconds{job="a", namespace="new", instance="was-down"}', values: -91800x60}
      - {series: 'eir_last_backup_timestamp_seconds{job="a", namespace="new", instance="2"}', values: -91800x10 600x50}
      - {series: 'eir_last_backup_timestamp_seconds{job="cache", instance="1"}', values: 0x60}
    promql_expr_test:
      - eval_time: 29m
        expr: *firing
        exp_samples: []
      - eval_time: 1h
        expr: *firing
        exp_samples:
          - {labels: '{alertname="EirBackupTooOld", job="a", namespace="old"}', value: 1}
    alert_rule_test:
      - eval_time: 1h
        alertname: EirBackupTooOld
        exp_alerts:
          - exp_labels: {severity: warning, job: a, namespace: old}
            exp_annotations:
              summary: The last backup of a is 1d 2h 30m 0s old
              runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#the-last-backup-is-too-old

  - name: certificates are judged by their lifetime
    input_series:
      - {series: 'eir_tls_cert_expires_in_seconds{job="a", instance="29-of-90-days", cert="server"}', values: 2505600x15}
      - {series: 'eir_tls_cert_lifetime_seconds{job="a", instance="29-of-90-days", cert="server"}', values: 7776000x15}
      - {series: 'eir_tls_cert_expires_in_seconds{job="a", instance="10-of-90-days", cert="server"}', values: 864000x15}
      - {series: 'eir_tls_cert_lifetime_seconds{job="a", instance="10-of-90-days", cert="server"}', values: 7776000x15}
      - {series: 'eir_tls_cert_expires_in_seconds{job="a", instance="8-of-24-hours", cert="server"}', values: 28800x15}
      - {series: 'eir_tls_cert_lifetime_seconds{job="a", instance="8-of-24-hours", cert="server"}', values: 86400x15}
      - {series: 'eir_tls_cert_expires_in_seconds{job="a", instance="1-of-10-years", cert="server"}', values: 31536000x15}
      - {series: 'eir_tls_cert_lifetime_seconds{job="a", instance="1-of-10-years", cert="server"}', values: 315360000x15}
      - {series: 'eir_tls_cert_expires_in_seconds{job="a", instance="expired", cert="server"}', values: 0x15}
      - {series: 'eir_tls_cert_lifetime_seconds{job="a", instance="expired", cert="server"}', values: 86400x15}
      - {series: 'eir_tls_reload_status{job="a", instance="expired"}', values: 0x15}
      - {series: 'eir_tls_reload_status{job="a", instance="key-came-late"}', values: 0 1x15}
    promql_expr_test:
      - eval_time: 12m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="EirCertificateExpiring", job="a", instance="10-of-90-days", cert="server"}', value: 1}
          - {labels: '{alertname="EirCertificateExpiring", job="a", instance="expired", cert="server"}', value: 1}
          - {labels: '{alertname="EirCertificateAboutToExpire", job="a", instance="expired", cert="server"}', value: 1}
          - {labels: '{alertname="EirCertificateRefused", job="a", instance="expired"}', value: 1}

  - name: a standby is behind, but not one that has synced again, and it needs no backup
    input_series:
      - {series: 'eir_standby_age_seconds{job="a", instance="well"}', values: 0.5x20}
      - {series: 'eir_standby_streaming{job="a", instance="well"}', values: 1x20}
      - {series: 'eir_standby_age_seconds{job="a", instance="slow"}', values: 40x20}
      - {series: 'eir_standby_streaming{job="a", instance="slow"}', values: 1x20}
      - {series: 'eir_standby_age_seconds{job="a", instance="unknown"}', values: -1x20}
      - {series: 'eir_standby_streaming{job="a", instance="unknown"}', values: 1x20}
      - {series: 'eir_standby_age_seconds{job="a", instance="down"}', values: 0+60x20}
      - {series: 'eir_standby_streaming{job="a", instance="down"}', values: 0x20}
      - {series: 'eir_standby_age_seconds{job="a", instance="synced"}', values: 0+60x7 0x12}
      - {series: 'eir_standby_streaming{job="a", instance="synced"}', values: 0x7 1x12}
      - {series: 'redis_master_link_up{job="a", instance="down"}', values: 0x20}
      - {series: 'eir_replica_diverged{job="a", instance="down"}', values: 0x20}
      - {series: 'eir_standby_role{job="a", instance="well", role="standby"}', values: 1x20}
      - {series: 'eir_last_backup_timestamp_seconds{job="a", instance="well"}', values: -100000x20}
    promql_expr_test:
      - eval_time: 9m
        expr: *firing
        exp_samples: []
      - eval_time: 20m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="EirStandbyBehind", job="a", instance="slow"}', value: 1}
          - {labels: '{alertname="EirStandbyBehind", job="a", instance="unknown"}', value: 1}
          - {labels: '{alertname="EirStandbyBehind", job="a", instance="down"}', value: 1}

  - name: a standby has stopped, also across a failover, but not one that was told to follow
    input_series:
      - {series: 'eir_standby_stopped{job="a", instance="1"}', values: 1x1 stale}
      - {series: 'eir_standby_stopped{job="a", instance="2"}', values: _x2 1x5}
      - {series: 'eir_standby_stopped{job="a", instance="3"}', values: 0x6}
      - {series: 'eir_standby_stopped{job="told", instance="1"}', values: 1x1 0x5}
    promql_expr_test:
      - eval_time: 2m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="EirStandbyStopped", job="a"}', value: 1}

  - name: the sites have no contact under two leaders, and a switch does not finish
    input_series:
      - {series: 'eir_standby_contact_error{job="a", instance="1"}', values: 1x3 0x6}
      - {series: 'eir_standby_contact_error{job="a", instance="2"}', values: 0x3 1x6}
      - {series: 'eir_standby_role{job="a", instance="1", role="yielding"}', values: 1x10}
      - {series: 'eir_standby_contact_error{job="brief", instance="1"}', values: 0x3 1x6}
      - {series: 'eir_standby_role{job="brief", instance="1", role="yielding"}', values: _x6 1 stale}
      - {series: 'eir_standby_role{job="b", instance="cut-off", role="yielding"}', values: 1x10}
      - {series: 'redis_cluster_state{job="b", instance="cut-off"}', values: 0x10}
    promql_expr_test:
      - eval_time: 6m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="EirStandbyNoContact", job="a"}', value: 1}
          - {labels: '{alertname="EirStandbySwitchStuck", job="a"}', value: 1}

  - name: an index has paused and another keeps rejecting keys, but not those that do so briefly
    input_series:
      - {series: 'eir_search_index_paused{job="a", db="db0", number="1"}', values: 1x40}
      - {series: 'eir_search_index_paused{job="a", db="db0", index="brief"}', values: 0x37 1x3}
      - {series: 'eir_search_index_failures_total{job="a", db="db0", index="bad"}', values: 0+1x40}
      - {series: 'eir_search_index_failures_total{job="a", db="db0", index="once"}', values: 0x31 9x9}
    promql_expr_test:
      - eval_time: 40m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="EirIndexPaused", job="a", db="db0", number="1"}', value: 1}
          - {labels: '{alertname="EirIndexRejectsKeys", job="a", db="db0", index="bad"}', value: 1}
