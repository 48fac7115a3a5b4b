//! Abandoning a run loses no report and no pause that was accepted for it.

use super::reported_attempts::{collection, debit};
use super::{Failed, Go, Office, a_while, charge, done, outcome, ship};
use crate::fixtures::{Act, FakeRemote, RemoteError};
use saga_core::journal::{Decision, Discrepancy, Reason};
use saga_core::operator::{Report, Reported, Role};
use saga_core::time::seconds;
use saga_core::{Client, RunId, RunOutcome, Saga, StepCx, child, join, saga, signal, step};

async fn abandon(office: &Office, run: RunId) {
    let review = office.review(run).await.review;
    done(office.person("ada", Role::Admin).decide(run, review, Decision::Abandon, "checked", None).await.unwrap());
}

async fn assert_only_there(office: &Office, run: RunId) {
    let reviews = office.reviews(run).await;
    let codes: Vec<_> = reviews.iter().map(|review| review.last.code.as_deref()).collect();
    assert_eq!(codes, [Some(Discrepancy::OnlyThere.name())]);
}

#[tokio::test(start_paused = true)]
async fn a_report_that_is_accepted_after_the_decision_to_abandon_opens_a_review() {
    let office = Office::new();
    office.remote.script("debit", &[Act::LoseReply]);
    let engine = office.worker().saga::<collection>().start().await.unwrap();
    let run = engine.start(collection()).await.unwrap().run();
    a_while().await;
    engine.stop(seconds(1)).await;
    abandon(&office, run).await;
    let report = Report::applied::<debit>(&office.remote.keys("debit")[0], &1);
    assert_eq!(office.program(Role::Operator).report(report).await.unwrap(), Reported::Settles { run });

    let engine = office.worker().saga::<collection>().start().await.unwrap();
    a_while().await;
    assert_eq!(engine.run::<collection>(run).await.unwrap().status().await.unwrap().state.name(), "abandoned");
    assert_only_there(&office, run).await;
}

#[step(irreversible, not_idempotent, unknown = review, retriable, retry(times = 2, base = "1s"))]
pub async fn wire(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("wire", cx.key(), 1).await
}

#[saga(version = 1, owner = "shop")]
pub async fn wiring(cx: &mut Saga) -> Result<(), Failed> {
    ship(cx).await?;
    wire(cx).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_report_of_a_step_that_was_abandoned_after_its_retries_opens_a_review() {
    let office = Office::new();
    office.remote.always("wire", Act::Busy);
    let engine = office.worker().saga::<wiring>().start().await.unwrap();
    let run = engine.start(wiring()).await.unwrap().run();
    a_while().await;
    abandon(&office, run).await;
    a_while().await;

    let report = Report::applied::<wire>(&office.remote.keys("wire")[0], &1);
    assert_ne!(office.program(Role::Operator).report(report).await.unwrap(), Reported::Agrees);
    assert_only_there(&office, run).await;
}

#[saga(version = 1, owner = "shop")]
pub async fn waiting(cx: &mut Saga) -> Result<(), Failed> {
    let Go = signal::<Go>(cx).forever().await;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn supervising(cx: &mut Saga) -> Result<(), saga_core::PlainFailure> {
    join!(cx, { child(cx, waiting()).await.map(drop).map_err(super::plain) }, {
        debit(cx).await.map(drop).map_err(super::plain)
    })
    .await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_pause_that_the_abandoned_parent_never_took_does_not_hold_its_child() {
    for (is_quarantined, is_resumed) in [(false, false), (true, false), (true, true)] {
        let office = Office::new();
        office.remote.script("debit", &[Act::LoseReply]);
        let worker = || office.worker().saga::<supervising>().saga::<waiting>().start();
        let engine = worker().await.unwrap();
        let parent = engine.start(supervising()).await.unwrap().run();
        a_while().await;
        engine.stop(seconds(1)).await;
        let client = Client::new(office.store.clone());
        let child = client.inspect(parent).await.unwrap().steps().find_map(|(_, step)| step.child).unwrap().run;
        let ada = office.person("ada", Role::Admin);
        if is_quarantined {
            use saga_core::store::{QuarantineRequest, Store};
            let reason = Reason::DefinitionMissing;
            let quarantine = QuarantineRequest { run: parent, fence: None, reason, cause: "as told".to_owned() };
            office.store.quarantine(quarantine, seconds(3_600)).await.unwrap().unwrap();
            done(ada.pause_run(parent, "to look at it").await.unwrap());
            if is_resumed {
                done(ada.resume_run(parent, "").await.unwrap());
            }
            let review = saga_core::journal::QUARANTINE_REVIEW;
            done(ada.decide(parent, review, Decision::Abandon, "checked", None).await.unwrap());
        } else {
            abandon(&office, parent).await;
            done(ada.pause_run(parent, "to look at it").await.unwrap());
        }

        let _engine = worker().await.unwrap();
        let child = client.run::<waiting>(child).await.unwrap();
        child.send(Go).await.unwrap();
        assert_eq!(outcome!(child), RunOutcome::Completed(()));
    }
}

#[saga(version = 1, owner = "shop")]
pub async fn prepaid(cx: &mut Saga) -> Result<(), saga_core::PlainFailure> {
    charge(cx, 5).await.map_err(super::plain)?;
    child(cx, supervising()).await.map_err(super::plain)?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn the_resume_of_a_family_reaches_the_child_of_an_abandoned_run() {
    let office = Office::new();
    office.remote.script("debit", &[Act::LoseReply]);
    let engine = office.worker().saga::<prepaid>().saga::<supervising>().saga::<waiting>().start().await.unwrap();
    let root = engine.start(prepaid()).await.unwrap().run();
    a_while().await;
    let child_of = async |run| engine.inspect(run).await.unwrap().steps().find_map(|(_, step)| step.child).unwrap().run;
    let middle = child_of(root).await;
    let leaf = engine.run::<waiting>(child_of(middle).await).await.unwrap();
    let missing = Report::not_applied::<charge>(office.remote.keys("charge").remove(0));
    office.program(Role::Operator).report(missing).await.unwrap();
    a_while().await;
    abandon(&office, middle).await;
    a_while().await;

    let reviews = office.reviews(root).await;
    let review = reviews.iter().find(|review| review.reason == Reason::Discrepancy).unwrap().review;
    done(office.anna().decide(root, review, Decision::MarkUndone, "paid by transfer", None).await.unwrap());
    done(office.anna().resume_run(root, "").await.unwrap());
    leaf.send(Go).await.unwrap();
    assert_eq!(outcome!(leaf), RunOutcome::Completed(()));
}
