groups:
  - name: typed-sagas
    rules:
      - alert: SagaReviewOpen
        expr: max by (reason) (saga_reviews_open{reason!="answer_wanted"}) > 0
        keep_firing_for: 2m
        labels: {severity: page}
      - alert: SagaReviewOpened
        expr: sum by (reason) (increase(saga_reviews_opened_total{reason!="answer_wanted"}[10m])) > 0
        labels: {severity: ticket}
      - alert: SagaRunQuarantined
        expr: sum by (reason) (increase(saga_quarantined_total[10m])) > 0
        labels: {severity: ticket}
      - alert: SagaDeadLetter
        expr: sum(increase(saga_messages_dead_total[10m])) > 0
        labels: {severity: page}
      - alert: SagaNotificationsFailing
        expr: sum(increase(saga_notifications_total{outcome="failed"}[10m])) > 0
        for: 15m
        keep_firing_for: 1h
        labels: {severity: page}
      - alert: SagaBlobStoreFailing
        expr: sum by (instance) (increase(saga_blob_store_failures_total[2m])) > 0
        for: 5m
        labels: {severity: page}
      - alert: SagaRunsWithoutWorker
        expr: max by (saga, version) (saga_runs_without_worker) > 0
        for: 5m
        labels: {severity: page}
      - alert: SagaRunsOverdue
        expr: max by (saga) (saga_runs_overdue) > 0
        for: 5m
        labels: {severity: page}
      - alert: SagaStoreFailing
        expr: sum by (instance) (increase(saga_store_errors_total[2m])) > 0
        for: 5m
        labels: {severity: page}
      - alert: SagaNoWorker
        expr: (sum(increase(saga_review_counts_total[10m])) or vector(0)) == 0
        for: 5m
        labels: {severity: page}
