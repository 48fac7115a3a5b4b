//! Kinds 29 and 30: operator actions; store parity and durability.

use crate::harness::{asked, everywhere, on_sqlite, until, until_sent, with_one_worker};
use crate::registry::{Fault, elsewhere, here};
use crate::steps::*;
use saga_core::journal::Decision;
use saga_core::store::{Page, Refused, Store, Write};
use saga_core::{ClientError, RunOutcome};
use saga_faults::intercept::{CommitFuture, Interceptor};
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};

pub(crate) const FAULTS: &[Fault] = &[
    Fault {
        number: 57,
        source: "sidekiq/sidekiq#5997, #3243, #2221, #6853",
        seen: "`Delete all` takes more than what was ticked, also what came after the page was loaded.",
        right: "Bulk acts on a list that was seen, says how each went, and asks for the right to do it.",
        tests: &[elsewhere![
            "tests/tests/operators.rs": a_batch_is_about_what_was_frozen_and_does_each_run_once_also_when_it_is_worked_off_again,
            "tests/tests/operators.rs": a_viewer_sees_and_may_do_nothing_and_to_try_is_written_down,
        ]],
        waits: None,
    },
    Fault {
        number: 58,
        source: "Particular/docs.particular.net PR #1726; Particular/ServiceControl#2836",
        seen: "A retry of something whose retry is under way makes a duplicate, and nobody can tell who did it.",
        right: "A decision is taken once: the second is told who was first and when; who, when and why stand in the journal.",
        tests: &[
            here![of_two_who_decide_the_second_is_told_who_was_first],
            elsewhere!["tests/tests/operators.rs": of_two_operators_the_second_is_told_who_was_first_and_both_are_on_record],
        ],
        waits: None,
    },
    Fault {
        number: 59,
        source: "Particular/NServiceBus#4150",
        seen: "The store in memory never raised a conflict, so tests passed while the real one lost updates.",
        right: "One suite for all stores, with the same answers, line by line.",
        tests: &[elsewhere![
            "saga-core/tests/store_conformance.rs": the_memory_store_keeps_the_contract,
            "saga-sqlite/tests/conformance.rs": a_file_keeps_the_contract,
            "saga-sqlite/tests/conformance.rs": a_database_in_memory_keeps_the_contract,
            "saga-postgres/tests/conformance.rs": it_gives_the_answers_of_the_memory_store,
        ]],
        waits: None,
    },
    Fault {
        number: 60,
        source: "chiselstrike/chiselstrike#1854; ohdearquant/khive#1408 and #1416; transact-rs/sqlx PR #850",
        seen: "With a write-ahead log and `synchronous=NORMAL` a committed row is lost at a power failure.",
        right: "What is acknowledged is synchronised: FULL on every connection, checked, or the store does not open.",
        tests: &[
            here![a_copy_of_the_files_at_any_acknowledgement_has_all_that_was_acknowledged],
            elsewhere![
                "saga-sqlite/src/connection.rs": every_connection_has_the_documented_settings,
                "saga-sqlite/src/connection.rs": a_connection_that_lost_a_setting_is_unsafe,
                "saga-sqlite/tests/durable.rs": a_process_that_is_killed_leaves_all_that_it_acknowledged_and_no_half_run,
                "saga-postgres/tests/failures.rs": a_server_that_crashes_keeps_all_that_was_acknowledged,
                "saga-postgres/tests/opening.rs": a_server_that_loses_what_it_acknowledged_is_refused,
            ],
        ],
        waits: None,
    },
    Fault {
        number: 85,
        source: "pgbouncer/pgbouncer#525",
        seen: "PgBouncer drops a time limit that a client asks for while it connects, and nobody hears of it.",
        right: "Sessions are set up when they are there. A pooler that shares them between clients is refused by name.",
        tests: &[elsewhere![
            "saga-postgres/tests/pooler.rs": behind_a_pooler_of_sessions_the_store_works_as_without_it,
            "saga-postgres/tests/pooler.rs": a_pooler_that_ignores_startup_parameters_takes_no_time_limit_from_the_store,
            "saga-postgres/tests/pooler.rs": a_pooler_of_transactions_is_refused_by_name,
        ]],
        waits: None,
    },
    Fault {
        number: 86,
        source: "npgsql/efcore.pg#1551",
        seen: "An application owns its schema and may create no other: its migration fails, although there is nothing to create.",
        right: "A schema that is there is used as it is; where a right is missing, the error says what an administrator has to run.",
        tests: &[elsewhere!["saga-postgres/tests/opening.rs": a_schema_that_the_application_was_given_is_enough]],
        waits: None,
    },
    Fault {
        number: 87,
        source: "mattermost/docs#3943",
        seen: "The database was created as LATIN1, and a text with a euro sign cannot be saved.",
        right: "No store is made in such a database, and the error has the command that creates a better one.",
        tests: &[elsewhere![
            "saga-postgres/tests/opening.rs": a_database_that_cannot_keep_every_text_is_refused_with_a_way_out
        ]],
        waits: None,
    },
    Fault {
        number: 88,
        source: "can1357/oh-my-pi#9082",
        seen: "A SQLite file with a write-ahead log lies on NFS, is damaged without a word, and cannot be opened the next time.",
        right: "No store is made on a network file system; one that is there opens with a warning.",
        tests: &[elsewhere!["saga-sqlite/src/disk.rs": a_new_file_on_a_network_is_refused_and_an_old_one_opens]],
        waits: Some("a machine that may mount a network file system"),
    },
    Fault {
        number: 94,
        source: "spatie/laravel-webhook-server#47; eventrelay/eventrelay#91",
        seen: "A receiver that answers 410, or asks for a pause, gets the same request again and again.",
        right: "One that is gone gets nothing more, one that asks for time gets it, and no notice is lost.",
        tests: &[elsewhere![
            "saga-webhook/tests/patience.rs": a_receiver_that_is_gone_gets_nothing_more,
            "saga-webhook/tests/patience.rs": a_receiver_that_asks_for_time_gets_it
        ]],
        waits: None,
    },
    Fault {
        number: 95,
        source: "superseriousbusiness/gotosocial#2808; BYK/loreai#1221; ohdearquant/khive#1876",
        seen: "Somebody always reads, so the write-ahead log is never begun anew, and grows to many times the size of the database.",
        right: "The writer makes the moment that the log needs; and where a reader never ends, people are told.",
        tests: &[elsewhere![
            "saga-sqlite/tests/log.rs": readers_that_overlap_do_not_make_it_grow_without_end,
            "saga-sqlite/tests/log.rs": a_reader_that_never_ends_is_warned_of_until_it_does
        ]],
        waits: None,
    },
    Fault {
        number: 74,
        source: "this console, in a day's work of a model",
        seen: "A filter that the console does not understand is dropped, and the batch behind it cancels runs that nobody meant.",
        right: "A page that does not understand a filter shows no runs and offers no batch. A batch holds the runs that were seen.",
        tests: &[elsewhere![
            "saga-console/tests/filters.rs": a_filter_that_is_not_understood_shows_nothing_and_reaches_no_run,
            "saga-console/tests/filters.rs": who_mistypes_the_word_confirms_the_runs_that_they_saw,
        ]],
        waits: None,
    },
    Fault {
        number: 75,
        source: "this console, in a day's work of a model",
        seen: "A run is started again twice: by the way back in the browser, or by a colleague with the same idea.",
        right: "What people saw alike starts one run, also at two servers. The second is told what the first one did.",
        tests: &[elsewhere![
            "saga-console/tests/once.rs": a_run_is_started_again_once_however_often_and_by_whom_the_form_is_sent,
            "saga-console/tests/once.rs": of_two_who_start_a_run_again_at_once_at_two_servers_one_does,
            "tests/tests/operators.rs": of_two_who_start_a_run_again_at_once_one_does,
            "saga-console/tests/once.rs": a_note_that_comes_twice_is_written_once_and_a_refusal_is_recorded_once,
            "saga-console/tests/once.rs": every_form_that_does_something_has_its_own_key,
        ]],
        waits: None,
    },
    Fault {
        number: 76,
        source: "this console, in a day's work of a model",
        seen: "The second person agrees without having seen the notes, the result or the effects that stay; nobody is told that the run is being cancelled.",
        right: "Who agrees sees what the first person saw, or cannot agree. A review says what a cancel does to each answer, and a cancel what it undoes.",
        tests: &[elsewhere![
            "saga-console/tests/known.rs": the_second_person_sees_the_notes_and_the_effects_that_stay,
            "saga-console/tests/known.rs": nobody_agrees_to_a_result_that_they_may_not_read,
            "saga-console/tests/known.rs": a_review_says_that_its_run_is_being_cancelled_and_what_an_answer_then_does,
            "saga-console/tests/known.rs": a_cancel_lists_what_it_undoes,
        ]],
        waits: None,
    },
    Fault {
        number: 77,
        source: "this console, in a day's work of a model",
        seen: "A run that has ended is not found, nor any run by its identity, the key of a step, or the other side's reference.",
        right: "All of these find it. With many runs, the search says how far back it looked.",
        tests: &[elsewhere![
            "saga-console/tests/search.rs": a_run_that_ended_is_found_by_all_that_names_it,
            "tests/tests/operators.rs": a_search_says_how_far_back_it_looked,
        ]],
        waits: None,
    },
    Fault {
        number: 78,
        source: "this console, in a day's work of a model",
        seen: "Behind a proxy with TLS the session's cookie also travels without it, and ten wrong tokens of one visitor lock everybody out.",
        right: "The cookie stays encrypted, the record names the visitor, and wrong tokens hold up only tokens that begin like them.",
        tests: &[elsewhere![
            "saga-console/tests/login.rs": behind_a_proxy_with_tls_the_cookie_is_secure_and_each_console_has_its_own,
            "saga-console/tests/login.rs": wrong_tokens_hold_up_nobody_who_has_the_right_one,
            "saga-console/tests/login.rs": the_record_names_the_visitor_and_not_the_proxy,
        ]],
        waits: None,
    },
    Fault {
        number: 79,
        source: "elastic/kibana PR #254546; atlanhq/application-sdk PR #2690",
        seen: "Inputs that a person typed are not looked at before the run starts, and one of the wrong type makes it fail for ever.",
        right: "What the saga cannot read is refused where it is typed, with the name of the field and an example. So is the result of a step.",
        tests: &[elsewhere![
            "saga-model/src/shape/tests.rs": a_shape_never_refuses_what_the_type_reads,
            "saga-model/src/shape/tests.rs": what_is_wrong_is_named_with_what_to_type,
            "saga-cli/tests/command/typed.rs": what_the_saga_cannot_read_is_refused_where_it_is_typed,
            "tests/tests/operators.rs": an_output_that_the_step_could_not_have_given_is_refused_before_anybody_agrees,
            "tests/tests/operators.rs": a_changed_input_is_a_new_run_and_one_of_the_wrong_type_is_refused,
        ]],
        waits: None,
    },
    Fault {
        number: 80,
        source: "4ier/notion-cli#54; jotaen/klog#217",
        seen: "A JSON file that was saved on Windows, with a byte-order mark or as UTF-16, is refused as if it were no JSON.",
        right: "Both are read. For another encoding the error names the line, and says how to save the file.",
        tests: &[elsewhere![
            "saga-cli/src/files.rs": a_text_is_the_same_in_every_encoding_that_windows_writes,
            "saga-cli/tests/command/typed.rs": what_the_saga_cannot_read_is_refused_where_it_is_typed,
        ]],
        waits: None,
    },
    Fault {
        number: 81,
        source: "openlinker-project/openlinker PR #2032",
        seen: "Pages count rows: whoever works the list off while they page never meets the rows that moved up.",
        right: "A page begins behind a row that was seen, also when that has left the list.",
        tests: &[
            here![who_settles_reviews_while_they_page_meets_each],
            elsewhere!["saga-cli/tests/command/typed.rs": pages_go_on_behind_a_row],
        ],
        waits: None,
    },
    Fault {
        number: 82,
        source: "vavallee/bindery#2337; DeusData/codebase-memory-mcp#897",
        seen: "A backup is copied over a SQLite file, and the write-ahead log of the old file silently changes it back.",
        right: "A command restores it: it refuses while workers run, and moves the old file and its log aside, where they are kept.",
        tests: &[elsewhere![
            "saga-sqlite/tests/backup.rs": what_is_restored_is_not_changed_back_by_the_log_of_the_old_file,
            "saga-sqlite/tests/backup.rs": a_backup_is_whole_while_others_write,
            "saga-sqlite/tests/backup.rs": what_would_do_harm_is_refused_and_leaves_everything_as_it_was,
        ]],
        waits: None,
    },
];

