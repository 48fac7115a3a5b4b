//! A report speaks only for the attempts that began before its time, in every turn.

use super::{Failed, Go, Office, a_while, done, outcome, ship};
use crate::fixtures::{Act, FakeRemote, RemoteError};
use saga_core::journal::{Decision, Discrepancy, Reason};
use saga_core::operator::{Report, Reported, Role};
use saga_core::store::Store;
use saga_core::time::seconds;
use saga_core::{Engine, Handle, Made, RunOutcome, Saga, StepCx, Timestamp, UndoCx, again, saga, signal, step};
use saga_faults::wait_for;

#[step(compensable(undo = credit), not_idempotent, unknown = review, retry(times = 3, base = "1m", cap = "1m", jitter = false))]
pub async fn debit(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("debit", cx.key(), 1).await
}

pub async fn credit(cx: &UndoCx<FakeRemote>, _made: Made<'_, u64>) -> Result<(), RemoteError> {
    cx.env().act("credit", cx.undo_key(), -1).await.map(drop)
}

#[step(irreversible, not_idempotent, unknown = review, retriable)]
pub async fn remit(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("remit", cx.key(), 1).await
}

#[saga(version = 1, owner = "shop")]
pub async fn sale(cx: &mut Saga, turns: u32) -> Result<(), Failed> {
    debit(cx).await?;
    signal::<Go>(cx).forever().await;
    ship(cx).await?;
    if turns == 1 {
        return Ok(());
    }
    again(cx, sale(turns - 1)).await
}

#[saga(version = 1, owner = "shop")]
pub async fn remittance(cx: &mut Saga) -> Result<(), Failed> {
    remit(cx).await?;
    Ok(())
}

async fn report(office: &Office, report: Report) -> Reported {
    let reported = office.program(Role::Operator).report(report).await.unwrap();
    a_while().await;
    reported
}

/// A sale whose first debit is declined and whose second meets with `second`; its key, and a time between the two.
async fn retried(office: &Office, second: Act) -> (Engine<FakeRemote>, Handle<sale>, String, Timestamp) {
    office.remote.script("debit", &[Act::Busy, second]);
    let engine = office.worker().saga::<sale>().start().await.unwrap();
    let run = engine.start(sale(1)).await.unwrap();
    a_while().await;
    let between = office.store.now().await.unwrap();
    tokio::time::sleep(seconds(120)).await;
    assert_eq!(office.remote.count("debit"), 2);
    (engine, run, office.remote.keys("debit").remove(0), between)
}

#[tokio::test(start_paused = true)]
async fn the_failure_of_an_earlier_attempt_does_not_settle_a_later_one() {
    let office = Office::new();
    let (_engine, run, key, between) = retried(&office, Act::LoseReply).await;
    assert_eq!(report(&office, Report::not_applied::<debit>(&key).at(between)).await, Reported::Agrees);
    assert_eq!(office.review(run.run()).await.reason, Reason::UnknownOutcome);

    let now = office.store.now().await.unwrap();
    assert_eq!(report(&office, Report::not_applied::<debit>(&key).at(now)).await, Reported::Settles { run: run.run() });
    assert!(matches!(outcome!(run), RunOutcome::Refused(_)));
}

#[tokio::test(start_paused = true)]
async fn a_failure_that_fits_several_attempts_is_left_to_a_person() {
    let office = Office::new();
    let (_engine, run, key, _) = retried(&office, Act::LoseReply).await;
    let failed = || Report::not_applied::<debit>(&key);
    for unclear in [failed(), failed().at(Timestamp(1))] {
        let reported = report(&office, unclear).await;
        assert!(format!("{reported:?}").starts_with("Inconclusive"), "{reported:?}");
        assert_eq!(office.review(run.run()).await.reason, Reason::UnknownOutcome);
    }
    let history = office.anna().run(run.run(), false).await.unwrap().moments;
    assert!(history.last().unwrap().words.contains("which of its 2 attempts"), "{history:?}");
}

