groups:
  - name: typed-sagas
    rules:
      # The main alert. It fires until every review in the store is decided, including those from `saga reconcile`.
      # `keep_firing_for` keeps it firing while a worker restarts.
      - alert: SagaReviewOpen
        expr: max by (job, reason) (saga_reviews_open{reason!="answer_wanted"}) > 0
        keep_firing_for: 2m
        labels: {severity: page}
        annotations: {summary: "A run needs a decision ({{ $labels.reason }})"}
      - alert: SagaReviewOpened
        expr: sum by (job, reason) (increase(saga_reviews_opened_total{reason!="answer_wanted"}[10m])) > 0
        labels: {severity: ticket}
        annotations: {summary: "A review was opened ({{ $labels.reason }})"}
      - alert: SagaRunQuarantined
        expr: sum by (job, reason) (increase(saga_quarantined_total[10m])) > 0
        labels: {severity: ticket}
        annotations: {summary: "A run was quarantined ({{ $labels.reason }})"}
      # This alert and the next fire until an operator acts: see "After a restore" in the book.
      - alert: SagaRecoveryOpen
        expr: max by (job) (saga_recovery_open) > 0
        keep_firing_for: 2m
        labels: {severity: page}
        annotations: {summary: "The store has lost commits: see saga recovery show"}
      - alert: SagaServerChanged
        expr: max by (job) (saga_server_changed) > 0
        keep_firing_for: 2m
        labels: {severity: ticket}
        annotations: {summary: "The store's server has changed: see saga recovery show"}
      - alert: SagaBreakerOpen
        expr: max by (job, breaker) (saga_breaker_open) > 0
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "Calls wait at the circuit breaker {{ $labels.breaker }}"}
      # Over half the attempts of a step, check or undo have failed for five minutes. With few attempts, three failures
      # and no answer in half an hour suffice. A refusal, such as a declined card, counts as an answer.
      - alert: SagaAttemptsFailing
        expr: |
          sum by (job, step, phase) (increase(saga_attempts_total{outcome=~"transient|unknown"}[3m]))
            > sum by (job, step, phase) (increase(saga_attempts_total[3m])) / 2
          or sum by (job, step, phase) (increase(saga_attempts_total{outcome=~"transient|unknown"}[30m])) >= 3
            unless sum by (job, step, phase) (increase(saga_attempts_total{outcome=~"answered|refused"}[30m])) > 0
        for: 5m
        keep_firing_for: 5m
        labels: {severity: page}
        annotations: {summary: "Most attempts of {{ $labels.step }} fail ({{ $labels.phase }})"}
      # Fires until every dead letter is retried or skipped. For a custom outbox without `Outbox::count_stuck`, this
      # rule and the next fall back to the relay's counters.
      - alert: SagaDeadLetter
        expr: (max by (job) (saga_dead_letters) or sum by (job) (increase(saga_messages_dead_total[10m]))) > 0
        keep_firing_for: 2m
        labels: {severity: page}
        annotations: {summary: "An outbox message cannot be delivered"}
      # Messages have waited for minutes: their target fails, the relay is too slow, or a dead letter blocks the
      # messages that share its outbox key.
      - alert: SagaOutboxStalled
        expr: (max by (job) (saga_messages_overdue) or sum by (job) (increase(saga_messages_failed_total[3m]))) > 0
        for: 5m
        keep_firing_for: 2m
        labels: {severity: page}
        annotations: {summary: "Outbox messages are not being delivered"}
      # Without a relay, the two rules above have no data. This rule knows a job for a day after its last scrape.
      - alert: SagaNoRelay
        expr: |
          group by (job) (present_over_time(saga_outbox_counts_total[1d]))
            unless sum by (job) (increase(saga_outbox_counts_total[5m])) > 0
        for: 5m
        labels: {severity: page}
        annotations: {summary: "No relay can read the outbox"}
      - alert: SagaNotificationsFailing
        expr: sum by (job) (increase(saga_notifications_total{outcome="failed"}[10m])) > 0
        for: 15m
        keep_firing_for: 1h
        labels: {severity: page}
        annotations: {summary: "Owners are not being notified of reviews"}
      - alert: SagaBlobStoreFailing
        expr: sum by (job, instance) (increase(saga_blob_store_failures_total[2m])) > 0
        for: 5m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} cannot use the blob store"}
      # A deploy has dropped a version too early. This fires even if the runs of that version are not due yet.
      - alert: SagaRunsWithoutWorker
        expr: max by (job, saga, version) (saga_runs_without_worker) > 0
        for: 5m
        labels: {severity: page}
        annotations: {summary: "No worker has version {{ $labels.version }} of {{ $labels.saga }}"}
      # Ignores paused sagas, but counts runs that wait for their tenant's limit.
      - alert: SagaRunsOverdue
        expr: max by (job, saga) (saga_runs_overdue) > 0
        for: 5m
        labels: {severity: page}
        annotations: {summary: "Runs of {{ $labels.saga }} are waiting for a worker"}
      - alert: SagaStoreFailing
        expr: sum by (job, instance) (increase(saga_store_errors_total[2m])) > 0
        for: 5m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} cannot use the store"}
      # Without a worker, `SagaReviewOpen` has no data. This rule knows a job for a day after its last scrape.
      - alert: SagaNoWorker
        expr: |
          group by (job) (present_over_time(saga_review_counts_total[1d]))
            unless sum by (job) (increase(saga_review_counts_total[10m])) > 0
          or absent_over_time(saga_review_counts_total[1d])
        for: 5m
        labels: {severity: page}
        annotations: {summary: "No worker can read the store"}
