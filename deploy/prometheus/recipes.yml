# Rules of the guide that replace the one of the same name in alerts.yml. Copy one there; do not load both files.
groups:
  - name: holdfast-recipes
    rules:
      # Also fires for groups that have not returned, except for the named throw-away groups.
      - alert: HoldfastGroupMissedRecords
        expr: >
          sum by (job) (holdfast_group_missed_unaccepted{consumergroup!~"console-consumer-.*|load-test"}) > 0
          or sum by (job) (holdfast_group_missed_unlisted) > 0
        labels: {severity: warning}
        annotations:
          summary: "A consumer group on {{ $labels.job }} has missed records: see holdfast doctor"