#[tokio::test(start_paused = true)]
async fn a_late_failure_of_an_earlier_attempt_does_not_stop_a_paid_sale() {
    let office = Office::new();
    let (_engine, run, key, between) = retried(&office, Act::Apply).await;
    assert_eq!(report(&office, Report::not_applied::<debit>(&key).at(between)).await, Reported::Agrees);
    run.send(Go).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
}

#[tokio::test(start_paused = true)]
async fn a_repeated_failure_sends_nothing_again_even_if_the_providers_clock_is_ahead() {
    let office = Office::new();
    office.remote.script("remit", &[Act::LoseRequest, Act::LoseReply]);
    let engine = office.worker().saga::<remittance>().start().await.unwrap();
    let run = engine.start(remittance()).await.unwrap();
    let key = wait_for!(office.remote.keys("remit").pop());
    a_while().await;
    let ahead = office.store.now().await.unwrap().plus(seconds(600));
    for _ in 0..3 {
        report(&office, Report::not_applied::<remit>(&key).at(ahead).evidence("evt_1")).await;
        assert_eq!(office.remote.count("remit"), 2);
    }
    assert_eq!(office.review(run.run()).await.reason, Reason::UnknownOutcome);
}

#[tokio::test(start_paused = true)]
async fn an_effect_of_an_attempt_that_counted_as_failed_is_reviewed_as_doubled() {
    for second in [Act::Apply, Act::LoseReply] {
        let office = Office::new();
        let (_engine, run, key, between) = retried(&office, second).await;
        report(&office, Report::applied::<debit>(&key, &7).at(between)).await;
        let [review] = &office.reviews(run.run()).await[..] else { panic!("one review after {second:?}") };
        assert_eq!(review.last.code.as_deref(), Some(Discrepancy::AmountDiffers.name()));
    }
}

#[tokio::test(start_paused = true)]
async fn two_reports_with_different_outputs_open_a_review_also_before_a_worker_has_taken_the_first() {
    let office = Office::new();
    let (engine, run, key, _) = retried(&office, Act::LoseReply).await;
    engine.stop(seconds(1)).await;
    for output in [1, 2] {
        report(&office, Report::applied::<debit>(&key, &output)).await;
    }
    let _engine = office.worker().saga::<sale>().start().await.unwrap();
    a_while().await;
    let [review] = &office.reviews(run.run()).await[..] else { panic!("one review") };
    assert!(review.last.message.contains("may be there twice"), "{review:?}");
    assert_eq!(report(&office, Report::applied::<debit>(&key, &1)).await, Reported::Agrees);
}

#[tokio::test(start_paused = true)]
async fn each_turn_takes_its_own_reports() {
    let office = Office::new();
    office.remote.always("debit", Act::LoseReply);
    let engine = office.worker().saga::<sale>().start().await.unwrap();
    let run = engine.start(sale(2)).await.unwrap();
    for _ in 0..2 {
        a_while().await;
        report(&office, Report::applied::<debit>(office.remote.keys("debit").pop().unwrap(), &7)).await;
        run.send(Go).await.unwrap();
    }
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
}

#[tokio::test(start_paused = true)]
async fn a_missing_payment_of_an_earlier_turn_pauses_the_current_one() {
    let office = Office::new();
    let engine = office.worker().saga::<sale>().start().await.unwrap();
    let run = engine.start(sale(2)).await.unwrap();
    run.send(Go).await.unwrap();
    a_while().await;
    report(&office, Report::not_applied::<debit>(office.remote.keys("debit").remove(0))).await;
    run.send(Go).await.unwrap();
    a_while().await;
    assert_eq!(office.remote.count("ship"), 1);

    let (anna, review) = (office.anna(), office.review(run.run()).await.review);
    done(anna.decide(run.run(), review, Decision::MarkUndone, "paid", None).await.unwrap());
    done(anna.resume_run(run.status().await.unwrap().run, "").await.unwrap());
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
}