/// Particular/docs.particular.net PR #1726. The third comes when the retry is under way: by then the question is settled, and
/// the record says by whom.
#[test]
pub(crate) fn of_two_who_decide_the_second_is_told_who_was_first() {
    everywhere(|at, remote| async move {
        remote.always("publish", Act::LoseRequest);
        let workers = at.workers(&remote, all).await;
        let client = at.client();
        let run = client.start(published(what())).await.unwrap();
        let review = asked(&client, run.run()).await;
        crate::harness::stop_all(workers).await;
        let decide = async |by: &str| client.decide(run.run(), review.review, Decision::Retry, by, "").await;
        let (anna, berta) = tokio::join!(decide("anna"), decide("berta"));
        let (first, error) = match (anna, berta) {
            (Ok(()), Err(error)) => ("anna", error),
            (Err(error), Ok(())) => ("berta", error),
            other => panic!("{other:?}"),
        };
        let ClientError::Refused(Refused::AlreadyRequested { by, .. }) = error else { panic!("{error}") };
        assert_eq!(by, first);
        remote.always("publish", Act::Hold);
        let _workers = at.workers(&remote, all).await;
        until_sent(&remote, "publish", 4).await;
        let error = decide("clara").await.unwrap_err();
        assert!(matches!(error, ClientError::Refused(Refused::ReviewNotOpen { .. })), "{error}");
        remote.release("publish");
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
        assert_eq!(remote.count("publish"), 4, "one new attempt");
        let settled = until("the record of the decision", async || {
            client.store().reviews(false, Page::first(9)).await.unwrap().into_iter().find_map(|review| review.settled)
        })
        .await;
        assert_eq!((settled.0.as_str(), settled.1.as_str()), ("retry", first));
    });
}

