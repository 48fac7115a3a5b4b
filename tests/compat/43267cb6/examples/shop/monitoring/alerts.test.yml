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

  - name: another application does not hide the loss of the last worker or relay
    interval: 1m
    input_series:
      - series: 'saga_review_counts_total{job="shop"}'
        values: 0+2x10 stale
      - series: 'saga_review_counts_total{job="billing"}'
        values: 0+2x180
      - series: 'saga_outbox_counts_total{job="shop"}'
        values: 0+2x10 stale
      - series: 'saga_outbox_counts_total{job="billing"}'
        values: 0+2x180
    alert_rule_test:
      - {eval_time: 12m, alertname: SagaNoWorker, exp_alerts: []}
      - {eval_time: 12m, alertname: SagaNoRelay, exp_alerts: []}
      - eval_time: 180m
        alertname: SagaNoWorker
        exp_alerts:
          - exp_labels: {job: shop, severity: page}
            exp_annotations: {summary: "No worker can read the store"}
      - eval_time: 180m
        alertname: SagaNoRelay
        exp_alerts:
          - exp_labels: {job: shop, severity: page}
            exp_annotations: {summary: "No relay can read the outbox"}

  - name: a worker is expected even if none was ever scraped, and a relay is not
    interval: 1m
    input_series:
      - series: 'saga_commits_total'
        values: 0x9
    alert_rule_test:
      - eval_time: 6m
        alertname: SagaNoWorker
        exp_alerts:
          - exp_labels: {severity: page}
            exp_annotations: {summary: "No worker can read the store"}
      - {eval_time: 6m, alertname: SagaNoRelay, exp_alerts: []}

  - name: a dead letter pages, also across a restart, until it is settled
    interval: 1m
    input_series:
      - series: 'saga_dead_letters{job="shop"}'
        values: 0 1x28 stale 1x30 0x9
      - series: 'saga_messages_dead_total{job="shop"}'
        values: 0 1x28 stale 0x40
    alert_rule_test:
      - eval_time: 30m
        alertname: SagaDeadLetter
        exp_alerts:
          - exp_labels: {job: shop, severity: page}
            exp_annotations: {summary: "An outbox message cannot be delivered"}
      - eval_time: 60m
        alertname: SagaDeadLetter
        exp_alerts:
          - exp_labels: {job: shop, severity: page}
            exp_annotations: {summary: "An outbox message cannot be delivered"}
      - {eval_time: 66m, alertname: SagaDeadLetter, exp_alerts: []}

  - name: overdue messages page, and a short delay does not
    interval: 1m
    input_series:
      - series: 'saga_messages_overdue{job="shop"}'
        values: 0 1x19 0x9
      - series: 'saga_messages_overdue{job="billing"}'
        values: 0x4 9x2 0x20
      - series: 'saga_messages_failed_total{job="billing"}'
        values: 0+1x30
    alert_rule_test:
      - eval_time: 7m
        alertname: SagaOutboxStalled
        exp_alerts:
          - exp_labels: {job: shop, severity: page}
            exp_annotations: {summary: "Outbox messages are not being delivered"}
      - {eval_time: 25m, alertname: SagaOutboxStalled, exp_alerts: []}

  - name: an outbox without gauges pages for lasting failures
    interval: 1m
    input_series:
      - series: 'saga_messages_failed_total{job="shop"}'
        values: 0+1x20
    alert_rule_test:
      - eval_time: 7m
        alertname: SagaOutboxStalled
        exp_alerts:
          - exp_labels: {job: shop, severity: page}
            exp_annotations: {summary: "Outbox messages are not being delivered"}

  - name: a provider that is down for ten minutes pages until it is back
    interval: 1m
    input_series:
      - series: 'saga_attempts_total{job="shop",step="charge",phase="forward",outcome="answered"}'
        values: 0+100x10 1000x9 1100+100x20
      - series: 'saga_attempts_total{job="shop",step="charge",phase="forward",outcome="transient"}'
        values: 0x10 100+100x9 1000x20
      - series: 'saga_attempts_total{job="billing",step="charge",phase="forward",outcome="answered"}'
        values: 0+9000x40
    alert_rule_test:
      - {eval_time: 12m, alertname: SagaAttemptsFailing, exp_alerts: []}
      - eval_time: 18m
        alertname: SagaAttemptsFailing
        exp_alerts:
          - exp_labels: {job: shop, step: charge, phase: forward, severity: page}
            exp_annotations: {summary: "Most attempts of charge fail (forward)"}
      - {eval_time: 30m, alertname: SagaAttemptsFailing, exp_alerts: []}

  - name: an undo that keeps failing after long backoffs pages
    interval: 1m
    input_series:
      - series: 'saga_attempts_total{job="shop",step="charge",phase="undo",outcome="unknown"}'
        values: 0x7 1x7 2x7 3x7 4x7
      - series: 'saga_attempts_total{job="shop",step="charge",phase="forward",outcome="answered"}'
        values: 0+100x40
    alert_rule_test:
      - eval_time: 35m
        alertname: SagaAttemptsFailing
        exp_alerts:
          - exp_labels: {job: shop, step: charge, phase: undo, severity: page}
            exp_annotations: {summary: "Most attempts of charge fail (undo)"}

  - name: declines, occasional failures and a short outage do not page
    interval: 1m
    input_series:
      - series: 'saga_attempts_total{job="shop",step="charge",phase="forward",outcome="refused"}'
        values: 0+90x20
      - series: 'saga_attempts_total{job="shop",step="charge",phase="forward",outcome="transient"}'
        values: 0+10x20
      - series: 'saga_attempts_total{job="billing",step="charge",phase="forward",outcome="transient"}'
        values: 0 400 800x20
      - series: 'saga_attempts_total{job="billing",step="charge",phase="forward",outcome="answered"}'
        values: 0 0 20x20
    alert_rule_test:
      - {eval_time: 7m, alertname: SagaAttemptsFailing, exp_alerts: []}
      - {eval_time: 15m, alertname: SagaAttemptsFailing, exp_alerts: []}

  - name: a breaker that stays open is reported once for all workers
    interval: 1m
    input_series:
      - series: 'saga_breaker_open{job="shop",instance="a",breaker="payments"}'
        values: 0 1x9
      - series: 'saga_breaker_open{job="shop",instance="b",breaker="payments"}'
        values: 0 1x9
      - series: 'saga_breaker_open{job="billing",instance="c",breaker="payments"}'
        values: 0x6 1x3
    alert_rule_test:
      - eval_time: 8m
        alertname: SagaBreakerOpen
        exp_alerts:
          - exp_labels: {job: shop, breaker: payments, severity: ticket}
            exp_annotations: {summary: "Calls wait at the circuit breaker payments"}

  - name: a change of server is reported until a recovery starts, and the recovery until it is finished
    interval: 1m
    input_series:
      - series: 'saga_server_changed{job="shop",instance="a"}'
        values: 0 1 1 0x12
      - series: 'saga_recovery_open{job="shop",instance="a"}'
        values: 0 0 0 1x5 0x6
    alert_rule_test:
      - eval_time: 2m
        alertname: SagaServerChanged
        exp_alerts:
          - exp_labels: {job: shop, severity: ticket}
            exp_annotations: {summary: "The store's server has changed: see saga recovery show"}
      - eval_time: 7m
        alertname: SagaRecoveryOpen
        exp_alerts:
          - exp_labels: {job: shop, severity: page}
            exp_annotations: {summary: "The store has lost commits: see saga recovery show"}
      - {eval_time: 7m, alertname: SagaServerChanged, exp_alerts: []}
      - {eval_time: 14m, alertname: SagaRecoveryOpen, exp_alerts: []}
