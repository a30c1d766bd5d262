rule_files: [alerts.yml]
evaluation_interval: 5m

tests:
  - name: only the series of prod vanishes
    interval: 5m
    input_series:
      - { series: 'ballast_last_success_timestamp_seconds{cluster="staging"}', values: 0+300x60 }
      - { series: 'ballast_last_success_timestamp_seconds{cluster="prod"}', values: 0 stale }
    alert_rule_test:
      - { alertname: KafkaDriftCheckIsLate, eval_time: 3h, exp_alerts: [] }
      - alertname: KafkaDriftCheckIsLate
        eval_time: 4h
        exp_alerts:
          - exp_labels: { cluster: prod, severity: warning }
            exp_annotations:
              summary: No complete drift report of prod for 3 hours. Reviews fail once its snapshot is a day old.
      - { alertname: KafkaDriftCheckHasNoSuccess, eval_time: 4h, exp_alerts: [] }

  - name: the job of prod no longer runs
    interval: 5m
    input_series:
      - { series: 'ballast_last_success_timestamp_seconds{cluster="staging"}', values: 0+300x60 }
      - { series: 'ballast_last_success_timestamp_seconds{cluster="prod"}', values: 0+0x60 }
    alert_rule_test:
      - { alertname: KafkaDriftCheckIsLate, eval_time: 3h, exp_alerts: [] }
      - alertname: KafkaDriftCheckIsLate
        eval_time: 4h
        exp_alerts:
          - exp_labels: { cluster: prod, severity: warning }
            exp_annotations:
              summary: No complete drift report of prod for 3 hours. Reviews fail once its snapshot is a day old.
      - { alertname: KafkaDriftCheckHasNoSuccess, eval_time: 4h, exp_alerts: [] }

  - name: the job of prod has never reached its cluster
    interval: 5m
    input_series:
      - { series: 'ballast_last_success_timestamp_seconds{cluster="staging"}', values: 0+300x60 }
      - { series: 'push_time_seconds{job="ballast",cluster="staging"}', values: 0+300x60 }
      - { series: 'push_time_seconds{job="ballast",cluster="prod"}', values: 0+300x60 }
    alert_rule_test:
      - alertname: KafkaDriftCheckHasNoSuccess
        eval_time: 4h
        exp_alerts:
          - exp_labels: { cluster: prod, severity: warning }
            exp_annotations:
              summary: No complete drift report of prod is known. See the drift job.

  - name: no metrics arrive
    interval: 5m
    input_series: []
    alert_rule_test:
      - alertname: KafkaDriftCheckHasNoSuccess
        eval_time: 4h
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: No complete drift report of any cluster is known. See the drift job.

  - name: prod has every problem, and staging only harmless ones
    interval: 5m
    input_series:
      - { series: 'ballast_drift_changes{cluster="prod",team="orders",topic="orders.events",kind="config"}', values: 1+0x60 }
      - { series: 'ballast_drift_errored{cluster="prod"}', values: 1+0x60 }
      - { series: 'ballast_drift_errored{cluster="staging"}', values: 0+0x60 }
      - { series: 'ballast_pending_oldest_seconds{cluster="prod"}', values: 86400+300x60 }
      - { series: 'ballast_pending_oldest_seconds{cluster="staging"}', values: 0+300x60 }
      - { series: 'ballast_unread{cluster="prod",cause="timeout",broker="2"}', values: 1+0x60 }
      - { series: 'ballast_unread{cluster="staging",cause="unauthorized"}', values: 1+0x60 }
      - { series: 'ballast_partitions_offline{cluster="prod"}', values: 0+0x60 }
      - { series: 'ballast_partitions_under_min_isr{cluster="prod"}', values: 6+0x60 }
    alert_rule_test:
      - { alertname: KafkaDrift, eval_time: 1h, exp_alerts: [] }
      - alertname: KafkaDrift
        eval_time: 2h
        exp_alerts:
          - exp_labels: { cluster: prod, severity: warning, team: orders, topic: orders.events }
            exp_annotations:
              summary: prod orders.events differs from its declaration. Declare the change, or revert it.
      - alertname: KafkaConfigurationHasErrors
        eval_time: 2h
        exp_alerts:
          - exp_labels: { cluster: prod, severity: warning }
            exp_annotations:
              summary: The configuration of prod has errors. See the drift job.
      - alertname: KafkaChangeIsPending
        eval_time: 2h
        exp_alerts:
          - exp_labels: { cluster: prod, severity: warning }
            exp_annotations:
              summary: A merged change of prod has been pending for over a day. The drift job says why.
      - alertname: KafkaCannotBeRead
        eval_time: 2h
        exp_alerts:
          - exp_labels: { cluster: prod, severity: warning, cause: timeout, broker: "2" }
            exp_annotations:
              summary: The drift job cannot read all of prod (timeout). See its output.
      - alertname: KafkaPartitionsCannotBeWritten
        eval_time: 5m
        exp_alerts:
          - exp_labels: { cluster: prod, severity: critical }
            exp_annotations:
              summary: prod had partitions offline or under min ISR at the last check. Run ballast status.

  - name: each exit code 2 fires one alert
    interval: 5m
    input_series:
      - { series: 'ballast_drift{cluster="quiet"}', values: 0+0x60 }
      - { series: 'ballast_drift{cluster="leftover"}', values: 1+0x60 }
      - { series: 'ballast_drift{cluster="included"}', values: 0+0x60 }
      - { series: 'ballast_drift_included{cluster="included"}', values: 1+0x60 }
      - { series: 'ballast_drift{cluster="edited"}', values: 1+0x60 }
      - { series: 'ballast_drift_changes{cluster="edited",kind="config"}', values: 1+0x60 }
      - { series: 'ballast_drift_errored{cluster="broken"}', values: 1+0x60 }
    alert_rule_test:
      - alertname: KafkaDriftNeedsAction
        eval_time: 2h
        exp_alerts:
          - exp_labels: { cluster: leftover, severity: warning }
            exp_annotations:
              summary: The drift job of leftover fails. Its output says what to do.
          - exp_labels: { cluster: included, severity: warning }
            exp_annotations:
              summary: The drift job of included fails. Its output says what to do.
      - alertname: KafkaDrift
        eval_time: 2h
        exp_alerts:
          - exp_labels: { cluster: edited, severity: warning }
            exp_annotations:
              summary: "edited  differs from its declaration. Declare the change, or revert it."
      - alertname: KafkaConfigurationHasErrors
        eval_time: 2h
        exp_alerts:
          - exp_labels: { cluster: broken, severity: warning }
            exp_annotations:
              summary: The configuration of broken has errors. See the drift job.

  - name: replicas or preferred leaders are missing for a day
    interval: 5m
    input_series:
      - { series: 'ballast_partitions_under_replicated{cluster="restarted"}', values: 3+0x12 0+0x300 }
      - { series: 'ballast_partitions_under_replicated{cluster="short"}', values: 3+0x312 }
      - { series: 'ballast_partitions_under_replicated{cluster="misled"}', values: 0+0x312 }
      - { series: 'ballast_partitions_not_preferred_led{cluster="misled"}', values: 3+0x312 }
    alert_rule_test:
      - { alertname: KafkaDoesNotRecover, eval_time: 23h, exp_alerts: [] }
      - alertname: KafkaDoesNotRecover
        eval_time: 25h
        exp_alerts:
          - exp_labels: { cluster: short, severity: warning }
            exp_annotations:
              summary: short has lacked replicas or preferred leaders for a day. Run ballast status.
          - exp_labels: { cluster: misled, severity: warning }
            exp_annotations:
              summary: misled has lacked replicas or preferred leaders for a day. Run ballast status.

  - name: somebody has changed prod by hand, and staging has only listed values
    interval: 5m
    input_series:
      - { series: 'ballast_admins_undeclared{cluster="prod"}', values: 1+0x60 }
      - { series: 'ballast_admins_undeclared{cluster="staging"}', values: 0+0x60 }
      - { series: 'ballast_internal_topic_expires{cluster="prod",topic="__consumer_offsets"}', values: 1+0x60 }
      - { series: 'ballast_values_undeclared{cluster="staging"}', values: 3+0x60 }
    alert_rule_test:
      - alertname: KafkaHasUndeclaredAdministrator
        eval_time: 3h
        exp_alerts:
          - exp_labels: { cluster: prod, severity: warning }
            exp_annotations:
              summary: prod has an undeclared administrator. The drift job says how to declare or retire it.
      - alertname: KafkaInternalTopicExpires
        eval_time: 10m
        exp_alerts:
          - exp_labels: { cluster: prod, topic: __consumer_offsets, severity: critical }
            exp_annotations:
              summary: Retention deletes records of __consumer_offsets in prod. Set cleanup.policy=compact again.