#[tokio::test(start_paused = true)]
async fn a_payment_that_goes_missing_again_after_its_correction_is_reviewed_again() {
    let office = Office::new();
    let (engine, anna) = (office.worker().saga::<sale>().start().await.unwrap(), office.anna());
    let run = engine.start(sale(1)).await.unwrap();
    let mut bounces = Vec::new();
    for (event, is_dated) in [("evt_1", true), ("", true), ("evt_3", false)] {
        a_while().await;
        let bounce = Report::not_applied::<debit>(office.remote.keys("debit").remove(0)).evidence(event);
        bounces.push(if is_dated { bounce.at(office.store.now().await.unwrap()) } else { bounce });
        report(&office, bounces.last().unwrap().clone()).await;
        assert!(anna.is_paused(run.run()).await.unwrap(), "bounce {}", bounces.len());
        let review = office.review(run.run()).await.review;
        done(anna.decide(run.run(), review, Decision::MarkUndone, "collected again", None).await.unwrap());
        done(anna.resume_run(run.run(), "").await.unwrap());
    }
    for repeated in bounces {
        report(&office, repeated).await;
    }
    run.send(Go).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed(()));
    assert_eq!(office.reviews(run.run()).await, []);
}

#[saga(version = 1, owner = "shop")]
pub async fn collection(cx: &mut Saga) -> Result<(), Failed> {
    debit(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn delegated(cx: &mut Saga) -> Result<bool, Failed> {
    let is_paid = saga_core::child(cx, collection()).await.is_ok();
    signal::<Go>(cx).forever().await;
    Ok(is_paid)
}

#[tokio::test(start_paused = true)]
async fn a_report_about_an_abandoned_child_opens_a_review_unless_it_confirms_the_mark() {
    for (is_marked_there, is_there) in [(false, false), (false, true), (true, false), (true, true)] {
        let office = Office::new();
        office.remote.script("debit", &[Act::LoseReply]);
        let engine = office.worker().saga::<delegated>().saga::<collection>().start().await.unwrap();
        let parent = engine.start(delegated()).await.unwrap();
        a_while().await;
        let key = office.remote.keys("debit").remove(0);
        let child = key.split(':').next().unwrap().parse().unwrap();
        let output = saga_core::Payload::of(&()).unwrap();
        let mark = if is_marked_there { Decision::MarkApplied { output } } else { Decision::MarkNotApplied };
        for (run, decision) in [(child, Decision::Abandon), (parent.run(), mark)] {
            let (ada, review) = (office.person("ada", Role::Admin), office.review(run).await.review);
            done(ada.decide(run, review, decision, "checked", None).await.unwrap());
            a_while().await;
        }

        let news = if is_there { Report::applied::<debit>(&key, &1) } else { Report::not_applied::<debit>(&key) };
        assert_eq!(report(&office, news).await == Reported::Agrees, is_there == is_marked_there);
        assert_eq!(office.reviews(child).await.len(), usize::from(is_there != is_marked_there));
        parent.send(Go).await.unwrap();
        a_while().await;
        let is_paused = is_marked_there && !is_there;
        assert_eq!(parent.status().await.unwrap().state.is_terminal(), !is_paused);
    }
}

#[tokio::test(start_paused = true)]
async fn a_child_is_not_started_again_beside_its_open_parent() {
    let office = Office::new();
    let engine = office.worker().saga::<delegated>().saga::<collection>().start().await.unwrap();
    let parent = engine.start(delegated()).await.unwrap();
    a_while().await;
    let child = office.remote.keys("debit")[0].split(':').next().unwrap().parse().unwrap();
    let answer = office.anna().start_again(child, "{}", None, "once more").await.unwrap();
    super::refused(answer.unwrap_err(), &format!("it is a child of run {}", parent.run()));
}
