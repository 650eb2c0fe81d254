# promtool test rules alerts_test.yaml
#
# Each test says which alert fires when, and that no other does. "1x9 0x9" is ten times 1, then ten
# times 0. Beside each series that sets off an alert is one that almost does.
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - name: a restart of node b, which takes a minute, sets off none
    interval: 30s
    input_series:
      - { series: 'peercache_ready{job="shop", instance="a"}', values: "1x29" }
      - { series: 'peercache_ready{job="shop", instance="b"}', values: "1x9 0x1 1x17" }
      - { series: 'peercache_members{job="shop", instance="a", state="alive"}', values: "2x9 1x1 2x17" }
      - { series: 'peercache_members{job="shop", instance="b", state="alive"}', values: "2x9 1x1 2x17" }
      - { series: 'peercache_slots_owned{job="shop", instance="a"}', values: "2048x29" }
      - { series: 'peercache_slots_backed_up{job="shop", instance="a"}', values: "2048x9 0x1 2048x17" }
      - { series: 'peercache_peer_connected{job="shop", instance="a", peer="b"}', values: "1x9 0x1 1x17" }
      - { series: 'peercache_deletes_unconfirmed_total{job="shop", instance="b", cache="users"}', values: "7x9 0x19" }
      - { series: 'peercache_messages_malformed_total{job="shop", instance="b"}', values: "7x9 0x19" }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS{alertstate="firing"}[14m])', eval_time: 14m, exp_samples: [] }

  - name: PeercacheNotReady
    interval: 1m
    input_series:
      - { series: 'peercache_ready{job="shop", instance="a"}', values: "1x9 0x9 1x9" }
      - { series: 'peercache_ready{job="shop", instance="b"}', values: "1x29" }
    promql_expr_test:
      - { expr: &firing 'count by (alertname, instance, job, cache, peer) (ALERTS{alertstate="firing"})', eval_time: 11m, exp_samples: [] }
      - expr: *firing
        eval_time: 12m
        exp_samples: [{ labels: '{alertname="PeercacheNotReady", job="shop", instance="a"}', value: 1 }]
      - { expr: *firing, eval_time: 20m, exp_samples: [] }

  - name: PeercacheMembersDisagree, when two nodes have lost each other
    interval: 1m
    input_series:
      - { series: 'peercache_ready{job="shop", instance="a"}', values: "1x29" }
      - { series: 'peercache_ready{job="shop", instance="b"}', values: "1x29" }
      - { series: 'peercache_members{job="shop", instance="a", state="alive"}', values: "2x9 1x9 2x9" }
      - { series: 'peercache_members{job="shop", instance="b", state="alive"}', values: "2x9 1x9 2x9" }
      - { series: 'peercache_members{job="shop", instance="a", state="dead"}', values: "0x29" }
      - { series: 'peercache_ready{job="small", instance="c"}', values: "1x29" }
      - { series: 'peercache_members{job="small", instance="c", state="alive"}', values: "1x29" }
      - { series: 'peercache_ready{job="small", instance="worker"}', values: "1x29" }
      - { series: 'peercache_client{job="small", instance="worker"}', values: "1x29" }
      - { series: 'peercache_client{job="shop", instance="a"}', values: "0x29" }
      - { series: 'peercache_members{job="small", instance="worker", state="alive"}', values: "1x29" }
    promql_expr_test:
      - { expr: *firing, eval_time: 11m, exp_samples: [] }
      - expr: *firing
        eval_time: 12m
        exp_samples: [{ labels: '{alertname="PeercacheMembersDisagree", job="shop"}', value: 1 }]
      - { expr: *firing, eval_time: 20m, exp_samples: [] }

  - name: PeercacheProtectedCacheEvicts, but not for a full cache of pages
    interval: 1m
    input_series:
      - { series: 'peercache_evictions_protected_total{job="shop", instance="a", cache="sessions"}', values: "0x19 7957x29" }
      - { series: 'peercache_evictions_protected_total{job="shop", instance="a", cache="pages"}', values: "0x49" }
      - { series: 'peercache_evictions_total{job="shop", instance="a", cache="pages"}', values: "0+100x49" }
    promql_expr_test:
      - { expr: *firing, eval_time: 19m, exp_samples: [] }
      - expr: *firing
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="PeercacheProtectedCacheEvicts", job="shop", cache="sessions"}', value: 1 }]
      - { expr: *firing, eval_time: 36m, exp_samples: [] }

  - name: PeercacheCopiesMissing, but not for a full cache of pages
    interval: 1m
    input_series:
      - { series: 'peercache_copies_missing_protected{job="shop", instance="a", cache="sessions"}', values: "0x9 1587x9 0x9" }
      - { series: 'peercache_copies_missing_protected{job="shop", instance="a", cache="pages"}', values: "0x29" }
      - { series: 'peercache_copies_missing{job="shop", instance="a", cache="pages"}', values: "500x29" }
    promql_expr_test:
      - { expr: *firing, eval_time: 10m, exp_samples: [] }
      - expr: *firing
        eval_time: 11m
        exp_samples: [{ labels: '{alertname="PeercacheCopiesMissing", job="shop", instance="a", cache="sessions"}', value: 1 }]
      - { expr: *firing, eval_time: 20m, exp_samples: [] }

  - name: the advice for an unused file fits its cause
    interval: 1m
    input_series:
      - { series: 'peercache_restore_failed_timestamp_seconds{instance="a", cause="damaged", file="f"}', values: "0x2" }
      - { series: 'peercache_restore_failed_timestamp_seconds{instance="a", cause="foreign", file="f"}', values: "0x2" }
      - { series: 'peercache_restore_failed_timestamp_seconds{instance="a", cause="outdated", file="f"}', values: "0x2" }
      - { series: 'peercache_restore_failed_timestamp_seconds{instance="a", cause="crashed"}', values: "0x2" }
    alert_rule_test:
      - alertname: PeercacheRestoreFailed
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: critical, instance: a, cause: damaged, file: f }
            exp_annotations:
              summary: "a has started without its saved entries: damaged"
              description: >-
                Users may have been logged out, unless other nodes had the backups. The node's status gives the cause in full.
                -data-override cannot read this file.
          - exp_labels: { severity: critical, instance: a, cause: foreign, file: f }
            exp_annotations:
              summary: "a has started without its saved entries: foreign"
              description: >-
                Users may have been logged out, unless other nodes had the backups. The node's status gives the cause in full.
                First restore the secret or the cluster's name, unless the file is from before the first secret.
                If entries are missing, stop all nodes, and start this one with -data-override f. That may undo deletions since the stop.
          - exp_labels: { severity: critical, instance: a, cause: outdated, file: f }
            exp_annotations:
              summary: "a has started without its saved entries: outdated"
              description: >-
                Users may have been logged out, unless other nodes had the backups. The node's status gives the cause in full.
                If entries are missing, stop all nodes, and start this one with -data-override f. That may undo deletions since the stop.
          - exp_labels: { severity: critical, instance: a, cause: crashed }
            exp_annotations:
              summary: "a has started without its saved entries: crashed"
              description: >-
                Users may have been logged out, unless other nodes had the backups. The node's status gives the cause in full.
                This node keeps no file.

  - name: PeercacheRestoreFailed, but not for a node that has rejoined after a crash
    interval: 1m
    input_series:
      - { series: 'peercache_restore_failed_timestamp_seconds{job="shop", instance="a", cause="incomplete", file="5f0c1e77a2b94d30"}', values: "0x69" }
      - { series: 'peercache_not_restored{job="shop", instance="b", cause="crashed"}', values: "1x69" }
    promql_expr_test:
      - expr: *firing
        eval_time: 1m
        exp_samples: [{ labels: '{alertname="PeercacheRestoreFailed", job="shop", instance="a"}', value: 1 }]
      - { expr: *firing, eval_time: 61m, exp_samples: [] }

  - name: PeercacheFilesMissing, but not for a node that is only a little late
    interval: 1m
    input_series:
      - { series: 'peercache_files_missing{job="shop", instance="a"}', values: "1x9 0x9" }
      - { series: 'peercache_files_missing{job="shop", instance="b"}', values: "1 0x18" }
    promql_expr_test:
      - expr: *firing
        eval_time: 2m
        exp_samples: [{ labels: '{alertname="PeercacheFilesMissing", job="shop", instance="a"}', value: 1 }]
      - { expr: *firing, eval_time: 11m, exp_samples: [] }

  - name: PeercacheWaitsAtStart
    interval: 1m
    input_series:
      - { series: 'peercache_start_waiting_for{job="shop", instance="a", node="c"}', values: "1 1 stale" }
    promql_expr_test:
      - { expr: *firing, eval_time: 0m, exp_samples: [] }
      - expr: *firing
        eval_time: 1m
        exp_samples: [{ labels: '{alertname="PeercacheWaitsAtStart", job="shop", instance="a"}', value: 1 }]
      - { expr: *firing, eval_time: 2m, exp_samples: [] }

  - name: PeercacheEntriesWithoutBackup
    interval: 1m
    input_series:
      - { series: 'peercache_slots_owned{job="shop", instance="a"}', values: "2048x29" }
      - { series: 'peercache_slots_owned{job="shop", instance="b"}', values: "2048x29" }
      - { series: 'peercache_slots_backed_up{job="shop", instance="a"}', values: "2048x9 2047x9 2048x9" }
      - { series: 'peercache_slots_backed_up{job="shop", instance="b"}', values: "2048x29" }
    promql_expr_test:
      - { expr: *firing, eval_time: 10m, exp_samples: [] }
      - expr: *firing
        eval_time: 11m
        exp_samples: [{ labels: '{alertname="PeercacheEntriesWithoutBackup", job="shop", instance="a"}', value: 1 }]
      - { expr: *firing, eval_time: 20m, exp_samples: [] }

  - name: PeercacheDeletesUnconfirmed
    interval: 1m
    input_series:
      - { series: 'peercache_deletes_unconfirmed_total{job="shop", instance="a", cache="users"}', values: "3x9 4x19" }
      - { series: 'peercache_deletes_unconfirmed_total{job="shop", instance="a", cache="carts"}', values: "3x29" }
    promql_expr_test:
      - { expr: *firing, eval_time: 9m, exp_samples: [] }
      - expr: *firing
        eval_time: 10m
        exp_samples: [{ labels: '{alertname="PeercacheDeletesUnconfirmed", job="shop", cache="users"}', value: 1 }]
      - { expr: *firing, eval_time: 20m, exp_samples: [] }

  - name: PeercacheCallsFail, for 2 reads in 100, and not for 1 in 200
    interval: 1m
    input_series:
      - { series: 'peercache_reads_failed_total{job="shop", instance="a", cache="users"}', values: "0+20x29" }
      - { series: 'peercache_reads_failed_total{job="shop", instance="a", cache="carts"}', values: "0+5x29" }
      - { series: 'peercache_writes_failed_total{job="shop", instance="a", cache="users"}', values: "0x29" }
      - { series: 'peercache_writes_failed_total{job="shop", instance="a", cache="carts"}', values: "0x29" }
      - { series: 'peercache_hits_total{job="shop", instance="a", cache="users", source="near"}', values: "0+800x29" }
      - { series: 'peercache_hits_total{job="shop", instance="a", cache="carts", source="near"}', values: "0+800x29" }
      - { series: 'peercache_misses_total{job="shop", instance="a", cache="users"}', values: "0+100x29" }
      - { series: 'peercache_misses_total{job="shop", instance="a", cache="carts"}', values: "0+100x29" }
      - { series: 'peercache_writes_total{job="shop", instance="a", cache="users"}', values: "0+80x29" }
      - { series: 'peercache_writes_total{job="shop", instance="a", cache="carts"}', values: "0+95x29" }
    promql_expr_test:
      - { expr: *firing, eval_time: 5m, exp_samples: [] }
      - expr: *firing
        eval_time: 10m
        exp_samples: [{ labels: '{alertname="PeercacheCallsFail", job="shop", cache="users"}', value: 1 }]

  - name: PeercachePeerUnreachable
    interval: 1m
    input_series:
      - { series: 'peercache_peer_connected{job="shop", instance="a", peer="n2"}', values: "1x9 0x9 1x9" }
      - { series: 'peercache_peer_connected{job="shop", instance="a", peer="n3"}', values: "1x29" }
    promql_expr_test:
      - { expr: *firing, eval_time: 10m, exp_samples: [] }
      - expr: *firing
        eval_time: 11m
        exp_samples: [{ labels: '{alertname="PeercachePeerUnreachable", job="shop", instance="a", peer="n2"}', value: 1 }]
      - { expr: *firing, eval_time: 20m, exp_samples: [] }

  - name: PeercachePeerSlow, for 2 slow reads in 100, and not for 1 in 200
    interval: 1m
    input_series:
      - { series: 'peercache_peer_read_duration_seconds_bucket{job="shop", instance="a", peer="n2", le="0.25"}', values: "0+980x29" }
      - { series: 'peercache_peer_read_duration_seconds_bucket{job="shop", instance="a", peer="n2", le="+Inf"}', values: "0+1000x29" }
      - { series: 'peercache_peer_read_duration_seconds_bucket{job="shop", instance="a", peer="n2", le="0.5"}', values: "0+1000x29" }
      - { series: 'peercache_peer_read_duration_seconds_bucket{job="shop", instance="a", peer="n3", le="0.25"}', values: "0+995x29" }
      - { series: 'peercache_peer_read_duration_seconds_bucket{job="shop", instance="a", peer="n3", le="0.5"}', values: "0+1000x29" }
      - { series: 'peercache_peer_read_duration_seconds_bucket{job="shop", instance="a", peer="n3", le="+Inf"}', values: "0+1000x29" }
    promql_expr_test:
      - { expr: *firing, eval_time: 10m, exp_samples: [] }
      - expr: *firing
        eval_time: 15m
        exp_samples: [{ labels: '{alertname="PeercachePeerSlow", job="shop", peer="n2"}', value: 1 }]

  - name: PeercacheLoadsFail, for 1 load in 5, and not for 1 in 20
    interval: 1m
    input_series:
      - { series: 'peercache_loads_total{job="shop", instance="a", cache="users"}', values: "0+100x29" }
      - { series: 'peercache_loads_total{job="shop", instance="a", cache="carts"}', values: "0+100x29" }
      - { series: 'peercache_loads_failed_total{job="shop", instance="a", cache="users"}', values: "0+20x29" }
      - { series: 'peercache_loads_failed_total{job="shop", instance="a", cache="carts"}', values: "0+5x29" }
    promql_expr_test:
      - { expr: *firing, eval_time: 5m, exp_samples: [] }
      - expr: *firing
        eval_time: 10m
        exp_samples: [{ labels: '{alertname="PeercacheLoadsFail", job="shop", cache="users"}', value: 1 }]

  - name: PeercacheWritesWait
    interval: 1m
    input_series:
      - { series: 'peercache_writes_waiting_bytes{job="shop", instance="a"}', values: "0x9 10001x9 0x9" }
      - { series: 'peercache_writes_waiting_bytes{job="shop", instance="b"}', values: "10000x29" }
      - { series: 'peercache_memory_limit_bytes{job="shop", instance="a"}', values: "100000x29" }
      - { series: 'peercache_memory_limit_bytes{job="shop", instance="b"}', values: "100000x29" }
    promql_expr_test:
      - { expr: *firing, eval_time: 10m, exp_samples: [] }
      - expr: *firing
        eval_time: 11m
        exp_samples: [{ labels: '{alertname="PeercacheWritesWait", job="shop", instance="a"}', value: 1 }]
      - { expr: *firing, eval_time: 20m, exp_samples: [] }

  - name: PeercacheTooManyCaches
    interval: 1m
    input_series:
      - { series: 'peercache_caches{job="shop", instance="a"}', values: "3000x9 3001x9" }
      - { series: 'peercache_caches{job="shop", instance="b"}', values: "3000x19" }
    promql_expr_test:
      - { expr: *firing, eval_time: 9m, exp_samples: [] }
      - expr: *firing
        eval_time: 10m
        exp_samples: [{ labels: '{alertname="PeercacheTooManyCaches", job="shop", instance="a"}', value: 1 }]

  - name: PeercacheMalformedMessages
    interval: 1m
    input_series:
      - { series: 'peercache_messages_malformed_total{job="shop", instance="a"}', values: "3x9 4x19" }
      - { series: 'peercache_messages_malformed_total{job="shop", instance="b"}', values: "3x29" }
    promql_expr_test:
      - { expr: *firing, eval_time: 9m, exp_samples: [] }
      - expr: *firing
        eval_time: 10m
        exp_samples: [{ labels: '{alertname="PeercacheMalformedMessages", job="shop", instance="a"}', value: 1 }]
      - { expr: *firing, eval_time: 25m, exp_samples: [] }

  - name: PeercacheRefusalsInDoubt
    interval: 1m
    input_series:
      - { series: 'peercache_writes_refused_in_doubt_total{job="shop", instance="a", cache="users"}', values: "3x9 4x19" }
      - { series: 'peercache_writes_refused_in_doubt_total{job="shop", instance="a", cache="carts"}', values: "3x29" }
    promql_expr_test:
      - { expr: *firing, eval_time: 9m, exp_samples: [] }
      - expr: *firing
        eval_time: 10m
        exp_samples: [{ labels: '{alertname="PeercacheRefusalsInDoubt", job="shop", cache="users"}', value: 1 }]
      - { expr: *firing, eval_time: 26m, exp_samples: [] }

  - name: PeercacheValuesNotStored
    interval: 1m
    input_series:
      - { series: 'peercache_not_stored_total{job="shop", instance="a", cache="users"}', values: "3x9 4x19" }
      - { series: 'peercache_not_stored_total{job="shop", instance="a", cache="carts"}', values: "3x29" }
    promql_expr_test:
      - { expr: *firing, eval_time: 9m, exp_samples: [] }
      - expr: *firing
        eval_time: 10m
        exp_samples: [{ labels: '{alertname="PeercacheValuesNotStored", job="shop", cache="users"}', value: 1 }]
      - { expr: *firing, eval_time: 26m, exp_samples: [] }

  - name: PeercacheValuesNotDecoded
    interval: 1m
    input_series:
      - { series: 'peercache_undecodable_total{job="shop", instance="a", cache="users"}', values: "3x9 4x19" }
      - { series: 'peercache_undecodable_total{job="shop", instance="a", cache="carts"}', values: "3x29" }
    promql_expr_test:
      - { expr: *firing, eval_time: 9m, exp_samples: [] }
      - expr: *firing
        eval_time: 10m
        exp_samples: [{ labels: '{alertname="PeercacheValuesNotDecoded", job="shop", cache="users"}', value: 1 }]
      - { expr: *firing, eval_time: 26m, exp_samples: [] }

  - name: PeercacheValuesMismatched
    interval: 1m
    input_series:
      - { series: 'peercache_mismatched_total{job="shop", instance="a", cache="users"}', values: "3x9 4x19" }
      - { series: 'peercache_mismatched_total{job="shop", instance="a", cache="carts"}', values: "3x29" }
    promql_expr_test:
      - { expr: *firing, eval_time: 9m, exp_samples: [] }
      - expr: *firing
        eval_time: 10m
        exp_samples: [{ labels: '{alertname="PeercacheValuesMismatched", job="shop", cache="users"}', value: 1 }]
      - { expr: *firing, eval_time: 26m, exp_samples: [] }

  - name: PeercacheCollectionGrows
    interval: 1m
    input_series:
      - { series: 'peercache_redis_collection_fill_ratio{job="shop", instance="a", cache="redis-0", type="hash"}', values: "_x10 0.26x14 stale" }
    promql_expr_test:
      - { expr: *firing, eval_time: 9m, exp_samples: [] }
      - expr: *firing
        eval_time: 11m
        exp_samples: [{ labels: '{alertname="PeercacheCollectionGrows", job="shop", cache="redis-0"}', value: 1 }]
      - { expr: *firing, eval_time: 26m, exp_samples: [] }

  - name: PeercacheClientDoesNotRead
    interval: 1m
    input_series:
      - { series: 'peercache_redis_connections_closed_total{job="shop", instance="a", reason="unread_messages"}', values: "0x9 1x19" }
    promql_expr_test:
      - { expr: *firing, eval_time: 9m, exp_samples: [] }
      - expr: *firing
        eval_time: 11m
        exp_samples: [{ labels: '{alertname="PeercacheClientDoesNotRead", job="shop", instance="a"}', value: 1 }]
      - { expr: *firing, eval_time: 27m, exp_samples: [] }

  - name: PeercachePatternUnmatched
    interval: 1m
    input_series:
      - { series: 'peercache_redis_pattern_unmatched{job="shop", instance="a", cache="logins"}', values: "1x19 0x9" }
    promql_expr_test:
      - { expr: *firing, eval_time: 9m, exp_samples: [] }
      - expr: *firing
        eval_time: 16m
        exp_samples: [{ labels: '{alertname="PeercachePatternUnmatched", job="shop", cache="logins"}', value: 1 }]
      - { expr: *firing, eval_time: 21m, exp_samples: [] }

  - name: PeercacheDeletedKeyRewritten
    interval: 1m
    input_series:
      - { series: 'peercache_redis_deleted_rewritten_total{job="shop", instance="a", cache="logins"}', values: "0x9 2x19" }
    promql_expr_test:
      - { expr: *firing, eval_time: 9m, exp_samples: [] }
      - expr: *firing
        eval_time: 11m
        exp_samples: [{ labels: '{alertname="PeercacheDeletedKeyRewritten", job="shop", cache="logins"}', value: 1 }]
      - { expr: *firing, eval_time: 27m, exp_samples: [] }

  - name: PeercacheTagsForgotten
    interval: 1m
    input_series:
      - { series: 'peercache_tags_forgotten_total{job="shop", instance="a", cache="users"}', values: "3x9 4x19" }
      - { series: 'peercache_tags_forgotten_total{job="shop", instance="a", cache="carts"}', values: "3x29" }
    promql_expr_test:
      - { expr: *firing, eval_time: 9m, exp_samples: [] }
      - expr: *firing
        eval_time: 10m
        exp_samples: [{ labels: '{alertname="PeercacheTagsForgotten", job="shop", cache="users"}', value: 1 }]
      - { expr: *firing, eval_time: 26m, exp_samples: [] }

  - name: PeercacheManyRefusalsInDoubt, for a third of the writes, and not for 1 in 100
    interval: 1m
    input_series:
      - { series: 'peercache_writes_total{job="shop", instance="a", cache="users"}', values: "0+600x29" }
      - { series: 'peercache_writes_total{job="shop", instance="a", cache="carts"}', values: "0+600x29" }
      - { series: 'peercache_writes_refused_in_doubt_total{job="shop", instance="a", cache="users"}', values: "0x9 211x19" }
      - { series: 'peercache_writes_refused_in_doubt_total{job="shop", instance="a", cache="carts"}', values: "0+6x29" }
    promql_expr_test:
      - expr: count by (alertname, job, cache) (ALERTS{alertstate="firing", severity="critical"})
        eval_time: 11m
        exp_samples: [{ labels: '{alertname="PeercacheManyRefusalsInDoubt", job="shop", cache="users"}', value: 1 }]

  - name: two of three nodes crash; one of three in another job, and a job without peercache, set off none
    interval: 1m
    input_series:
      - { series: 'up{job="shop", instance="a"}', values: "1x39" }
      - { series: 'up{job="shop", instance="b"}', values: "1x9 0x9 1x19" }
      - { series: 'up{job="shop", instance="c"}', values: "1x9 0x9 1x19" }
      - { series: 'peercache_ready{job="shop", instance="a"}', values: "1x39" }
      - { series: 'peercache_slots_owned{job="shop", instance="a"}', values: "1365x9 4096x9 1365x19" }
      - { series: 'peercache_slots_backed_up{job="shop", instance="a"}', values: "1365x9 0x9 1365x19" }
      - { series: 'peercache_slots_lost_total{job="shop", instance="a"}', values: "0x9 1365x29" }
      - { series: 'up{job="blog", instance="d"}', values: "1x39" }
      - { series: 'up{job="blog", instance="e"}', values: "1x39" }
      - { series: 'up{job="blog", instance="f"}', values: "0x39" }
      - { series: 'peercache_ready{job="blog", instance="d"}', values: "1x39" }
      - { series: 'up{job="mail", instance="g"}', values: "0x39" }
    promql_expr_test:
      - { expr: *firing, eval_time: 9m, exp_samples: [] }
      - expr: *firing
        eval_time: 11m
        exp_samples:
          - { labels: '{alertname="PeercacheNodesDown", job="shop"}', value: 1 }
          - { labels: '{alertname="PeercacheEntriesLost", job="shop"}', value: 1 }
          - { labels: '{alertname="PeercacheEntriesWithoutBackup", job="shop", instance="a"}', value: 1 }
      - { expr: *firing, eval_time: 26m, exp_samples: [] }

  - name: PeercacheEntriesLost, on a node that has lost them before its first scrape
    interval: 1m
    input_series:
      - { series: 'peercache_slots_lost_total{job="shop", instance="a"}', values: "_x10 1365x29" }
    promql_expr_test:
      - expr: *firing
        eval_time: 11m
        exp_samples: [{ labels: '{alertname="PeercacheEntriesLost", job="shop"}', value: 1 }]
      - { expr: *firing, eval_time: 26m, exp_samples: [] }

  - name: PeercacheNodesDown, when no node is left to report
    interval: 1m
    input_series:
      - { series: 'up{job="shop", instance="a"}', values: "1x9 0x29" }
      - { series: 'peercache_ready{job="shop", instance="a"}', values: "1x9 stale" }
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{ labels: '{alertname="PeercacheNodesDown", job="shop"}', value: 1 }]
