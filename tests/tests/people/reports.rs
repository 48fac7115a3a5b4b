//! The other side reports an effect: the report agrees, settles a doubt, or contradicts the journal.

use super::{Failed, Go, Office, a_while, charge, done, outcome, refused, ship};
use crate::fixtures::{Act, FakeRemote, reserve};
use saga_core::journal::{Decision, Reason};
use saga_core::operator::{Report, Reported, Role};
use saga_core::store::Store;
use saga_core::time::seconds;
use saga_core::{Engine, Handle, RunOutcome, Saga, saga, signal};
use saga_faults::wait_for;
use std::time::Duration;

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga, cents: u64) -> Result<u64, Failed> {
    reserve(cx, "a").await?;
    let paid = charge(cx, cents).await?.into_inner();
    signal::<Go>(cx).forever().await;
    ship(cx).await?;
    Ok(paid)
}

/// An order whose charge meets with `act`, and the key of that charge.
async fn charged(office: &Office, act: Act) -> (Engine<FakeRemote>, Handle<order>, String) {
    office.remote.script("charge", &[act]);
    let engine = office.worker().saga::<order>().start().await.unwrap();
    let run = engine.start(order(50_000)).await.unwrap();
    let key = wait_for!(office.remote.keys("charge").pop());
    a_while().await;
    (engine, run, key)
}

async fn report(office: &Office, report: Report) -> Reported {
    office.program(Role::Operator).report(report).await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_report_ends_an_unknown_outcome_without_a_person_however_often_it_comes() {
    let office = Office::new();
    let (_engine, run, key) = charged(&office, Act::LoseReply).await;
    assert_eq!(office.review(run.run()).await.reason, Reason::UnknownOutcome);
    for _ in 0..2 {
        assert_eq!(report(&office, Report::applied::<charge>(&key, &41)).await, Reported::Settles { run: run.run() });
    }
    a_while().await;
    assert_eq!(office.reviews(run.run()).await, []);
    run.send(Go).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(41));
    assert_eq!(report(&office, Report::applied::<charge>(&key, &41)).await, Reported::Agrees);
    assert_eq!(office.remote.sent(), ["reserve", "charge", "ship"]);
}

#[tokio::test(start_paused = true)]
async fn a_report_that_nothing_was_applied_undoes_the_earlier_steps() {
    let office = Office::new();
    let (_engine, run, key) = charged(&office, Act::LoseRequest).await;
    report(&office, Report::not_applied::<charge>(&key)).await;
    assert!(matches!(outcome!(run), RunOutcome::Refused(_)));
    assert_eq!(office.remote.sent(), ["reserve", "charge", "unreserve"]);

    // The other side takes its word back.
    assert!(matches!(report(&office, Report::applied::<charge>(&key, &1)).await, Reported::Contradicts { .. }));
}

#[tokio::test(start_paused = true)]
async fn a_report_may_overtake_the_reply() {
    let office = Office::new();
    let (_engine, run, key) = charged(&office, Act::Hold).await;
    report(&office, Report::applied::<charge>(&key, &7)).await;
    a_while().await;
    office.remote.release("charge");
    run.send(Go).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(7));
    assert_eq!((office.remote.count("charge"), office.reviews(run.run()).await.len()), (1, 0));
}

#[tokio::test(start_paused = true)]
async fn money_that_arrives_after_its_undo_opens_one_review_which_outlives_the_run() {
    let office = Office::new();
    let (_engine, run, key) = charged(&office, Act::LoseRequest).await;
    let (doubt, anna) = (office.review(run.run()).await, office.anna());
    let carl = office.person("carl", Role::Approver);
    let decide_together = async |review: u32, decision: Decision| {
        anna.decide(run.run(), review, decision, "asked the bank", None).await.unwrap();
        let at = office.review(run.run()).await.proposed.expect("a large sum needs two").at;
        done(carl.approve(run.run(), review, at, "", None).await.unwrap());
    };
    decide_together(doubt.review, Decision::Compensate).await;
    assert!(matches!(outcome!(run), RunOutcome::Refused(_)));

    let first = report(&office, Report::applied::<charge>(&key, &7)).await;
    assert_eq!(report(&office, Report::applied::<charge>(&key, &7)).await, first);
    let [review] = &office.reviews(run.run()).await[..] else { panic!("one review") };
    assert_eq!(first, Reported::Contradicts { run: run.run(), review: review.review });
    assert_eq!((review.reason, review.owner.as_str()), (Reason::Discrepancy, "payments"));

    let ada = office.person("ada", Role::Admin);
    a_while().await;
    assert_eq!(ada.purge(seconds(1), "old").await.unwrap().unwrap(), [], "its review is open");
    decide_together(review.review, Decision::MarkUndone).await;
    assert_eq!(office.reviews(run.run()).await, []);
    a_while().await;
    assert_eq!(ada.purge(seconds(1), "old").await.unwrap().unwrap(), [run.run()]);
}

