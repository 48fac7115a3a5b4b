//! Tests that editors can answer with the `saga` CLI and with the example's CLI. This includes runs that started before
//! `ask` was added to the signal.

use crate::gateway_process::submission;
use crate::office::{DECISION_TIMEOUT, Office, wait_for_outcome};
use approval::workflow::Refusal;
use saga_faults::wait_until;
use std::ffi::OsString;
use std::process::ExitCode;
use typed_sagas::decide::State;
use typed_sagas::{Defaults, Engine, RunOutcome};

/// Runs the `saga` command on the fixture's store.
async fn saga(office: &Office, line: &str) -> ExitCode {
    let mut arguments = vec!["saga".into(), "--yes".into(), "--store".into(), office.store.clone().into_os_string()];
    arguments.extend(line.split(' ').map(OsString::from));
    tokio::task::spawn_blocking(|| saga_cli::run(arguments, |client| client)).await.unwrap()
}

#[tokio::test]
async fn an_editor_answers_with_the_saga_command_and_a_viewer_cannot() {
    let office = Office::open();
    let _worker = office.worker();
    let run = office.submit_and_wait("ferns").await;
    let approve = "run answer ferns#1 --value Approve --reason fine";
    assert_eq!(saga(&office, &format!("--as vera --role viewer {approve}")).await, ExitCode::from(3));
    assert!(office.has_audit_record(&["vera", "refused"]).await);
    let reject = "--as edda run answer ferns#1 --value Reject --reason unproven";
    assert_ne!(saga(&office, reject).await, ExitCode::SUCCESS, "a rejection needs its reason");
    assert_eq!(saga(&office, &format!("{reject} --field Reject.reason=sources")).await, ExitCode::SUCCESS);
    assert!(
        matches!(wait_for_outcome(&run).await, RunOutcome::Refused(Refusal::Rejected(reason)) if reason == "sources")
    );
    assert!(office.has_audit_record(&["edda", "unproven"]).await);
    assert_eq!(saga(&office, &format!("--as emil {approve}")).await, ExitCode::from(3), "edda was first");
}

#[tokio::test]
async fn the_approve_command_decides_and_closes_the_review() {
    let office = Office::open();
    let _worker = office.worker();
    let run = office.submit_and_wait("tides").await;
    let listed = String::from_utf8(office.program(&["reviews"]).output().await.unwrap().stdout).unwrap();
    assert!(listed.contains("waiting for editors: Should this submission be published?"), "{listed}");
    assert!(office.program(&["approve", "tides#1"]).output().await.unwrap().status.success());
    assert!(matches!(wait_for_outcome(&run).await, RunOutcome::Completed(_)));
    assert!(office.app.reviews().await.unwrap().is_empty());
}

/// The same saga, with a signal that has no `ask`.
#[allow(missing_docs, unreachable_pub, reason = "a copy for a test")]
mod without_ask {
    use ::approval::model::{Publication, Submission};
    use ::approval::workflow::{Refusal, publish, reserve_slot};
    use serde::{Deserialize, Serialize};
    use std::time::Duration;
    use typed_sagas::{Saga, Signal, saga, signal};

    #[derive(Debug, Serialize, Deserialize, Signal)]
    pub enum Decision {
        Approve,
        Reject { reason: String },
    }

    #[saga(version = 1, owner = "editors", deadline = "7d")]
    pub async fn approval(cx: &mut Saga, submission: Submission, timeout: Duration) -> Result<Publication, Refusal> {
        let slot = reserve_slot(cx, &submission).await?;
        match signal::<Decision>(cx).within(timeout).await {
            Some(Decision::Approve) => {}
            Some(Decision::Reject { reason }) => return Err(Refusal::Rejected(reason)),
            None => return Err(Refusal::Expired),
        }
        Ok(publish(cx, slot, &submission).await?.into_inner())
    }
}

#[tokio::test]
async fn runs_that_started_before_ask_was_added_continue() {
    let office = Office::open();
    let old_worker = Engine::builder(office.client.store().clone(), office.gateway.gateway()).defaults(Defaults::V1);
    let old_worker = old_worker.saga::<without_ask::approval>().start().await.unwrap();
    for id in ["tides", "ferns"] {
        let run = old_worker
            .start(without_ask::approval(submission(id), DECISION_TIMEOUT))
            .key(format!("{id}#1"))
            .await
            .unwrap();
        wait_until!(run.status().await.unwrap().state == State::Waiting);
    }
    old_worker.stop(DECISION_TIMEOUT).await;

    let _worker = office.worker();
    office.submit_and_wait("moths").await;
    assert!(office.program(&["approve", "tides#1"]).output().await.unwrap().status.success());
    assert_eq!(saga(&office, "--as edda run send ferns#1 --value Approve --reason fine").await, ExitCode::SUCCESS);
    for key in ["tides#1", "ferns#1"] {
        assert!(
            matches!(wait_for_outcome(&office.app.find(key).await.unwrap()).await, RunOutcome::Completed(_)),
            "{key}"
        );
    }
}
