//! Editors answer with the `saga` command and with the example's own, also for runs that began when the signal asked nobody.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test ends where it fails")]

mod gateway_process;
mod office;

use approval::workflow::Refusal;
use gateway_process::submission;
use office::{Office, PATIENCE, ended};
use saga_faults::wait_until;
use std::ffi::OsString;
use std::process::ExitCode;
use typed_sagas::decide::State;
use typed_sagas::{Engine, RunOutcome};

/// Runs the `saga` command on the store of the office.
async fn saga(office: &Office, line: &str) -> ExitCode {
    let mut arguments = vec!["saga".into(), "--yes".into(), "--store".into(), office.store.clone().into_os_string()];
    arguments.extend(line.split(' ').map(OsString::from));
    tokio::task::spawn_blocking(|| saga_cli::run(arguments, |client| client)).await.unwrap()
}

#[tokio::test]
async fn an_editor_answers_with_the_saga_command_and_a_viewer_cannot() {
    let office = Office::open();
    let _worker = office.worker();
    let run = office.asking("ferns").await;
    let approve = "run answer ferns#1 --value Approve --reason fine";
    assert_eq!(saga(&office, &format!("--as vera --role viewer {approve}")).await, ExitCode::from(3));
    assert!(office.has_recorded(&["vera", "refused"]).await);
    let reject = "--as edda run answer ferns#1 --value Reject --reason unproven";
    assert_ne!(saga(&office, reject).await, ExitCode::SUCCESS, "a rejection needs its reason");
    assert_eq!(saga(&office, &format!("{reject} --field Reject.reason=sources")).await, ExitCode::SUCCESS);
    assert!(matches!(ended(&run).await, RunOutcome::Refused(Refusal::Rejected(reason)) if reason == "sources"));
    assert!(office.has_recorded(&["edda", "unproven"]).await);
    assert_eq!(saga(&office, &format!("--as emil {approve}")).await, ExitCode::from(3), "edda was first");
}

#[tokio::test]
async fn the_examples_own_command_still_decides_and_closes_the_review() {
    let office = Office::open();
    let _worker = office.worker();
    let run = office.asking("tides").await;
    let listed = String::from_utf8(office.program(&["reviews"]).output().await.unwrap().stdout).unwrap();
    assert!(listed.contains("editors are asked: Shall this submission be published?"), "{listed}");
    assert!(office.program(&["approve", "tides#1"]).output().await.unwrap().status.success());
    assert!(matches!(ended(&run).await, RunOutcome::Completed(_)));
    assert!(office.desk.reviews().await.unwrap().is_empty());
}

/// The same saga, with a signal that asks nobody.
#[allow(missing_docs, unreachable_pub, reason = "a copy for a test")]
mod unasked {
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
    pub async fn approval(cx: &mut Saga, submission: Submission, patience: Duration) -> Result<Publication, Refusal> {
        let slot = reserve_slot(cx, &submission).await?;
        match signal::<Decision>(cx).within(patience).await {
            Some(Decision::Approve) => {}
            Some(Decision::Reject { reason }) => return Err(Refusal::Rejected(reason)),
            None => return Err(Refusal::Expired),
        }
        Ok(publish(cx, slot, &submission).await?.into_inner())
    }
}

#[tokio::test]
async fn runs_that_waited_before_the_signal_asked_anybody_go_on() {
    let office = Office::open();
    let former = Engine::builder(office.client.store().clone(), office.gateway.gateway()).saga::<unasked::approval>();
    let former = former.start().await.unwrap();
    for id in ["tides", "ferns"] {
        let run = former.start(unasked::approval(submission(id), PATIENCE)).key(format!("{id}#1")).await.unwrap();
        wait_until!(run.status().await.unwrap().state == State::Waiting);
    }
    former.stop(PATIENCE).await;

    let _worker = office.worker();
    office.asking("moths").await;
    assert!(office.program(&["approve", "tides#1"]).output().await.unwrap().status.success());
    assert_eq!(saga(&office, "--as edda run send ferns#1 --value Approve --reason fine").await, ExitCode::SUCCESS);
    for key in ["tides#1", "ferns#1"] {
        assert!(matches!(ended(&office.desk.find(key).await.unwrap()).await, RunOutcome::Completed(_)), "{key}");
    }
}