/// Copies the files when a commit is acknowledged, as a power failure would leave them.
struct Copies {
    file: PathBuf,
    taken: Mutex<Vec<PathBuf>>,
}

impl Interceptor for Copies {
    fn commit<'a>(&'a self, store: &'a dyn Store, writes: Vec<Write>) -> CommitFuture<'a> {
        Box::pin(async move {
            let answers = store.commit(writes).await?;
            let mut taken = self.taken.lock().unwrap();
            let copy = self.file.with_extension(format!("copy-{}", taken.len()));
            for suffix in ["", "-wal"] {
                let of = |path: &PathBuf| PathBuf::from(format!("{}{suffix}", path.display()));
                std::fs::copy(of(&self.file), of(&copy)).unwrap();
            }
            taken.push(copy);
            Ok(answers)
        })
    }
}

/// transact-rs/sqlx PR #850. What a copy cannot show, that the disk has it too, is the documented setting of every connection;
/// there is no seam at which a test could stand between SQLite and the disk.
#[test]
pub(crate) fn a_copy_of_the_files_at_any_acknowledgement_has_all_that_was_acknowledged() {
    on_sqlite(1, |at, remote, file| async move {
        let copies = Arc::new(Copies { file, taken: Mutex::default() });
        let _worker = at.clone().intercepted_by(&copies).worker(&remote, all).await;
        let run = at.client().start(four(what())).await.unwrap();
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
        // The client can read the end before the files are copied.
        saga_faults::wait_until!(copies.taken.lock().unwrap().len() >= 5);
        let copies = copies.taken.lock().unwrap().clone();
        assert_eq!(copies.len(), 5, "four intents and the end");
        for (number, copy) in copies.into_iter().enumerate() {
            let store = saga_sqlite::SqliteStore::open(copy).unwrap();
            let journal = store.journal(run.run(), 0, 1_000).await.unwrap();
            let count = |kind: &str| journal.iter().filter(|entry| entry.kind == kind).count();
            let intended = (number + 1).min(4);
            assert_eq!((count("step_intended"), count("step_done")), (intended, number), "before effect {intended}");
            assert_eq!(store.run(run.run()).await.unwrap().unwrap().length, journal.len() as u64);
        }
    });
}

/// openlinker-project/openlinker PR #2032.
#[test]
pub(crate) fn who_settles_reviews_while_they_page_meets_each() {
    with_one_worker(|at, remote| async move {
        remote.always("publish", Act::LoseRequest);
        let _worker = at.worker(&remote, all).await;
        let client = at.client();
        for _ in 0..30 {
            client.start(published(what())).await.unwrap();
        }
        let open = async || client.reviews(Page::first(99)).await.unwrap();
        until("30 reviews", async || (open().await.len() == 30).then_some(())).await;
        let mut met = BTreeSet::new();
        let mut page = client.reviews(Page::first(10)).await.unwrap();
        while let Some(last) = page.last() {
            for review in &page {
                assert!(met.insert(review.run), "each once");
                client.decide(review.run, review.review, Decision::Abandon, "anna", "gone").await.unwrap();
            }
            let settled = async || (!open().await.iter().any(|review| met.contains(&review.run))).then_some(());
            until("the page is settled", settled).await;
            let (client, last) = (client.clone(), last.clone());
            // In a task, as a server would.
            page = tokio::spawn(async move { client.reviews_after(&last, 10).await }).await.unwrap().unwrap();
        }
        assert_eq!(met.len(), 30);
    });
}
