# promtool test rules deploy/prometheus/recipes_test.yml
rule_files: [recipes.yml]
tests:
  - name: throw-away groups are left out, but no other group, and no gaps that the metrics do not list
    interval: 1m
    input_series:
      - {series: 'holdfast_group_missed_unaccepted{job="holdfast",instance="a",consumergroup="console-consumer-7",topic="orders"}', values: 9x5}
      - {series: 'holdfast_group_missed_unaccepted{job="holdfast",instance="a",consumergroup="load-test",topic="orders"}', values: 9x5}
      - {series: 'holdfast_group_missed_unaccepted{job="holdfast",instance="b",consumergroup="load-tests",topic="orders"}', values: _ 4 stale}
      - {series: 'holdfast_group_missed_unlisted{job="holdfast",instance="a"}', values: 0 0 0 2 0}
    alert_rule_test:
      - {eval_time: 0m, alertname: HoldfastGroupMissedRecords}
      - eval_time: 1m
        alertname: HoldfastGroupMissedRecords
        exp_alerts: &missed
          - exp_labels: {job: holdfast, severity: warning}
            exp_annotations: {summary: "A consumer group on holdfast has missed records: see holdfast doctor"}
      - {eval_time: 2m, alertname: HoldfastGroupMissedRecords}
      - {eval_time: 3m, alertname: HoldfastGroupMissedRecords, exp_alerts: *missed}
      - {eval_time: 4m, alertname: HoldfastGroupMissedRecords}
