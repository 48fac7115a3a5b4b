//! Concurrent writes to the store, poison items, and head-of-line blocking.

use crate::harness::{entry_kinds, on_all_stores, on_sqlite, row, start_all, until, until_ended, until_review};
use crate::registry::{Fault, elsewhere, here};
use crate::steps::*;
use saga_core::RunId;
use saga_core::journal::Reason;
use saga_core::store::{Page, Refused, Store, Write};
use saga_faults::intercept::{CommitFuture, Interceptor};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

pub(crate) const FAULTS: &[Fault] = &[
    Fault {
        number: 45,
        source: "jentic/jentic-one PR #529; RunLLM/aqueduct PR #369; cschleiden/go-workflows#258",
        symptom: "`Database is locked` is returned at once although a timeout is set, and the engine panics.",
        behaviour: "A write transaction takes the write lock at its start, and waits if the lock is held. A busy store \
                    changes no outcome and stops no worker.",
        tests: &[
            here![database_lock_contention_affects_no_run],
            elsewhere!["saga-sqlite/tests/processes.rs": competing_processes_claim_each_run_once],
            elsewhere!["saga-postgres/tests/failures.rs": concurrent_writes_to_the_same_runs_do_not_deadlock],
        ],
        needs: None,
    },
    Fault {
        number: 46,
        source: "Altinn/dialogporten#1763; wework/grabbit#52",
        symptom: "Under load the claim query has serialization failures, which use up the attempts of a step.",
        behaviour: "The store retries such conflicts internally, and they do not count as attempts.",
        tests: &[elsewhere![
            "saga-postgres/tests/conformance.rs": conforms_when_the_default_isolation_is_serializable,
            "saga-postgres/tests/failures.rs": concurrent_writes_to_the_same_runs_do_not_deadlock
        ]],
        needs: None,
    },
    Fault {
        number: 49,
        source: "zeroclaw-labs/zeroclaw PR #3405; pingdotgg/t3code PR #11585",
        symptom: "One row with a malformed timestamp fails the query for due jobs, and nothing is executed at all.",
        behaviour: "Rows are decoded one by one. An unreadable row is quarantined with its cause, and the other runs \
                    continue.",
        tests: &[
            here![unreadable_rows_are_quarantined_and_other_runs_complete],
            elsewhere!["saga-sqlite/tests/unreadable_rows.rs": unreadable_rows_do_not_block_claims],
        ],
        needs: None,
    },
    Fault {
        number: 50,
        source: "firecrawl/firecrawl#4113",
        symptom: "A result that cannot be stored crashes the worker. The item is still queued, so the service crashes \
                  again.",
        behaviour: "If the store rejects a write, that run is quarantined with the store's error message. The step is \
                    not repeated while the run is quarantined.",
        tests: &[here![rejected_write_quarantines_one_run_and_repeats_no_effect]],
        needs: None,
    },
    Fault {
        number: 89,
        source: "que-rb/que#297",
        symptom: "A long transaction prevents vacuuming, and each claim scans every row that was ever claimed.",
        behaviour: "A claim reads only the runs that became due since shortly before the previous one, so a long \
                    transaction does not make it scan more rows. This is tested on PostgreSQL.",
        tests: &[elsewhere![
            "saga-postgres/tests/statement_costs.rs": old_snapshot_does_not_slow_down_claims
        ]],
        needs: None,
    },
    Fault {
        number: 90,
        source: "dbos-inc/dbos-transact-ts#1267",
        symptom: "Each client that waits for a workflow polls the database separately, and together they exhaust the \
                  pool.",
        behaviour: "One waiting client polls on behalf of all of them.",
        tests: &[elsewhere!["saga-postgres/tests/statement_costs.rs": waiting_clients_share_one_poll]],
        needs: None,
    },
    Fault {
        number: 91,
        source: "nats-io/nats.go#1809; nats-io/nats.rs#1433",
        symptom: "A subject that contains a space or a line break is accepted. The server then closes the connection, \
                  or routes the message elsewhere.",
        behaviour: "A step cannot write a message that its target would always reject. The error says what was \
                    expected.",
        tests: &[elsewhere![
            "saga-nats/tests/delivery.rs": an_undeliverable_message_is_rejected_when_it_is_written,
            "tests/databases/dead_letters.rs": publishing_fails_if_the_target_can_never_accept_the_message
        ]],
        needs: None,
    },
    Fault {
        number: 92,
        source: "elixir-broadway/broadway_rabbitmq PR #73; getAlby/lndhub.go#376",
        symptom: "A message that can never be processed is redelivered forever, and blocks the messages after it.",
        behaviour: "A permanently rejected message becomes a dead letter, which an operator retries or skips. By \
                    default, later messages with the same key wait until then.",
        tests: &[elsewhere![
            "tests/databases/dead_letters.rs": a_dead_letter_blocks_its_key_until_an_operator_retries_it,
            "tests/databases/dead_letters.rs": relay_settings_control_the_attempt_limit_and_key_blocking,
            "saga-nats/tests/delivery.rs": a_dead_letter_blocks_its_key_until_it_is_retried,
            "tests/databases/outbox.rs": outbox_passes_the_conformance_suite
        ]],
        needs: None,
    },
    Fault {
        number: 93,
        source: "MarcosRabadan/Agendia#322",
        symptom: "After a half-hour outage, all messages from that period are dead letters and cannot be resent.",
        behaviour: "Transient errors are retried for as long as necessary, and a dead letter can be retried.",
        tests: &[elsewhere![
            "tests/databases/dead_letters.rs": relay_settings_control_the_attempt_limit_and_key_blocking,
            "saga-cli/tests/outbox.rs": a_dead_letter_is_listed_retried_skipped_and_audited
        ]],
        needs: None,
    },
];

