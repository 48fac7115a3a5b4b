//! Operators answer waiting runs, send signals and start sagas.

use crate::fixtures::reserve;
use crate::harness::{Failed, Go, Harness, assert_done, assert_refused, let_workers_run, outcome};
use saga_core::journal::{Decision, Reason};
use saga_core::operator::{Answer, NewStart, Role};
use saga_core::store::RunQuery;
use saga_core::time::{minutes, seconds};
use saga_core::{Notice, Notifier, NotifyError, RunOutcome, Saga, Signal, saga, signal};
use serde::{Deserialize, Serialize};
use std::sync::{Arc, Mutex};

/// Should the article be published?
#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(ask = "editors", remind = "1m")]
pub struct Verdict {
    /// The rating, in stars.
    stars: u8,
    remark: Option<String>,
}

#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(ask = "board", approval = "two")]
pub struct Release(bool);

#[saga(version = 1, owner = "support", labels(title: String = title))]
pub async fn article(cx: &mut Saga, title: String) -> Result<Option<u8>, Failed> {
    reserve(cx, &title).await?;
    Ok(signal::<Verdict>(cx).within(minutes(10)).await.map(|verdict| verdict.stars))
}

#[saga(version = 1, owner = "support")]
pub async fn payout(cx: &mut Saga) -> Result<bool, Failed> {
    signal::<Go>(cx).forever().await;
    Ok(signal::<Release>(cx).forever().await.0)
}

#[derive(Clone, Default)]
struct Pager(Arc<Mutex<Vec<(String, u32)>>>);

impl Notifier for Pager {
    async fn notify(&self, notice: &Notice) -> Result<(), NotifyError> {
        self.0.lock().unwrap().push((notice.owner.clone(), notice.reminder));
        Ok(())
    }
}

#[tokio::test(start_paused = true)]
async fn an_answer_is_validated_delivered_and_audited() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<article>().start().await.unwrap();
    let run = engine.start(article("a".to_owned())).await.unwrap();
    let (review, anna) = (harness.review(run.id()).await, harness.anna());
    assert_eq!((review.reason, review.owner.as_str()), (Reason::AnswerWanted, "editors"));
    assert_eq!(run.status().await.unwrap().state.name(), "waiting", "such a review does not stop its run");

    let form = anna.answer_form(review.run, review.review).await.unwrap().unwrap();
    assert_eq!(form.fill(|name| (name == "stars").then(|| "300".to_owned())).unwrap_err().len(), 1);
    assert_refused(anna.answer(review.run, review.review, r#"{"stars":"many"}"#, "x").await.unwrap(), "`stars`");
    let value = form.fill(|name| (name == "stars").then(|| "4".to_owned())).unwrap();
    assert_refused(
        harness.person("eve", Role::Viewer).answer(review.run, review.review, &value, "x").await.unwrap(),
        "viewer",
    );
    assert_done(anna.answer(review.run, review.review, &value, "well written").await.unwrap());
    assert_eq!(outcome!(run), RunOutcome::Completed(Some(4)));

    let late = harness.person("bert", Role::Operator).answer(review.run, review.review, &value, "x").await.unwrap();
    assert!(matches!(&late, Answer::Already { by, .. } if by == "anna"), "{late}");
    assert_eq!(
        harness.audit_log().await,
        ["anna answer refused", "eve answer refused", "anna answer", "bert answer refused"]
    );
    assert!(anna.run(review.run, false).await.unwrap().deeds.iter().any(|record| record.deed.why == "well written"));
}

#[tokio::test(start_paused = true)]
async fn a_review_stays_open_exactly_as_long_as_its_run_waits() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<article>().start().await.unwrap();
    let mut runs = Vec::new();
    for _ in 0..3 {
        runs.push(engine.start(article("a".to_owned())).await.unwrap());
        harness.review(runs.last().unwrap().id()).await;
    }
    runs[0].send(Verdict { stars: 1, remark: None }).await.unwrap();
    assert_done(harness.anna().cancel(runs[1].id(), "withdrawn").await.unwrap());
    let_workers_run().await;
    let mut open = Vec::new();
    for run in &runs {
        open.push(harness.reviews(run.id()).await.len());
    }
    assert_eq!(open, [0, 0, 1]);
    tokio::time::sleep(minutes(10)).await;
    assert_eq!(outcome!(runs[2]), RunOutcome::Completed(None));
    assert_eq!(harness.reviews(runs[2].id()).await, []);
}

