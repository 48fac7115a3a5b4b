//! Kinds 23 and 25: concurrent writes to the store, poison items, and head-of-line blocking.

use crate::harness::{asked, ended, everywhere, kinds, on_sqlite, row, start_all, until};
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
        seen: "`Database is locked` at once, although a timeout is set; an engine panics over it.",
        right: "A writer takes the lock first and waits; a busy store changes no outcome and ends no worker.",
        tests: &[
            here![a_lock_that_others_hold_shows_in_no_run],
            elsewhere!["saga-sqlite/tests/processes.rs": two_processes_and_a_third_that_locks_claim_each_run_once],
            elsewhere!["saga-postgres/tests/failures.rs": two_writers_of_the_same_runs_never_lock_each_other_out],
        ],
        waits: None,
    },
    Fault {
        number: 46,
        source: "Altinn/dialogporten#1763; wework/grabbit#52",
        seen: "Under load the claim query fails to serialize, and such conflicts use up the tries of a step.",
        right: "Conflicts are repeated inside the store and count as no attempt.",
        tests: &[elsewhere![
            "saga-postgres/tests/conformance.rs": where_transactions_are_serializable_by_default_it_keeps_the_contract,
            "saga-postgres/tests/failures.rs": two_writers_of_the_same_runs_never_lock_each_other_out
        ]],
        waits: None,
    },
    Fault {
        number: 49,
        source: "zeroclaw-labs/zeroclaw PR #3405; pingdotgg/t3code PR #11585",
        seen: "One row with a malformed time makes the query for due jobs fail, and nothing is executed at all.",
        right: "Rows are read one by one; what cannot be read is quarantined with its cause, and the rest goes on.",
        tests: &[
            here![rows_that_cannot_be_read_are_set_aside_and_the_rest_completes],
            elsewhere!["saga-sqlite/tests/poison.rs": good_runs_are_claimed_next_to_rows_that_cannot_be_read],
        ],
        waits: None,
    },
    Fault {
        number: 50,
        source: "firecrawl/firecrawl#4113",
        seen: "A result that cannot be stored ends the worker; the item is still queued, and the service crashes again.",
        right: "A write that the store refuses sets that run aside, with the store's words; its effect is not repeated meanwhile.",
        tests: &[here![a_record_that_the_store_refuses_sets_one_run_aside_and_repeats_no_effect]],
        waits: None,
    },
    Fault {
        number: 89,
        source: "que-rb/que#297",
        seen: "A transaction stays open for long, the server cannot clean up, and each claim walks past all that were ever claimed.",
        right: "A claim begins where the one before it ended, and looks at no more than without that transaction.",
        tests: &[elsewhere![
            "saga-postgres/tests/counted.rs": a_claim_beside_an_old_snapshot_looks_at_no_more_than_before
        ]],
        waits: None,
    },
    Fault {
        number: 90,
        source: "dbos-inc/dbos-transact-ts#1267",
        seen: "Everybody who waits for a workflow polls the database by himself, and together they fill its pool.",
        right: "One of those who wait asks for all of them.",
        tests: &[elsewhere!["saga-postgres/tests/counted.rs": those_who_wait_for_runs_elsewhere_ask_together]],
        waits: None,
    },
    Fault {
        number: 91,
        source: "nats-io/nats.go#1809; nats-io/nats.rs#1433",
        seen: "A subject with a space or the end of a line in it is accepted, and the server closes the connection over it, or sends the message elsewhere.",
        right: "A step cannot write a message that its target never takes: it is told what was expected.",
        tests: &[elsewhere![
            "saga-nats/tests/delivery.rs": what_a_server_never_takes_is_refused_when_a_step_writes_it,
            "saga-sqlite/tests/dead_letters.rs": a_step_cannot_write_what_the_target_of_its_relay_never_takes
        ]],
        waits: None,
    },
    Fault {
        number: 92,
        source: "elixir-broadway/broadway_rabbitmq PR #73; getAlby/lndhub.go#376",
        seen: "A message that can never be processed is sent again for ever, and what is behind it waits.",
        right: "What is refused for good becomes a dead letter. An operator retries or skips it; until then its key waits, unless the author said otherwise.",
        tests: &[elsewhere![
            "saga-sqlite/tests/dead_letters.rs": a_message_that_is_refused_for_good_waits_for_an_operator_and_its_key_with_it,
            "saga-sqlite/tests/dead_letters.rs": the_author_decides_when_to_give_up_and_whether_the_key_goes_on,
            "saga-nats/tests/delivery.rs": what_its_stream_refuses_for_good_waits_for_an_operator_and_then_goes_first,
            "saga-postgres/tests/outbox.rs": it_keeps_the_contract
        ]],
        waits: None,
    },
    Fault {
        number: 93,
        source: "MarcosRabadan/Agendia#322",
        seen: "After an outage of half an hour all messages of that time are dead, and nobody can send them again.",
        right: "An error that may pass is tried again for as long as it takes; and a dead letter can be retried.",
        tests: &[elsewhere![
            "saga-sqlite/tests/dead_letters.rs": the_author_decides_when_to_give_up_and_whether_the_key_goes_on,
            "saga-cli/tests/outbox.rs": a_dead_letter_is_listed_retried_and_skipped_and_the_record_says_by_whom
        ]],
        waits: None,
    },
];