/// jentic/jentic-one PR #529. Three workers have their own connections, and another thread keeps locking the file.
#[test]
pub(crate) fn database_lock_contention_affects_no_run() {
    on_sqlite(3, |store, remote, file| async move {
        // The file is almost always locked, and lease renewals queue like any other write.
        let store = store.long_leases();
        let _workers = store.workers(&remote, common_sagas).await;
        let client = store.client();
        let done = Arc::new(AtomicBool::new(false));
        let locker = std::thread::spawn({
            let done = done.clone();
            move || {
                let connection = rusqlite::Connection::open(file).unwrap();
                connection.busy_timeout(Duration::from_secs(30)).unwrap();
                for millis in [400_u64, 50, 900, 20, 150].into_iter().cycle() {
                    if done.load(Ordering::SeqCst) {
                        return;
                    }
                    connection.execute_batch("BEGIN IMMEDIATE").unwrap();
                    std::thread::sleep(Duration::from_millis(millis));
                    connection.execute_batch("ROLLBACK").unwrap();
                    std::thread::sleep(Duration::from_millis(30));
                }
            }
        });
        let runs = start_all(&client, 60, |_| four_steps(item())).await;
        for run in runs {
            assert_eq!(until_ended(&client, run).await, "completed");
            let kinds = entry_kinds(&client, run).await;
            assert!(!kinds.iter().any(|kind| kind.starts_with("attempt")), "no attempt failed: {kinds:?}");
        }
        done.store(true, Ordering::SeqCst);
        for step in ["book", "pay", "ship", "close"] {
            assert_eq!((remote.count(step), remote.made(step)), (60, 60));
        }
        locker.join().unwrap();
    });
}

/// zeroclaw-labs/zeroclaw PR #3405. The test corrupts rows directly, so it needs a SQLite file. The reported
/// corruption, a timestamp written as text, is impossible here because the tables are `STRICT`.
#[test]
pub(crate) fn unreadable_rows_are_quarantined_and_other_runs_complete() {
    on_sqlite(1, |mut store, remote, file| async move {
        store.settings.missing_after = Duration::from_millis(300);
        let client = store.client();
        let bad = start_all(&client, 3, |_| four_steps(item())).await;
        let sql = rusqlite::Connection::open(file).unwrap();
        for (change, run) in [
            ("UPDATE saga_journal SET body = x'7b22' WHERE run = ?1", bad[0]),
            ("UPDATE saga_runs SET state = 'runing' WHERE run = ?1", bad[1]),
            ("UPDATE saga_runs SET saga = 'unknown' WHERE run = ?1", bad[2]),
        ] {
            assert_eq!(sql.execute(change, [run.to_string()]).unwrap(), 1, "{change}");
        }
        let text = "UPDATE saga_runs SET due = '2026-03-12 03:11:13' WHERE run = ?1";
        assert!(sql.execute(text, [bad[0].to_string()]).is_err());
        let good = start_all(&client, 30, |_| four_steps(item())).await;
        let _worker = store.worker(&remote, common_sagas).await;
        for run in good {
            assert_eq!(until_ended(&client, run).await, "completed");
        }
        let quarantined = until("three quarantined runs", async || {
            let quarantined = client.store().quarantined(Page::first(9)).await.unwrap();
            (quarantined.len() == 3).then_some(quarantined)
        })
        .await;
        for (run, reason, cause) in [
            (bad[0], Reason::JournalBroken, "cannot be read"),
            (bad[1], Reason::JournalBroken, "state"),
            (bad[2], Reason::DefinitionMissing, "unknown"),
        ] {
            let found = quarantined.iter().find(|row| row.run == run.to_string()).unwrap();
            assert!(found.reason == reason && found.cause.contains(cause), "{found:?}");
        }
        assert_eq!(client.store().health().await.unwrap().quarantined, 3);
        assert_eq!(remote.count("book"), 30);
    });
}

/// Rejects every write that records a step's outcome for one run.
#[derive(Default)]
struct RejectOutcomes(Mutex<Option<RunId>>);

impl Interceptor for RejectOutcomes {
    fn commit<'a>(&'a self, store: &'a dyn Store, writes: Vec<Write>) -> CommitFuture<'a> {
        let refused = *self.0.lock().unwrap();
        Box::pin(async move {
            let mut results = Vec::new();
            for write in writes {
                let records = matches!(&write, Write::Append(append) if Some(append.run) == refused
                    && append.entries.iter().any(|entry| entry.kind == "step_done"));
                if records {
                    results.push(Err(Refused::Rejected("a constraint of its own".to_owned())));
                } else {
                    results.extend(store.commit(vec![write]).await?);
                }
            }
            Ok(results)
        })
    }
}

/// firecrawl/firecrawl#4113.
#[test]
pub(crate) fn rejected_write_quarantines_one_run_and_repeats_no_effect() {
    on_all_stores(|store, remote| async move {
        let interceptor = Arc::new(RejectOutcomes::default());
        let client = store.client();
        let run = client.start(four_steps(item())).await.unwrap().id();
        *interceptor.0.lock().unwrap() = Some(run);
        let _workers = store.clone().intercepted_by(&interceptor).workers(&remote, common_sagas).await;
        let review = until_review(&client, run).await;
        assert_eq!((review.reason, review.owner.as_str()), (Reason::JournalBroken, "support"));
        assert!(review.last.message.contains("a constraint of its own"), "{}", review.last.message);
        let others = start_all(&client, 10, |_| published(item())).await;
        for other in others {
            assert_eq!(until_ended(&client, other).await, "completed");
        }
        tokio::time::sleep(Duration::from_millis(500)).await;
        assert_eq!((remote.count("book"), remote.count("pay")), (11, 0));
        assert!(row(&client, run).await.quarantined.is_some());
    });
}