#[tokio::test(start_paused = true)]
async fn the_owner_is_reminded_until_the_answer_arrives() {
    let (harness, pager) = (Harness::new(), Pager::default());
    let worker = || harness.worker().saga::<article>().notify(pager.clone()).start();
    let (engine, _other) = (worker().await.unwrap(), worker().await.unwrap());
    let run = engine.start(article("a".to_owned())).await.unwrap();
    tokio::time::sleep(seconds(150)).await;
    let review = harness.review(run.id()).await;
    assert_done(harness.anna().answer(review.run, review.review, r#"{"stars":2}"#, "fine").await.unwrap());
    tokio::time::sleep(minutes(3)).await;
    assert_eq!(*pager.0.lock().unwrap(), [0, 1, 2].map(|reminder| ("editors".to_owned(), reminder)));
}

#[tokio::test(start_paused = true)]
async fn an_escalated_review_changes_owner_and_can_still_be_answered() {
    let (harness, pager) = (Harness::new(), Pager::default());
    let engine = harness.worker().saga::<article>().notify(pager.clone()).start().await.unwrap();
    let run = engine.start(article("a".to_owned())).await.unwrap();
    let (review, anna) = (harness.review(run.id()).await, harness.anna());
    let_workers_run().await;
    assert_done(
        anna.decide(review.run, review.review, Decision::Escalate { owner: "chief".to_owned() }, "", None)
            .await
            .unwrap(),
    );
    let_workers_run().await;
    assert_eq!(harness.review(run.id()).await.owner, "chief");
    assert_eq!(pager.0.lock().unwrap().last().unwrap().0, "chief");
    assert_done(anna.answer(review.run, review.review, r#"{"stars":5}"#, "fine").await.unwrap());
    assert_eq!(outcome!(run), RunOutcome::Completed(Some(5)));
}

#[tokio::test(start_paused = true)]
async fn one_person_cannot_send_a_signal_that_needs_two() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<payout>().start().await.unwrap();
    let (run, anna) = (engine.start(payout()).await.unwrap(), harness.person("anna", Role::Approver));
    assert_refused(anna.send(run.id(), "Release", "true", "x").await.unwrap(), "needs two people");
    assert_refused(anna.send(run.id(), "Og", "null", "x").await.unwrap(), "there are Go, Release");
    assert_refused(harness.person("eve", Role::Viewer).send(run.id(), "Go", "null", "x").await.unwrap(), "viewer");
    assert_done(anna.send(run.id(), "Go", "null", "by telephone").await.unwrap());

    let review = harness.review(run.id()).await;
    let Answer::Proposed { at } = anna.answer(review.run, review.review, "true", "checked").await.unwrap() else {
        panic!("expected a proposal, since one person's answer is not enough")
    };
    assert_refused(anna.approve(review.run, review.review, at, "", None).await.unwrap(), "second person");
    let carl = harness.person("carl", Role::Approver);
    for (approver, waiting) in [(&anna, 0), (&carl, 1)] {
        assert_eq!(approver.reviews_awaiting_approval(Default::default(), 9).await.unwrap().len(), waiting);
    }
    assert_done(carl.approve(review.run, review.review, at, "", None).await.unwrap());
    assert_eq!(outcome!(run), RunOutcome::Completed(true));
    assert!(harness.audit_log().await.contains(&"eve send refused".to_owned()));
}

#[tokio::test(start_paused = true)]
async fn a_person_starts_a_saga_from_its_typed_input() {
    let harness = Harness::new();
    let engine = harness.worker().saga::<article>().start().await.unwrap();
    let anna = harness.anna();
    let form = anna.start_form("article", None).await.unwrap().unwrap();
    let mut start = NewStart::new("article", form.fill(|_| Some("On <b>eels</b>".to_owned())).unwrap());
    start.key = Some("eels".to_owned());
    assert_refused(harness.person("eve", Role::Viewer).start(&start, "x").await.unwrap().unwrap_err(), "viewer");
    assert_refused(anna.start(&NewStart::new("article", "{}"), "x").await.unwrap().unwrap_err(), "`title` is missing");
    assert_refused(
        anna.start(&NewStart::new("articel", "{}"), "x").await.unwrap().unwrap_err(),
        "there are: article v1",
    );
    let run = anna.start(&start, "came by post").await.unwrap().unwrap();
    assert_refused(anna.start(&start, "again").await.unwrap().unwrap_err(), "belongs to run");
    assert_eq!(harness.review(run).await.reason, Reason::AnswerWanted);

    let labelled = RunQuery::default().label(article::title().is("On <b>eels</b>"));
    assert_eq!(anna.query_runs(labelled, saga_core::store::Page::first(9)).await.unwrap().len(), 1);
    // Starting the saga from code with the same key returns the existing run.
    assert_eq!(engine.start(article("On <b>eels</b>".to_owned())).key("eels").await.unwrap().id(), run);
    assert_eq!(harness.audit_log().await[0], "eve start refused");
}
