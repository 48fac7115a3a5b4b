# Run with `promtool test rules alerts.test.yml`. Each series has one value per minute.
rule_files: [alerts.yml]
evaluation_interval: 1m

tests:
  - name: an open review pages once, also across a restart, until it is resolved
    interval: 1m
    input_series:
      - series: 'saga_reviews_open{instance="a",reason="undo_refused"}'
        values: 0 1 1 stale 1 0x9
      - series: 'saga_reviews_open{instance="b",reason="undo_refused"}'
        values: 0 1 stale
    alert_rule_test:
      - {eval_time: 0m, alertname: SagaReviewOpen, exp_alerts: []}
      - eval_time: 1m
        alertname: SagaReviewOpen
        exp_alerts:
          - exp_labels: {reason: undo_refused, severity: page}
            exp_annotations: {summary: "A run needs a decision (undo_refused)"}
      - eval_time: 3m
        alertname: SagaReviewOpen
        exp_alerts:
          - exp_labels: {reason: undo_refused, severity: page}
            exp_annotations: {summary: "A run needs a decision (undo_refused)"}
      - {eval_time: 9m, alertname: SagaReviewOpen, exp_alerts: []}

  - name: a request for an answer raises no alert
    interval: 1m
    input_series:
      - series: 'saga_reviews_open{reason="answer_wanted"}'
        values: 0 1x9
      - series: 'saga_reviews_opened_total{reason="answer_wanted"}'
        values: 0 1x9
    alert_rule_test:
      - {eval_time: 5m, alertname: SagaReviewOpen, exp_alerts: []}
      - {eval_time: 5m, alertname: SagaReviewOpened, exp_alerts: []}

  - name: a single event alerts for ten minutes
    interval: 1m
    input_series:
      - series: 'saga_reviews_opened_total{reason="undo_refused"}'
        values: 0 0 1x20
      - series: 'saga_quarantined_total{reason="crash_loop"}'
        values: 0 0 1x20
      - series: 'saga_messages_dead_total'
        values: 0 0 1x20
    alert_rule_test:
      - {eval_time: 1m, alertname: SagaDeadLetter, exp_alerts: []}
      - eval_time: 2m
        alertname: SagaReviewOpened
        exp_alerts:
          - exp_labels: {reason: undo_refused, severity: ticket}
            exp_annotations: {summary: "A review was opened (undo_refused)"}
      - eval_time: 2m
        alertname: SagaRunQuarantined
        exp_alerts:
          - exp_labels: {reason: crash_loop, severity: ticket}
            exp_annotations: {summary: "A run was quarantined (crash_loop)"}
      - eval_time: 2m
        alertname: SagaDeadLetter
        exp_alerts:
          - exp_labels: {severity: page}
            exp_annotations: {summary: "An outbox message cannot be delivered"}
      - {eval_time: 15m, alertname: SagaReviewOpened, exp_alerts: []}
      - {eval_time: 15m, alertname: SagaRunQuarantined, exp_alerts: []}
      - {eval_time: 15m, alertname: SagaDeadLetter, exp_alerts: []}

  - name: lasting failures page, and a single failure does not
    interval: 1m
    input_series:
      - series: 'saga_store_errors_total{instance="a",operation="commit"}'
        values: 0+4x20
      - series: 'saga_store_errors_total{instance="b",operation="commit"}'
        values: 0 1x20
      - series: 'saga_blob_store_failures_total{instance="a"}'
        values: 0+4x20
      - series: 'saga_blob_store_failures_total{instance="b"}'
        values: 0 1x20
      - series: 'saga_notifications_total{outcome="failed"}'
        values: 0+1x20
    alert_rule_test:
      - {eval_time: 2m, alertname: SagaStoreFailing, exp_alerts: []}
      - eval_time: 7m
        alertname: SagaStoreFailing
        exp_alerts:
          - exp_labels: {instance: a, severity: page}
            exp_annotations: {summary: "a cannot use the store"}
      - eval_time: 7m
        alertname: SagaBlobStoreFailing
        exp_alerts:
          - exp_labels: {instance: a, severity: page}
            exp_annotations: {summary: "a cannot use the blob store"}
      - {eval_time: 14m, alertname: SagaNotificationsFailing, exp_alerts: []}
      - eval_time: 17m
        alertname: SagaNotificationsFailing
        exp_alerts:
          - exp_labels: {severity: page}
            exp_annotations: {summary: "Owners are not being notified of reviews"}

  - name: runs that no worker takes page after five minutes
    interval: 1m
    input_series:
      - series: 'saga_runs_without_worker{saga="order",version="1"}'
        values: 0 3x9
      - series: 'saga_runs_overdue{saga="order"}'
        values: 0 3x9
    alert_rule_test:
      - {eval_time: 4m, alertname: SagaRunsWithoutWorker, exp_alerts: []}
      - {eval_time: 4m, alertname: SagaRunsOverdue, exp_alerts: []}
      - eval_time: 7m
        alertname: SagaRunsWithoutWorker
        exp_alerts:
          - exp_labels: {saga: order, version: "1", severity: page}
            exp_annotations: {summary: "No worker has version 1 of order"}
      - eval_time: 7m
        alertname: SagaRunsOverdue
        exp_alerts:
          - exp_labels: {saga: order, severity: page}
            exp_annotations: {summary: "Runs of order are waiting for a worker"}

  - name: the loss of the last worker pages
    interval: 1m
    input_series:
      - series: 'saga_review_counts_total'
        values: 0+2x10 stale
    alert_rule_test:
      - {eval_time: 12m, alertname: SagaNoWorker, exp_alerts: []}
      - eval_time: 27m
        alertname: SagaNoWorker
        exp_alerts:
          - exp_labels: {severity: page}
            exp_annotations: {summary: "No worker can read the store"}
