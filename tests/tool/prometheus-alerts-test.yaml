# For `promtool test rules`, see check-install: each alert fires for the node "bad", and none for the node "good".
rule_files: [prometheus-alerts.yaml]
tests:
  - interval: 1m
    input_series:
      - {series: 'redis_up{job="slotd", instance="good"}', values: 1+0x10}
      - {series: 'redis_up{job="slotd", instance="bad"}', values: 0+0x10}
      - {series: 'redis_cluster_state{job="slotd", instance="good"}', values: 1+0x10}
      - {series: 'redis_cluster_state{job="slotd", instance="bad"}', values: 0+0x10}
      - {series: 'redis_connected_slaves{job="slotd", instance="good"}', values: 1+0x10}
      - {series: 'redis_connected_slaves{job="slotd", instance="bad"}', values: 0+0x10}
      - {series: 'redis_instance_info{job="slotd", instance="good", role="master", maxmemory_policy="noeviction"}', values: 1+0x10}
      - {series: 'redis_instance_info{job="slotd", instance="bad", role="master", maxmemory_policy="noeviction"}', values: 1+0x10}
      - {series: 'redis_master_link_up{job="slotd", instance="good"}', values: 1+0x10}
      - {series: 'redis_master_link_up{job="slotd", instance="bad"}', values: 0+0x10}
      - {series: 'redis_aof_last_write_status{job="slotd", instance="good"}', values: 1+0x10}
      - {series: 'redis_aof_last_write_status{job="slotd", instance="bad"}', values: 0+0x10}
      - {series: 'redis_rdb_last_bgsave_status{job="slotd", instance="good"}', values: 1+0x10}
      - {series: 'redis_rdb_last_bgsave_status{job="slotd", instance="bad"}', values: 0+0x10}
      - {series: 'redis_memory_used_bytes{job="slotd", instance="good"}', values: 50+0x10}
      - {series: 'redis_memory_used_bytes{job="slotd", instance="bad"}', values: 95+0x10}
      - {series: 'redis_memory_max_bytes{job="slotd", instance="good"}', values: 100+0x10}
      - {series: 'redis_memory_max_bytes{job="slotd", instance="bad"}', values: 100+0x10}
      - {series: 'redis_rejected_connections_total{job="slotd", instance="good"}', values: 7+0x10}
      - {series: 'redis_rejected_connections_total{job="slotd", instance="bad"}', values: 0+1x10}
    promql_expr_test:
      - expr: count by (instance) (count by (instance, alertname) (ALERTS{alertstate="firing"}))
        eval_time: 10m
        exp_samples:
          - {labels: '{instance="bad"}', value: 8}