/// jentic/jentic-one PR #529. Three workers, each with connections of its own, and somebody who locks the file again and again.
/// Only a store in a file can be locked.
#[test]
pub(crate) fn a_lock_that_others_hold_shows_in_no_run() {
    on_sqlite(3, |at, remote, file| async move {
        // The file is locked nearly all the time, and a renewal waits its turn like every other write.
        let at = at.long_leases();
        let _workers = at.workers(&remote, all).await;
        let client = at.client();
        let done = Arc::new(AtomicBool::new(false));
        let locks = std::thread::spawn({
            let done = done.clone();
            move || {
                let connection = rusqlite::Connection::open(file).unwrap();
                connection.busy_timeout(Duration::from_secs(30)).unwrap();
                for span in [400_u64, 50, 900, 20, 150].into_iter().cycle() {
                    if done.load(Ordering::SeqCst) {
                        return;
                    }
                    connection.execute_batch("BEGIN IMMEDIATE").unwrap();
                    std::thread::sleep(Duration::from_millis(span));
                    connection.execute_batch("ROLLBACK").unwrap();
                    std::thread::sleep(Duration::from_millis(30));
                }
            }
        });
        let runs = start_all(&client, 60, |_| four(what())).await;
        for run in runs {
            assert_eq!(ended(&client, run).await, "completed");
            let kinds = kinds(&client, run).await;
            assert!(!kinds.iter().any(|kind| kind.starts_with("attempt")), "no step saw anything: {kinds:?}");
        }
        done.store(true, Ordering::SeqCst);
        for step in ["book", "pay", "ship", "close"] {
            assert_eq!((remote.count(step), remote.made(step)), (60, 60));
        }
        locks.join().unwrap();
    });
}

/// zeroclaw-labs/zeroclaw PR #3405. Written past the store, so only where there is a file. A time as text cannot be written at
/// all: the tables are strict.
#[test]
pub(crate) fn rows_that_cannot_be_read_are_set_aside_and_the_rest_completes() {
    on_sqlite(1, |mut at, remote, file| async move {
        at.settings.missing_after = Duration::from_millis(300);
        let client = at.client();
        let bad = start_all(&client, 3, |_| four(what())).await;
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
        let good = start_all(&client, 30, |_| four(what())).await;
        let _worker = at.worker(&remote, all).await;
        for run in good {
            assert_eq!(ended(&client, run).await, "completed");
        }
        let aside = until("three set aside", async || {
            let aside = client.store().quarantined(Page::first(9)).await.unwrap();
            (aside.len() == 3).then_some(aside)
        })
        .await;
        for (run, reason, cause) in [
            (bad[0], Reason::JournalBroken, "cannot be read"),
            (bad[1], Reason::JournalBroken, "state"),
            (bad[2], Reason::DefinitionMissing, "unknown"),
        ] {
            let found = aside.iter().find(|aside| aside.run == run.to_string()).unwrap();
            assert!(found.reason == reason && found.cause.contains(cause), "{found:?}");
        }
        assert_eq!(client.store().health().await.unwrap().quarantined, 3);
        assert_eq!(remote.count("book"), 30);
    });
}

/// Refuses to record what one run did, for a reason of its own.
#[derive(Default)]
struct Refuses(Mutex<Option<RunId>>);

impl Interceptor for Refuses {
    fn commit<'a>(&'a self, store: &'a dyn Store, writes: Vec<Write>) -> CommitFuture<'a> {
        let refused = *self.0.lock().unwrap();
        Box::pin(async move {
            let mut answers = Vec::new();
            for write in writes {
                let records = matches!(&write, Write::Append(append) if Some(append.run) == refused
                    && append.entries.iter().any(|entry| entry.kind == "step_done"));
                if records {
                    answers.push(Err(Refused::Rejected("a constraint of its own".to_owned())));
                } else {
                    answers.extend(store.commit(vec![write]).await?);
                }
            }
            Ok(answers)
        })
    }
}

/// firecrawl/firecrawl#4113.
#[test]
pub(crate) fn a_record_that_the_store_refuses_sets_one_run_aside_and_repeats_no_effect() {
    everywhere(|at, remote| async move {
        let refuses = Arc::new(Refuses::default());
        let client = at.client();
        let run = client.start(four(what())).await.unwrap().run();
        *refuses.0.lock().unwrap() = Some(run);
        let _workers = at.clone().intercepted_by(&refuses).workers(&remote, all).await;
        let review = asked(&client, run).await;
        assert_eq!((review.reason, review.owner.as_str()), (Reason::JournalBroken, "desk"));
        assert!(review.last.message.contains("a constraint of its own"), "{}", review.last.message);
        let others = start_all(&client, 10, |_| published(what())).await;
        for other in others {
            assert_eq!(ended(&client, other).await, "completed");
        }
        tokio::time::sleep(Duration::from_millis(500)).await;
        assert_eq!((remote.count("book"), remote.count("pay")), (11, 0));
        assert!(row(&client, run).await.quarantined.is_some());
    });
}
