//! Operator actions, store parity and durability.

use crate::harness::{on_all_stores, on_sqlite, until, until_review, until_sent, with_one_worker};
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
        symptom: "`Delete all` deletes more than the selected items, including items that arrived after the page was \
                  loaded.",
        behaviour: "A batch acts on the list that the operator saw, reports the result for each run, and requires \
                    permission.",
        tests: &[elsewhere![
            "tests/tests/operators/client.rs": a_batch_processes_its_snapshot_exactly_once_across_interruptions,
            "tests/tests/operators/client.rs": a_viewer_can_only_read_and_refused_actions_are_audited,
        ]],
        needs: None,
    },
    Fault {
        number: 58,
        source: "Particular/docs.particular.net PR #1726; Particular/ServiceControl#2836",
        symptom: "Retrying an item whose retry is already in flight creates a duplicate, and nobody can tell who did \
                  it.",
        behaviour: "A review accepts one decision. A second operator learns who decided first and when. The journal \
                    records the operator, the time and the reason.",
        tests: &[
            here![second_decision_is_refused_and_names_the_first_operator],
            elsewhere!["tests/tests/operators/client.rs": the_first_of_two_decisions_wins_and_both_are_audited],
        ],
        needs: None,
    },
    Fault {
        number: 59,
        source: "Particular/NServiceBus#4150",
        symptom: "The in-memory store never raised a conflict, so tests passed while the real store lost updates.",
        behaviour: "All stores pass one conformance suite, with identical results line by line.",
        tests: &[elsewhere![
            "saga-core/tests/store_conformance.rs": the_memory_store_passes_the_conformance_suite,
            "saga-sqlite/tests/conformance.rs": a_file_store_passes_the_conformance_suite,
            "saga-sqlite/tests/conformance.rs": an_in_memory_database_passes_the_conformance_suite,
            "saga-postgres/tests/conformance.rs": results_match_the_memory_store,
        ]],
        needs: None,
    },
    Fault {
        number: 60,
        source: "chiselstrike/chiselstrike#1854; ohdearquant/khive#1408 and #1416; transact-rs/sqlx PR #850",
        symptom: "With a write-ahead log and `synchronous=NORMAL`, a power failure loses a committed row.",
        behaviour: "Acknowledged writes are synced to disk. Every connection uses and verifies `FULL`, or the store \
                    does not open.",
        tests: &[
            here![database_files_contain_every_acknowledged_commit],
            elsewhere![
                "saga-sqlite/src/connection.rs": every_connection_has_the_documented_settings,
                "saga-sqlite/src/connection.rs": a_connection_that_lost_a_setting_is_unsafe,
                "saga-sqlite/tests/durability.rs": a_kill_keeps_acknowledged_writes_and_leaves_no_partial_batch,
                "saga-postgres/tests/failures.rs": server_crashes_lose_no_acknowledged_write,
                "saga-postgres/tests/opening.rs": server_without_fsync_is_refused,
            ],
        ],
        needs: None,
    },
    Fault {
        number: 85,
        source: "pgbouncer/pgbouncer#525",
        symptom: "PgBouncer silently drops a timeout that a client sets as a startup parameter.",
        behaviour: "The store applies its settings after it connects. It rejects a pooler that shares sessions between \
                    clients, and the error says how to configure the pooler.",
        tests: &[elsewhere![
            "saga-postgres/tests/pooler.rs": works_behind_a_session_pooler,
            "saga-postgres/tests/pooler.rs": settings_survive_a_pooler_that_ignores_startup_parameters,
            "saga-postgres/tests/pooler.rs": transaction_pooler_is_refused_with_advice,
        ]],
        needs: None,
    },
    Fault {
        number: 86,
        source: "npgsql/efcore.pg#1551",
        symptom: "An application owns its schema but may not create schemas. Its migration fails, although there is \
                  nothing to create.",
        behaviour: "An existing schema is used as it is. If a privilege is missing, the error gives the statement that \
                    an administrator must run.",
        tests: &[elsewhere!["saga-postgres/tests/opening.rs": role_needs_only_its_own_schema]],
        needs: None,
    },
    Fault {
        number: 87,
        source: "mattermost/docs#3943",
        symptom: "The database was created as LATIN1, and text with a euro sign cannot be saved.",
        behaviour: "The store refuses to initialize such a database, and the error gives the command that creates a \
                    suitable one.",
        tests: &[elsewhere![
            "saga-postgres/tests/opening.rs": non_utf8_database_is_refused_with_advice
        ]],
        needs: None,
    },
    Fault {
        number: 88,
        source: "can1357/oh-my-pi#9082",
        symptom: "A SQLite file with a write-ahead log is on NFS. It is silently corrupted, and cannot be opened the \
                  next time.",
        behaviour: "A new store cannot be created on a network file system. An existing one opens with a warning.",
        tests: &[elsewhere!["saga-sqlite/src/file_system.rs": a_network_file_system_is_refused_only_for_a_new_file]],
        needs: Some("a machine that can mount a network file system"),
    },
    Fault {
        number: 94,
        source: "spatie/laravel-webhook-server#47; eventrelay/eventrelay#91",
        symptom: "A webhook receiver that returns 410, or asks for a pause, keeps getting the same request.",
        behaviour: "A receiver that returns 410 gets no more requests. A requested pause is honoured, and no \
                    notification is lost.",
        tests: &[elsewhere![
            "saga-webhook/tests/backoff.rs": nothing_is_sent_after_410_gone,
            "saga-webhook/tests/backoff.rs": retry_after_is_honoured
        ]],
        needs: None,
    },
    Fault {
        number: 95,
        source: "superseriousbusiness/gotosocial#2808; BYK/loreai#1221; ohdearquant/khive#1876",
        symptom: "There is always an active reader, so the write-ahead log never resets and grows to many times the \
                  size of the database.",
        behaviour: "When the log is large, the writer pauses until the current readers finish, so that the log can \
                    reset. A reader that never finishes causes a warning.",
        tests: &[elsewhere![
            "saga-sqlite/tests/wal.rs": the_log_stays_bounded_with_overlapping_readers,
            "saga-sqlite/tests/wal.rs": a_stuck_reader_causes_a_warning_until_it_finishes
        ]],
        needs: None,
    },
    Fault {
        number: 74,
        source: "Found by a model while operating this console",
        symptom: "The console ignores a filter that it cannot parse, so a batch action on that page cancels unintended \
                  runs.",
        behaviour: "A page with an invalid filter shows no runs and offers no batch. A batch contains only the runs \
                    that were shown.",
        tests: &[elsewhere![
            "saga-console/tests/filters.rs": an_invalid_filter_shows_no_rows_and_offers_no_batch,
            "saga-console/tests/filters.rs": a_mistyped_confirmation_keeps_the_previewed_runs,
        ]],
        needs: None,
    },
    Fault {
        number: 75,
        source: "Found by a model while operating this console",
        symptom: "A run is restarted twice, because an operator resubmits the form after using the browser's back \
                  button, or a colleague restarts it too.",
        behaviour: "Restart requests that are based on the same state of the run start only one new run, even on two \
                    servers. The second request is refused, with a link to the run that the first one started.",
        tests: &[elsewhere![
            "saga-console/tests/duplicate_forms.rs": duplicate_restart_forms_start_one_run,
            "saga-console/tests/duplicate_forms.rs": concurrent_restarts_on_two_servers_start_one_run,
            "tests/tests/operators/client.rs": concurrent_start_again_requests_start_one_run,
            "saga-console/tests/duplicate_forms.rs": a_duplicate_note_or_refusal_is_recorded_once,
            "saga-console/tests/duplicate_forms.rs": every_post_form_has_a_one_time_key,
        ]],
        needs: None,
    },
    Fault {
        number: 76,
        source: "Found by a model while operating this console",
        symptom: "The operator who must approve a decision cannot see the notes, the result or the remaining effects. \
                  Nobody is told that the run is being cancelled.",
        behaviour: "An approver must be able to see everything that the proposer saw. A review shows how a pending \
                    cancellation affects each decision, and a cancellation lists what it undoes.",
        tests: &[elsewhere![
            "saga-console/tests/reviews.rs": an_approver_sees_the_notes_and_the_remaining_effects,
            "saga-console/tests/reviews.rs": approving_a_result_requires_the_right_to_read_it,
            "saga-console/tests/reviews.rs": a_review_shows_a_pending_cancellation_and_its_consequences,
            "saga-console/tests/reviews.rs": a_cancel_lists_what_it_undoes,
        ]],
        needs: None,
    },
    Fault {
        number: 77,
        source: "Found by a model while operating this console",
        symptom: "Search does not find runs that have ended. It also cannot find a run by its ID, a step's key or a \
                  remote reference.",
        behaviour: "Search finds open and ended runs by any of these identifiers. If there are too many runs to \
                    search, it reports how far back it looked.",
        tests: &[elsewhere![
            "saga-console/tests/search.rs": an_ended_run_is_found_by_each_of_its_identifiers,
            "tests/tests/operators/client.rs": a_truncated_search_reports_how_far_back_it_looked,
        ]],
        needs: None,
    },
    Fault {
        number: 78,
        source: "Found by a model while operating this console",
        symptom: "Behind a TLS proxy the session cookie is also sent without TLS, and ten wrong tokens from one \
                  visitor lock everybody out.",
        behaviour: "The cookie is sent only over TLS, and audit records have the visitor's address, not the proxy's. \
                    Failed logins are rate-limited per token prefix, so they do not lock out other users.",
        tests: &[elsewhere![
            "saga-console/tests/login.rs": cookies_are_secure_behind_tls_and_separate_per_port,
            "saga-console/tests/login.rs": wrong_tokens_do_not_lock_out_a_valid_one,
            "saga-console/tests/login.rs": audit_records_have_the_client_address_behind_a_proxy,
        ]],
        needs: None,
    },
    Fault {
        number: 79,
        source: "elastic/kibana PR #254546; atlanhq/application-sdk PR #2690",
        symptom: "Inputs that an operator typed are not validated before the run starts. An input of the wrong type \
                  makes the run fail forever.",
        behaviour: "Input that the saga cannot deserialize is rejected when it is entered, and the error gives the \
                    field's name and an example. A step result that an operator enters is validated in the same way.",
        tests: &[elsewhere![
            "saga-core/model/src/shape/tests.rs": a_shape_never_rejects_what_the_type_accepts,
            "saga-core/model/src/shape/tests.rs": errors_name_the_field_and_the_expected_value,
            "saga-cli/tests/command/input.rs": invalid_inputs_and_results_are_rejected_immediately,
            "tests/tests/operators/client.rs": an_output_of_the_wrong_type_is_rejected_before_approval,
            "tests/tests/operators/client.rs": start_again_validates_the_input_and_creates_a_new_run,
        ]],
        needs: None,
    },
    Fault {
        number: 80,
        source: "4ier/notion-cli#54; jotaen/klog#217",
        symptom: "A JSON file that was saved on Windows, with a byte-order mark or as UTF-16, is rejected as invalid \
                  JSON.",
        behaviour: "Both are accepted. For any other encoding, the error names the line and says how to save the file.",
        tests: &[elsewhere![
            "saga-cli/src/files.rs": utf8_and_utf16_files_decode_to_the_same_text,
            "saga-cli/tests/command/input.rs": invalid_inputs_and_results_are_rejected_immediately,
        ]],
        needs: None,
    },
    Fault {
        number: 81,
        source: "openlinker-project/openlinker PR #2032",
        symptom: "Pagination uses offsets, so an operator who resolves items while paging skips the rows that move up.",
        behaviour: "Lists use keyset pagination: a page starts after the last row that was shown, even if that row has \
                    left the list.",
        tests: &[
            here![settling_reviews_while_paging_skips_none],
            elsewhere!["saga-cli/tests/command/pagination.rs": after_continues_from_the_last_row_of_a_page],
        ],
        needs: None,
    },
    Fault {
        number: 82,
        source: "vavallee/bindery#2337; DeusData/codebase-memory-mcp#897",
        symptom: "A backup is copied over a SQLite file, and the old file's write-ahead log silently reverts the \
                  restore.",
        behaviour: "The restore command refuses to run while workers are active. It moves the old file and its log out \
                    of the way, and keeps them.",
        tests: &[elsewhere![
            "saga-sqlite/tests/backup.rs": the_old_write_ahead_log_does_not_overwrite_a_restore,
            "saga-sqlite/tests/backup.rs": a_backup_is_consistent_during_writes,
            "saga-sqlite/tests/backup.rs": unsafe_backups_and_restores_are_refused_and_change_nothing,
        ]],
        needs: None,
    },
];

