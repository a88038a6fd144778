# For promtool: two clusters have no leader, and the rules of one release raise the alert only for their own.
rule_files: [rules.yml]
tests:
  - input_series:
      - {series: 'redraft_raft_has_leader{job="redraft/shop/db-redraft", instance="a"}', values: 0x5}
      - {series: 'redraft_raft_has_leader{job="redraft/shop/other", instance="b"}', values: 0x5}
    promql_expr_test:
      - expr: count by (job, alertname) (ALERTS)
        eval_time: 3m
        exp_samples: [{labels: '{alertname="RedraftNoLeader", job="redraft/shop/db-redraft"}', value: 1}]
