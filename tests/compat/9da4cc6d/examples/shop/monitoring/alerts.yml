groups:
  - name: typed-sagas
    rules:
      - alert: SagaReviewOpen
        expr: max by (reason) (saga_reviews_open{reason!="answer_wanted"}) > 0
        keep_firing_for: 2m
        labels: {severity: page}
        annotations: {summary: "A run needs a decision ({{ $labels.reason }})"}
      - alert: SagaReviewOpened
        expr: sum by (reason) (increase(saga_reviews_opened_total{reason!="answer_wanted"}[10m])) > 0
        labels: {severity: ticket}
        annotations: {summary: "A review was opened ({{ $labels.reason }})"}
      - alert: SagaRunQuarantined
        expr: sum by (reason) (increase(saga_quarantined_total[10m])) > 0
        labels: {severity: ticket}
        annotations: {summary: "A run was quarantined ({{ $labels.reason }})"}
      - alert: SagaDeadLetter
        expr: sum(increase(saga_messages_dead_total[10m])) > 0
        labels: {severity: page}
        annotations: {summary: "An outbox message cannot be delivered"}
      - alert: SagaNotificationsFailing
        expr: sum(increase(saga_notifications_total{outcome="failed"}[10m])) > 0
        for: 15m
        keep_firing_for: 1h
        labels: {severity: page}
        annotations: {summary: "Owners are not being notified of reviews"}
      - alert: SagaBlobStoreFailing
        expr: sum by (instance) (increase(saga_blob_store_failures_total[2m])) > 0
        for: 5m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} cannot use the blob store"}
      - alert: SagaRunsWithoutWorker
        expr: max by (saga, version) (saga_runs_without_worker) > 0
        for: 5m
        labels: {severity: page}
        annotations: {summary: "No worker has version {{ $labels.version }} of {{ $labels.saga }}"}
      - alert: SagaRunsOverdue
        expr: max by (saga) (saga_runs_overdue) > 0
        for: 5m
        labels: {severity: page}
        annotations: {summary: "Runs of {{ $labels.saga }} are waiting for a worker"}
      - alert: SagaStoreFailing
        expr: sum by (instance) (increase(saga_store_errors_total[2m])) > 0
        for: 5m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} cannot use the store"}
      - alert: SagaNoWorker
        expr: (sum(increase(saga_review_counts_total[10m])) or vector(0)) == 0
        for: 5m
        labels: {severity: page}
        annotations: {summary: "No worker can read the store"}