/// Particular/docs.particular.net PR #1726. Two operators decide at the same time, and a third decides while the retry
/// is in flight. By then the review is resolved, and its record names the first operator.
#[test]
pub(crate) fn second_decision_is_refused_and_names_the_first_operator() {
    on_all_stores(|store, remote| async move {
        remote.always("publish", Act::LoseRequest);
        let workers = store.workers(&remote, common_sagas).await;
        let client = store.client();
        let run = client.start(published(item())).await.unwrap();
        let review = until_review(&client, run.id()).await;
        crate::harness::stop_all(workers).await;
        let decide = async |by: &str| client.decide(run.id(), review.review, Decision::Retry, by, "").await;
        let (anna, berta) = tokio::join!(decide("anna"), decide("berta"));
        let (first, error) = match (anna, berta) {
            (Ok(()), Err(error)) => ("anna", error),
            (Err(error), Ok(())) => ("berta", error),
            other => panic!("{other:?}"),
        };
        let ClientError::Refused(Refused::AlreadyRequested { by, .. }) = error else { panic!("{error}") };
        assert_eq!(by, first);
        remote.always("publish", Act::Hold);
        let _workers = store.workers(&remote, common_sagas).await;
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

/// Copies the database files after each acknowledged commit, to capture what a power failure would leave.
struct CopyAfterCommit {
    file: PathBuf,
    paths: Mutex<Vec<PathBuf>>,
}

impl Interceptor for CopyAfterCommit {
    fn commit<'a>(&'a self, store: &'a dyn Store, writes: Vec<Write>) -> CommitFuture<'a> {
        Box::pin(async move {
            let results = store.commit(writes).await?;
            let mut paths = self.paths.lock().unwrap();
            let copy = self.file.with_extension(format!("copy-{}", paths.len()));
            for suffix in ["", "-wal"] {
                let with_suffix = |path: &PathBuf| PathBuf::from(format!("{}{suffix}", path.display()));
                std::fs::copy(with_suffix(&self.file), with_suffix(&copy)).unwrap();
            }
            paths.push(copy);
            Ok(results)
        })
    }
}

/// transact-rs/sqlx PR #850. A copy of the files cannot show that the data reached the disk, and no test can intercept
/// SQLite's disk writes. For that guarantee, other tests verify that every connection has the documented settings.
#[test]
pub(crate) fn database_files_contain_every_acknowledged_commit() {
    on_sqlite(1, |store, remote, file| async move {
        let copies = Arc::new(CopyAfterCommit { file, paths: Mutex::default() });
        let _worker = store.clone().intercepted_by(&copies).worker(&remote, common_sagas).await;
        let run = store.client().start(four_steps(item())).await.unwrap();
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(7));
        // The client can see the outcome before the last copy is made.
        saga_faults::wait_until!(copies.paths.lock().unwrap().len() >= 5);
        let copies = copies.paths.lock().unwrap().clone();
        assert_eq!(copies.len(), 5, "four intents and the end");
        for (number, copy) in copies.into_iter().enumerate() {
            let store = saga_sqlite::SqliteStore::open(copy).unwrap();
            let journal = store.journal(run.id(), 0, 1_000).await.unwrap();
            let count = |kind: &str| journal.iter().filter(|entry| entry.kind == kind).count();
            let intended = (number + 1).min(4);
            assert_eq!((count("step_intended"), count("step_done")), (intended, number), "before effect {intended}");
            assert_eq!(store.run(run.id()).await.unwrap().unwrap().length, journal.len() as u64);
        }
    });
}

/// openlinker-project/openlinker PR #2032.
#[test]
pub(crate) fn settling_reviews_while_paging_skips_none() {
    with_one_worker(|store, remote| async move {
        remote.always("publish", Act::LoseRequest);
        let _worker = store.worker(&remote, common_sagas).await;
        let client = store.client();
        for _ in 0..30 {
            client.start(published(item())).await.unwrap();
        }
        let open = async || client.reviews(Page::first(99)).await.unwrap();
        until("30 reviews", async || (open().await.len() == 30).then_some(())).await;
        let mut listed = BTreeSet::new();
        let mut page = client.reviews(Page::first(10)).await.unwrap();
        while let Some(last) = page.last() {
            for review in &page {
                assert!(listed.insert(review.run), "each review is listed once");
                client.decide(review.run, review.review, Decision::Abandon, "anna", "gone").await.unwrap();
            }
            let settled = async || (!open().await.iter().any(|review| listed.contains(&review.run))).then_some(());
            until("the page is settled", settled).await;
            let (client, last) = (client.clone(), last.clone());
            // Spawn the call, as a server would.
            page = tokio::spawn(async move { client.reviews_after(&last, 10).await }).await.unwrap().unwrap();
        }
        assert_eq!(listed.len(), 30);
    });
}
