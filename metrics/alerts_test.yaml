# promtool test rules alerts_test.yaml
#
# These are the rules that only Prometheus can judge. Package health tests the others with the metrics of whole incidents.
# "1x9 0x9" is ten times 1, then ten times 0.
rule_files: [alerts.yaml]
evaluation_interval: 30s
tests:
  - name: a restart of node b, which takes a minute, sets off none
    interval: 30s
    input_series:
      - { series: 'peercache_verdict{job="shop", instance="a", level="green"}', values: "1x29" }
      - { series: 'peercache_ready{job="shop", instance="a"}', values: "1x29" }
      - { series: 'peercache_ready{job="shop", instance="b"}', values: "1x9 0x1 1x17" }
      - { series: 'peercache_members{job="shop", instance="a", state="alive"}', values: "2x9 1x1 2x17" }
      - { series: 'peercache_members{job="shop", instance="b", state="alive"}', values: "2x9 1x1 2x17" }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS{alertstate="firing"}[14m])', eval_time: 14m, exp_samples: [] }

  - name: a condition of 30 s that stays, with a scrape every 2 minutes
    interval: 2m
    input_series:
      - { series: 'peercache_condition{job="shop", instance="a", condition="overloaded"}', values: "1x9 stale" }
      - { series: 'peercache_condition{job="shop", instance="a", condition="many_refusals_in_doubt"}', values: "1x9 stale" }
      - { series: 'peercache_condition{job="shop", instance="a", condition="calls_fail"}', values: "1x9 stale" }
      - { series: 'peercache_condition{job="shop", instance="a", condition="some_calls_fail"}', values: "1x9 stale" }
      - { series: 'peercache_condition{job="shop", instance="a", condition="loads_fail"}', values: "1x9 stale" }
      - { series: 'peercache_condition{job="shop", instance="a", condition="client_disconnected"}', values: "1x9 stale" }
      - { series: 'peercache_condition{job="burst", instance="a", condition="calls_fail"}', values: "1 stale" }
    promql_expr_test:
      - expr: 'count by (job) (count_over_time(ALERTS{alertstate="firing"}[1h]))'
        eval_time: 20m
        exp_samples: [{ labels: '{job="shop"}', value: 6 }]
      - { expr: ALERTS, eval_time: 21m, exp_samples: [] }

  - name: PeercacheMembersDisagree, when two nodes have lost each other
    interval: 1m
    input_series:
      - { series: 'peercache_verdict{job="shop", instance="a", level="green"}', values: "1x29" }
      - { series: 'peercache_ready{job="shop", instance="a"}', values: "1x29" }
      - { series: 'peercache_ready{job="shop", instance="b"}', values: "1x29" }
      - { series: 'peercache_members{job="shop", instance="a", state="alive"}', values: "2x9 1x9 2x9" }
      - { series: 'peercache_members{job="shop", instance="b", state="alive"}', values: "2x9 1x9 2x9" }
      - { series: 'peercache_members{job="shop", instance="a", state="dead"}', values: "0x29" }
      - { series: 'peercache_verdict{job="small", instance="a", level="green"}', values: "1x29" }
      - { series: 'peercache_ready{job="small", instance="c"}', values: "1x29" }
      - { series: 'peercache_members{job="small", instance="c", state="alive"}', values: "1x29" }
      - { series: 'peercache_ready{job="small", instance="worker"}', values: "1x29" }
      - { series: 'peercache_client{job="small", instance="worker"}', values: "1x29" }
      - { series: 'peercache_client{job="shop", instance="a"}', values: "0x29" }
      - { series: 'peercache_members{job="small", instance="worker", state="alive"}', values: "1x29" }
    promql_expr_test:
      - { expr: &firing 'count by (alertname, job) (ALERTS{alertstate="firing"})', eval_time: 11m, exp_samples: [] }
      - expr: *firing
        eval_time: 12m
        exp_samples: [{ labels: '{alertname="PeercacheMembersDisagree", job="shop"}', value: 1 }]
      - { expr: *firing, eval_time: 20m, exp_samples: [] }

  - name: PeercacheNodesDown, when no node is left to report
    interval: 1m
    input_series:
      - { series: 'up{job="shop", instance="a"}', values: "1x9 0x29" }
      - { series: 'peercache_ready{job="shop", instance="a"}', values: "1x9 stale" }
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{ labels: '{alertname="PeercacheNodesDown", job="shop"}', value: 1 }]

  - name: PeercacheNodesDown, when service discovery has dropped all pods, or lists only another program
    interval: 1m
    input_series:
      - { series: 'up{job="shop", instance="a"}', values: "1x9 stale" }
      - { series: 'peercache_ready{job="shop", instance="a"}', values: "1x9 stale" }
      - { series: 'up{job="pods", instance="other"}', values: "1x39" }
      - { series: 'peercache_ready{job="pods", instance="a"}', values: "1x9 stale" }
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="PeercacheNodesDown", job="shop"}', value: 1 }
          - { labels: '{alertname="PeercacheNodesDown", job="pods"}', value: 1 }

  - name: PeercacheMemberUnseen, when all nodes are too old for these rules
    interval: 1m
    input_series:
      - { series: 'peercache_ready{job="shop", instance="a"}', values: "1x29" }
    promql_expr_test:
      - expr: *firing
        eval_time: 16m
        exp_samples: [{ labels: '{alertname="PeercacheMemberUnseen", job="shop"}', value: 1 }]

  - name: PeercacheOutboxIncomplete names the partition
    interval: 1m
    input_series:
      - { series: 'peercache_outbox_warning{job="shop", instance="a", table="orders_2", problem="no_triggers"}', values: "1 1 1" }
      - { series: 'peercache_condition{job="shop", instance="a", condition="outbox_incomplete"}', values: "1 1 1" }
    promql_expr_test:
      - expr: *firing
        eval_time: 2m
        exp_samples: [{ labels: '{alertname="PeercacheOutboxIncomplete", job="shop"}', value: 1 }]
      - expr: count by (table) (ALERTS)
        eval_time: 2m
        exp_samples: [{ labels: '{table="orders_2"}', value: 1 }]

  - name: PeercacheOutboxBehind, for old records and for failing polls, but not for one late commit
    interval: 1m
    input_series:
      - { series: 'peercache_outbox_oldest_record_seconds{job="shop", instance="a"}', values: "0 600 0 60 120 0 0 0" }
      - { series: 'peercache_outbox_since_success_seconds{job="shop", instance="a"}', values: "1 1 1 1 1 1 60 120" }
    promql_expr_test:
      - { expr: *firing, eval_time: 1m, exp_samples: [] }
      - expr: *firing
        eval_time: 4m
        exp_samples: &behind [{ labels: '{alertname="PeercacheOutboxBehind", job="shop"}', value: 1 }]
      - { expr: *firing, eval_time: 5m, exp_samples: [] }
      - { expr: *firing, eval_time: 7m, exp_samples: *behind }

  - name: PeercacheJobFailing names the job, and ignores a failure that a retry mends
    interval: 1m
    input_series:
      - { series: 'peercache_job_failing{job="shop", instance="a", name="report"}', values: "1 0 1 1 1" }
      - { series: 'peercache_job_failing{job="shop", instance="a", name="cleanup"}', values: "0x4" }
      - { series: 'peercache_condition{job="shop", instance="a", condition="job_failing"}', values: "1 stale 1 1 1" }
    promql_expr_test:
      - { expr: *firing, eval_time: 2m, exp_samples: [] }
      - expr: count by (alertname, name) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples: [{ labels: '{alertname="PeercacheJobFailing", name="report"}', value: 1 }]