#[tokio::test(start_paused = true)]
async fn a_late_report_of_an_effect_that_was_undone_agrees_unless_the_effect_is_younger_than_the_undo() {
    let office = Office::new();
    let (_engine, run, key) = charged(&office, Act::Apply).await;
    let before = office.store.run(run.run()).await.unwrap().unwrap().updated;
    done(office.anna().cancel(run.run(), "x").await.unwrap());
    drop(outcome!(run));
    let applied = || Report::applied::<charge>(&key, &7);
    assert_eq!(report(&office, applied()).await, Reported::Agrees);
    assert_eq!(report(&office, applied().at(before)).await, Reported::Agrees);
    assert!(matches!(report(&office, applied().at(before.plus(seconds(60)))).await, Reported::Contradicts { .. }));
}

/// The refund fails later. Its retry has the same key, so it only gets the first answer again.
#[tokio::test(start_paused = true)]
async fn money_that_is_reported_between_two_attempts_of_its_undo_opens_a_review() {
    for (first_attempt, is_delivered_late, reviews) in
        [(Act::LoseReply, false, 1), (Act::LoseReply, true, 1), (Act::Busy, false, 0), (Act::Busy, true, 0)]
    {
        let office = Office::new();
        office.remote.script("refund", &[first_attempt]);
        let (_engine, run, key) = charged(&office, Act::Apply).await;
        done(office.anna().cancel(run.run(), "x").await.unwrap());
        wait_for!(office.remote.keys("refund").pop());
        tokio::time::sleep(Duration::from_millis(1)).await;
        assert_eq!(office.remote.keys("refund").len(), 1);
        let event = Report::applied::<charge>(&key, &7).at(office.store.now().await.unwrap());
        if is_delivered_late {
            drop(outcome!(run));
        }
        report(&office, event).await;
        drop(outcome!(run));
        assert_eq!(office.reviews(run.run()).await.len(), reviews, "{first_attempt:?}, late: {is_delivered_late}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_run_does_not_ship_on_a_payment_that_the_other_side_denies() {
    let office = Office::new();
    let (_engine, run, key) = charged(&office, Act::Apply).await;
    assert!(matches!(report(&office, Report::not_applied::<charge>(&key)).await, Reported::Contradicts { .. }));
    run.send(Go).await.unwrap();
    a_while().await;
    assert_eq!(office.remote.count("ship"), 0);
    let (anna, review) = (office.anna(), office.review(run.run()).await.review);
    refused(anna.resume_run(run.run(), "").await.unwrap(), &format!("settle review {review} first"));
    anna.decide(run.run(), review, Decision::MarkUndone, "paid by transfer", None).await.unwrap();
    let at = office.review(run.run()).await.proposed.unwrap().at;
    done(office.person("carl", Role::Approver).approve(run.run(), review, at, "", None).await.unwrap());
    done(anna.resume_run(run.run(), "").await.unwrap());
    assert_eq!(outcome!(run), RunOutcome::Completed(7));
}

#[tokio::test(start_paused = true)]
async fn a_report_that_comes_while_no_worker_runs_is_taken_up_later() {
    let office = Office::new();
    let (engine, run, key) = charged(&office, Act::LoseReply).await;
    engine.stop(seconds(1)).await;
    report(&office, Report::applied::<charge>(&key, &9)).await;
    let engine = office.worker().saga::<order>().start().await.unwrap();
    let run = engine.run::<order>(run.run()).await.unwrap();
    run.send(Go).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(9));
}

#[tokio::test(start_paused = true)]
async fn a_person_a_viewer_and_a_key_of_no_run_change_nothing_and_are_recorded() {
    let office = Office::new();
    let (_engine, run, key) = charged(&office, Act::LoseReply).await;
    for who in [office.person("ada", Role::Admin), office.program(Role::Viewer)] {
        assert!(matches!(who.report(Report::applied::<charge>(&key, &7)).await.unwrap(), Reported::Refused { .. }));
    }
    for report_of in [Report::applied::<charge>("ch_1", &7), Report::applied::<ship>(&key, &7)] {
        assert_eq!(report(&office, report_of).await, Reported::UnknownKey);
    }
    a_while().await;
    assert_eq!(office.review(run.run()).await.reason, Reason::UnknownOutcome);
    assert_eq!(office.record().await, ["ada", "bank", "bank", "bank"].map(|who| format!("{who} report refused")));
}
