# Prometheus alert rules for a cluster of slotd, Redis or Valkey nodes that prometheus-redis-exporter reads. See monitoring.md.
groups:
  - name: slotd
    rules:
      - alert: NodeDown
        expr: redis_up == 0 or up{job="slotd"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} or its exporter doesn't answer."

      - alert: SlotsNotServed
        expr: redis_cluster_state == 0 or redis_cluster_slots_fail > 0 or redis_cluster_slots_assigned < 16384
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} reports slots that no node serves. Run slotctl check."

      - alert: PrimaryWithoutReplica
        expr: redis_connected_slaves == 0 and on (job, instance) redis_instance_info{role="master"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "No replica is connected to the primary {{ $labels.instance }}."

      - alert: ReplicaDisconnected
        expr: redis_master_link_up == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The replica {{ $labels.instance }} is not connected to its primary."

      - alert: AppendOnlyFileFails
        expr: redis_aof_last_write_status == 0 or redis_aof_last_bgrewrite_status == 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} can't write or rewrite its append-only file. Check its disk."

      - alert: SnapshotFails
        expr: redis_rdb_last_bgsave_status == 0
        labels: {severity: critical}
        annotations:
          summary: "The last snapshot of {{ $labels.instance }} failed. Check its disk."

      # A cache that evicts keys is supposed to be full.
      - alert: MemoryAlmostFull
        expr: >
          redis_memory_used_bytes / (redis_memory_max_bytes > 0) > 0.9
          and on (job, instance) redis_instance_info{maxmemory_policy="noeviction"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of maxmemory, and will refuse writes at 100%."

      - alert: ConnectionsRejected
        expr: increase(redis_rejected_connections_total[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has rejected connections. Check maxclients."
