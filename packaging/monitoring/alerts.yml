# Prometheus alert rules for Eir. docs/monitoring.md explains how to load them.
#
# The nodes of one cluster share the labels `cluster`, `namespace` and `job`, of which any may be absent;
# two clusters differ in at least one. A metric named redis_* may also come from an exporter for another
# server, so each rule that uses one is restricted by something that only Eir has.
groups:
  - name: eir-availability
    rules:
      # A target that is down has no metrics to tell that it is Eir's. Its cluster has had some, or the
      # alert is active already: so it stays, however long all nodes are down.
      - alert: EirNodeDown
        expr: |
          up == 0
          and on (cluster, namespace, job) (
            last_over_time(redis_instance_info{eir_version!=""}[1h])
            or last_over_time(ALERTS{alertname="EirNodeDown"}[1h])
          )
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} does not answer Prometheus"
          runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#a-node-is-down

      - alert: EirAllNodesDown
        expr: |
          max by (cluster, namespace, job) (up) == 0
          and on (cluster, namespace, job) ALERTS{alertname="EirNodeDown"}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node of {{ $labels.job }} answers Prometheus"
          runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#a-node-is-down

      # Also finds a node that is no target any more, such as a pod that cannot be scheduled.
      - alert: EirNodeUnreachable
        expr: |
          max by (cluster, namespace, job) (
            (redis_cluster_nodes_fail + redis_cluster_nodes_pfail) and eir_voters
          ) > count by (cluster, namespace, job) (up) - sum by (cluster, namespace, job) (up)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A node of {{ $labels.job }} cannot reach {{ $value }} of the others"
          runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#a-node-is-down

      - alert: EirNodeBlocked
        expr: redis_up == 0 and eir_silent_seconds
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A command or the disk blocks node {{ $labels.instance }}"
          runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#requests-are-slow-or-hang

      # One node that reaches a majority is enough. Those that are cut off raise EirNodeUnreachable.
      - alert: EirNoQuorum
        expr: max by (cluster, namespace, job) (eir_voters_reachable / (eir_voters > 0)) <= 0.5
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node of {{ $labels.job }} reaches a majority of the voters"
          runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#there-is-no-quorum

      # A primary refuses requests, or all members say that slots are refused;
      # and no other has taken over.
      - alert: EirSlotsNotServed
        expr: |
          group by (cluster, namespace, job) (
            (eir_slots_owned > 0 and (redis_cluster_state == 0 or eir_serves == 0))
            or (eir_slots_owned > 0 and redis_cluster_slots_assigned < 16384)
            or min by (cluster, namespace, job) (eir_slots_refused and eir_voters > 0) > 0
            or min by (cluster, namespace, job) (redis_cluster_slots_fail and eir_voters > 0) > 0
          )
          unless sum by (cluster, namespace, job) (
            eir_slots_owned and redis_cluster_state == 1 and eir_serves == 1
          ) >= 16384
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Clients of {{ $labels.job }} get CLUSTERDOWN, or find no primary for some slots"
          runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#clusterdown

      - alert: EirNodeNotServing
        expr: |
          (eir_serves == 0 or (redis_cluster_state == 0 and eir_serves))
          unless on (cluster, namespace, job) ALERTS{alertname="EirSlotsNotServed"}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} answers CLUSTERDOWN"
          runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#clusterdown

      - alert: EirWritesRefused
        expr: |
          rate(redis_errors_total{err=~"OOM|MISCONF|NOREPLICAS|BUSY"}[3m]) > 0
          and on (cluster, namespace, job, instance) redis_instance_info{eir_version!=""}
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.instance }} refuses writes with {{ $labels.err }}"
          runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#clients-get-errors

      - alert: EirDataLost
        expr: max by (cluster, namespace, job) (eir_data_losses) > 0
        labels: {severity: warning}
        annotations:
          summary: "A shard of {{ $labels.job }} serves without some of its data"
          runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#a-shard-has-lost-data

      - alert: EirFrequentFailovers
        expr: sum by (cluster, namespace, job) (increase(eir_failovers_total{reason="silence"}[1h])) > 2.5
        labels: {severity: warning}
        annotations:
          summary: "Primaries of {{ $labels.job }} timed out three times or more within an hour"
          runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#failovers-happen-without-a-failure

      - alert: EirClustersShareLabels
        expr: sum by (cluster, namespace, job) (eir_slots_owned and eir_serves == 1) >= 2 * 16384
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has several clusters, or scrapes nodes twice: other alerts may not fire"
          runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#clusters-share-their-labels

  - name: eir-replication
    rules:
      # Only where replicas are wanted. Classic mode has no shape to tell; there a replica that runs does,
      # or a failed node that owns no slots.
      - alert: EirShardWithoutReplica
        expr: |
          eir_successors == 0
          and (
            eir_replicas_wanted > 0
            or (eir_consensus == 0 and on (cluster, namespace, job) (
              redis_slave_info or redis_cluster_nodes_fail > redis_cluster_voting_nodes_fail
            ))
          )
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "No replica could take over from primary {{ $labels.instance }}"
          runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#a-shard-has-no-replica-that-could-take-over

      - alert: EirNodesMissing
        expr: min by (cluster, namespace, job) (eir_nodes_missing) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} needs {{ $value }} more node(s) for its shards and replicas"
          runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#nodes-are-missing

      # A standby's primaries raise EirStandbyBehind instead.
      - alert: EirReplicaNotSyncing
        expr: |
          redis_master_link_up == 0 and on (cluster, namespace, job, instance) eir_replica_diverged
          unless on (cluster, namespace, job, instance) eir_standby_streaming
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Replica {{ $labels.instance }} does not replicate from {{ $labels.master_host }}"
          runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#a-replica-does-not-sync

      - alert: EirReplicaDiverged
        expr: max_over_time(eir_replica_diverged[5m]) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Replica {{ $labels.instance }} cannot apply its primary's writes"
          runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#a-replica-has-diverged

      # Without a replica that is online, the age only says how long there has been none.
      - alert: EirReplicationLag
        expr: |
          eir_unreplicated_seconds > 10
          and on (cluster, namespace, job, instance) redis_connected_slave_offset_bytes{slave_state="online"}
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "A failover of {{ $labels.instance }} would lose the writes of {{ $value | humanizeDuration }}"
          runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#a-replica-lags

      # The rule above sees only the best replica. This one compares each with the primary's earlier offset.
      - alert: EirReplicaBehind
        expr: |
          redis_connected_slave_offset_bytes{slave_state="online"}
          < on (cluster, namespace, job, instance) group_left ()
          (redis_master_repl_offset offset 1m and eir_unreplicated_seconds <= 10)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Replica {{ $labels.slave_ip }}:{{ $labels.slave_port }} is more than a minute behind"
          runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#a-replica-lags

  # Both sites of a pair have these metrics, so either notices the loss of the other.
  - name: eir-standby
    rules:
      # Only an operator ends a stop, and until then the standby gets no new write of that shard.
      - alert: EirStandbyStopped
        expr: max by (cluster, namespace, job) (eir_standby_stopped) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The standby in the pair of {{ $labels.job }} has stopped, to keep writes that the active cluster has lost"
          runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#the-standby-has-stopped

      # The delay leaves time for the full sync that follows a slot move.
      - alert: EirStandbyBehind
        expr: eir_standby_age_seconds > 30 or eir_standby_age_seconds < 0 or eir_standby_streaming == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The standby has no current copy of the shard of {{ $labels.instance }}"
          runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#the-standby-is-behind

      # Only the leader reports the error, and the leader may change.
      - alert: EirStandbyNoContact
        expr: max by (cluster, namespace, job) (eir_standby_contact_error) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has no contact with its other site"
          runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#the-sites-have-no-contact

      # A node that is cut off from its cluster keeps an old role, but does not serve.
      - alert: EirStandbySwitchStuck
        expr: |
          group by (cluster, namespace, job) (
            eir_standby_role{role="yielding"}
            unless on (cluster, namespace, job, instance) redis_cluster_state == 0
          )
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} refuses writes, because a switch to its standby does not finish"
          runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#the-sites-have-no-contact

  - name: eir-memory
    rules:
      # A cache is meant to be full, so only what cannot be evicted counts.
      # Only for 0.6: the part after "or", since such a node does not measure that.
      - alert: EirMemoryNearMaxmemory
        expr: |
          eir_memory_unevictable_bytes / (eir_memory_limit_bytes > 0) > 0.9
          or (redis_memory_used_bytes - redis_mem_not_counted_for_eviction_bytes) / (redis_memory_max_bytes > 0) > 0.9
          and on (cluster, namespace, job, instance)
          redis_instance_info{eir_version!="", maxmemory_policy="noeviction"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} has filled {{ $value | humanizePercentage }} of its memory limit with what it cannot evict"
          runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#memory-runs-out

      - alert: EirMemoryNearSystemLimit
        expr: |
          redis_memory_used_rss_bytes / (redis_total_system_memory_bytes > 0) > 0.9
          and on (cluster, namespace, job, instance) redis_instance_info{eir_version!=""}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its host's or container's memory"
          runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#memory-runs-out

  - name: eir-persistence
    rules:
      - alert: EirAofWriteFailing
        expr: |
          (redis_aof_last_write_status == 0 or eir_aof_oldest_unsynced_seconds > 10)
          and redis_aof_enabled == 1
          and on (cluster, namespace, job, instance) redis_instance_info{eir_version!=""}
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.instance }} cannot write its AOF"
          runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#the-aof-or-a-snapshot-cannot-be-written

      - alert: EirAofErrors
        expr: |
          (redis_aof_last_bgrewrite_status == 0 or increase(eir_aof_failed_syncs_total[30m]) > 0)
          and redis_aof_enabled == 1
          and on (cluster, namespace, job, instance) redis_instance_info{eir_version!=""}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A sync or a rewrite of the AOF has failed on node {{ $labels.instance }}"
          runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#the-aof-or-a-snapshot-cannot-be-written

      - alert: EirSnapshotFailing
        expr: |
          redis_rdb_last_bgsave_status == 0
          and on (cluster, namespace, job, instance) redis_instance_info{eir_version!=""}
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} cannot save its snapshot"
          runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#the-aof-or-a-snapshot-cannot-be-written

      - alert: EirClusterFilesFailing
        expr: eir_cluster_save_status == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} cannot save nodes.conf or its metadata file"
          runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#the-aof-or-a-snapshot-cannot-be-written

      # For daily backups. A cluster that has never had one is taken to need none. A standby takes none.
      - alert: EirBackupTooOld
        expr: |
          time() - max by (cluster, namespace, job) (eir_last_backup_timestamp_seconds != 0) > 26 * 3600
          unless on (cluster, namespace, job) eir_standby_role{role="standby"}
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The last backup of {{ $labels.job }} is {{ $value | humanizeDuration }} old"
          runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#the-last-backup-is-too-old

  # The label `index` is absent unless the scraper may read the index; see docs/monitoring.md.
  - name: eir-search
    rules:
      - alert: EirIndexPaused
        expr: eir_search_index_paused == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} lacks the memory to build index {{ $labels.index }}{{ $labels.number }} in {{ $labels.db }}"
          runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#a-search-index-is-incomplete

      # Each start of a node rejects the old bad keys once more, so only a lasting rise counts.
      - alert: EirIndexRejectsKeys
        expr: increase(eir_search_index_failures_total[10m]) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} keeps leaving values out of index {{ $labels.index }}{{ $labels.number }} in {{ $labels.db }}"
          runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#a-search-index-is-incomplete

  - name: eir-certificates
    rules:
      # Relative to the lifetime, because a certificate for one day is always close to its end.
      - alert: EirCertificateExpiring
        expr: eir_tls_cert_expires_in_seconds < clamp_max(eir_tls_cert_lifetime_seconds / 6, 30 * 86400)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.cert }} certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#a-certificate-expires

      - alert: EirCertificateAboutToExpire
        expr: eir_tls_cert_expires_in_seconds < clamp_max(eir_tls_cert_lifetime_seconds / 24, 2 * 86400)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The {{ $labels.cert }} certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#a-certificate-expires

      - alert: EirCertificateRefused
        expr: eir_tls_reload_status == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} refuses its new certificate files"
          runbook_url: file:///usr/share/doc/eir/docs/troubleshooting.md#a-certificate-expires
