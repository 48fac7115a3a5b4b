//! Contract tests against a fake store of records, whose replies and lag differ from those of a payment service.

use crate::contracts::rows;
use saga_core::testing::Experiment::*;
use saga_core::testing::Verdict::*;
use saga_core::testing::{ContractReport, contract, contract_with};
use saga_core::time::seconds;
use saga_core::{CheckResult, KeyForm, PlainFailure, StepCx, StepOutput, UndoCx, step};
use std::error::Error;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::time::{Instant, sleep};

#[derive(Clone, Default)]
struct Records {
    /// How long a new record, and a removal, take to reach `visible`.
    lag: Duration,
    removal_lag: Duration,
    /// Each change has a name, +1 or -1, and the time at which it becomes visible.
    changes: Arc<Mutex<Vec<(String, i64, Instant)>>>,
}

impl Records {
    fn lagging() -> Records {
        Records { lag: seconds(2), removal_lag: seconds(2), ..Records::default() }
    }

    /// Adds a record, and returns a new revision number.
    fn add(&self, name: &str) -> usize {
        let changes = &mut *self.changes.lock().unwrap();
        changes.push((name.to_owned(), 1, Instant::now() + self.lag));
        changes.len()
    }

    fn subtract(&self, name: &str) {
        self.changes.lock().unwrap().push((name.to_owned(), -1, Instant::now() + self.removal_lag));
    }

    fn remove(&self, name: &str) {
        (0..self.stored(name)).for_each(|_| self.subtract(name));
    }

    fn sum(&self, is_included: impl Fn(&str, Instant) -> bool) -> i64 {
        let changes = self.changes.lock().unwrap();
        changes.iter().filter(|(name, _, at)| is_included(name, *at)).map(|(_, change, _)| change).sum()
    }

    fn stored(&self, name: &str) -> i64 {
        self.sum(|other, _| other == name)
    }

    fn visible(&self, name: &str) -> bool {
        self.sum(|other, at| other == name && at <= Instant::now()) > 0
    }

    fn was_used(&self, name: &str) -> bool {
        self.changes.lock().unwrap().iter().any(|(other, ..)| other == name)
    }

    /// Removes a record, and reserves its name.
    fn retire(&self, name: &str) {
        self.remove(name);
        self.changes.lock().unwrap().push((name.to_owned(), 0, Instant::now()));
    }
}

async fn count(cx: &StepCx<Records>) -> Result<i64, Box<dyn Error>> {
    Ok(cx.env().sum(|_, at| at <= Instant::now()))
}

#[track_caller]
fn assert_clean(report: &ContractReport) {
    assert!(report.is_ok() && report.left_behind.is_empty(), "{report}");
}

#[track_caller]
fn assert_advice(report: &ContractReport, experiment: saga_core::testing::Experiment, expected: &str) {
    let row = report.findings.iter().find(|row| row.experiment == experiment).unwrap();
    assert!(row.advice.as_ref().is_some_and(|advice| advice.contains(expected)), "{report}");
}

/// Answers a used key with a conflict, which the HTTP client classifies as unknown.
#[step(compensable(undo = retire), idempotent(key))]
async fn create(cx: &StepCx<Records>) -> Result<(), PlainFailure> {
    if cx.env().was_used(cx.key()) {
        return Err(PlainFailure::unknown("409 Conflict"));
    }
    cx.env().add(cx.key());
    Ok(())
}

async fn retire(cx: &UndoCx<Records>, _: StepOutput<'_, ()>) -> Result<(), PlainFailure> {
    cx.env().retire(cx.effect_key());
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_conflict_for_a_used_key_is_correct() {
    for records in [Records::default(), Records::lagging()] {
        assert_clean(&contract(records, create).effects(count).run().await);
    }
}

#[step(no_undo, idempotent(key))]
async fn fail_after_the_first(cx: &StepCx<Records>, has_effect: bool) -> Result<(), PlainFailure> {
    let is_first = cx.env().sum(|_, _| true) == 0;
    if is_first || has_effect {
        cx.env().add(cx.key());
    }
    if is_first { Ok(()) } else { Err(PlainFailure::unknown("connection reset")) }
}

#[tokio::test(start_paused = true)]
async fn an_outage_is_not_mistaken_for_deduplication() {
    let report = contract(Records::default(), |cx| fail_after_the_first(cx, false)).effects(count).run().await;
    assert_eq!(report.verdict(SentTwice), Failed, "{report}");
}

#[tokio::test(start_paused = true)]
async fn a_duplicate_that_fails_after_its_effect_is_a_violation() {
    let report = contract(Records::default(), |cx| fail_after_the_first(cx, true)).effects(count).run().await;
    assert_eq!(report.verdict(SentTwice), Violated, "{report}");
}

/// Returns whether the record is new, as a `PUT` does with 201 and 200.
#[step(verifiable(check = get), idempotent)]
async fn put(cx: &StepCx<Records>, name: String) -> Result<bool, PlainFailure> {
    let is_new = cx.env().stored(&name) == 0;
    is_new.then(|| cx.env().add(&name));
    Ok(is_new)
}

async fn get(cx: &StepCx<Records>, name: String) -> Result<CheckResult<bool>, PlainFailure> {
    Ok(if cx.env().visible(&name) { CheckResult::Applied(true) } else { CheckResult::NotApplied })
}

fn fresh_names() -> impl FnMut() -> String {
    let mut numbers = 0..;
    move || format!("record {}", numbers.next().unwrap())
}

#[tokio::test(start_paused = true)]
async fn another_reply_to_a_repeated_put_is_no_violation() {
    let mut name = fresh_names();
    let report = contract(Records::default(), |cx| put(cx, name())).effects(count).run().await;
    assert_eq!(rows(&report, Holds), [SentTwice, CheckSeesEffect, CheckSeesNothing], "{report}");
    assert_eq!(report.left_behind.len(), 2, "{report}");

    // It may be a second effect, though, so only a count or an explicit `allow` passes.
    let report = contract(Records::default(), |cx| put(cx, name())).allow_unobserved().run().await;
    assert_eq!((report.verdict(SentTwice), report.is_ok()), (NotObserved, false), "{report}");
    contract(Records::default(), |cx| put(cx, name())).allow(SentTwice).prove().await;
}

#[step(compensable(undo = delete), verifiable(check = exists), idempotent, unknown = review)]
async fn upsert(cx: &StepCx<Records>, name: String) -> Result<(), PlainFailure> {
    (cx.env().stored(&name) == 0).then(|| cx.env().add(&name));
    Ok(())
}

async fn delete(cx: &UndoCx<Records>, name: String, _: StepOutput<'_, ()>) -> Result<(), PlainFailure> {
    cx.env().remove(&name);
    Ok(())
}

async fn exists(cx: &StepCx<Records>, name: String) -> Result<CheckResult<()>, PlainFailure> {
    Ok(if cx.env().visible(&name) { CheckResult::Applied(()) } else { CheckResult::NotApplied })
}

#[tokio::test(start_paused = true)]
async fn repeated_inputs_are_blamed_on_the_test() {
    let mut name = fresh_names();
    assert_clean(&contract(Records::default(), |cx| upsert(cx, name())).effects(count).run().await);

    let report = contract(Records::default(), |cx| upsert(cx, "same".to_owned())).effects(count).run().await;
    assert_eq!(rows(&report, NotObserved), [CheckSeesNothing, UndoOfNothing], "{report}");
    assert_advice(&report, UndoOfNothing, "new inputs");
}

/// Deduplicates by a lookup, which fails while the lookup lags.
#[step(verifiable(check = search, settle = "3s"), idempotent(key))]
async fn search_then_create(cx: &StepCx<Records>) -> Result<(), PlainFailure> {
    (!cx.env().visible(cx.key())).then(|| cx.env().add(cx.key()));
    Ok(())
}

async fn search(cx: &StepCx<Records>) -> Result<CheckResult<()>, PlainFailure> {
    exists(cx, cx.effect_key().to_owned()).await
}

#[tokio::test(start_paused = true)]
async fn a_retry_that_outruns_a_lagging_lookup_is_found() {
    contract(Records::default(), search_then_create).effects(count).prove().await;
    let report = contract(Records::lagging(), search_then_create).effects(count).run().await;
    assert_eq!(rows(&report, Violated), [SentTwice], "{report}");
}

#[derive(Clone, Copy, serde::Serialize, serde::Deserialize)]
enum Mistake {
    SearchesFirst,
    ReadsFirst,
    SubtractsAgain,
    ConflictsAgain,
    RefusesAgain,
    ShortKey,
    Panics,
    DoesNothing,
}

#[step(compensable(undo = undo_with), idempotent(key))]
async fn insert(cx: &StepCx<Records>, _undo: Mistake) -> Result<(), PlainFailure> {
    (!cx.env().was_used(cx.key())).then(|| cx.env().add(cx.key()));
    Ok(())
}

async fn undo_with(cx: &UndoCx<Records>, mistake: Mistake, made: StepOutput<'_, ()>) -> Result<(), PlainFailure> {
    let (records, key, is_known) = (cx.env(), cx.effect_key(), matches!(made, StepOutput::Known(())));
    let is_repeated = is_known && records.stored(key) == 0;
    match mistake {
        Mistake::SearchesFirst if !is_known && records.was_used(key) && !records.visible(key) => {}
        Mistake::ReadsFirst if is_known && !records.visible(key) => {}
        Mistake::SubtractsAgain if is_repeated => records.subtract(key),
        Mistake::ConflictsAgain if is_repeated => return Err(PlainFailure::unknown("409 Conflict")),
        Mistake::RefusesAgain if is_repeated => return Err(PlainFailure::refused("404 Not Found")),
        Mistake::ShortKey if !is_known => records.retire(&cx.effect_key_in(KeyForm::Short)),
        Mistake::Panics if !is_known => panic!("no output"),
        Mistake::DoesNothing => {}
        _ => records.retire(key),
    }
    Ok(())
}

async fn with_undo(records: Records, mistake: Mistake) -> ContractReport {
    contract(records, |cx| insert(cx, mistake)).effects(count).run().await
}

#[tokio::test(start_paused = true)]
async fn an_undo_that_outruns_its_lagging_lookup_is_found() {
    assert_clean(&with_undo(Records::default(), Mistake::SearchesFirst).await);
    let report = with_undo(Records::lagging(), Mistake::SearchesFirst).await;
    assert_eq!(rows(&report, Violated), [UndoAfterLostReply], "{report}");
    assert_advice(&report, UndoAfterLostReply, "settle");
}

#[tokio::test(start_paused = true)]
async fn an_undo_that_misses_a_new_effect_is_found() {
    assert_clean(&with_undo(Records::default(), Mistake::ReadsFirst).await);
    let report = with_undo(Records::lagging(), Mistake::ReadsFirst).await;
    assert_eq!(rows(&report, Violated), [UndoTwice], "{report}");
    assert_advice(&report, UndoTwice, "transient");
}

#[tokio::test(start_paused = true)]
async fn a_slow_second_refund_is_found_and_listed() {
    let report = with_undo(Records { removal_lag: seconds(2), ..Records::default() }, Mistake::SubtractsAgain).await;
    assert_eq!(rows(&report, Violated), [UndoTwice], "{report}");
    assert!(matches!(&report.left_behind[..], [line] if line.contains("1 below its start")), "{report}");
}

#[tokio::test(start_paused = true)]
async fn a_replayed_reply_is_not_listed_as_an_effect() {
    let report = with_undo(Records::default(), Mistake::RefusesAgain).await;
    assert_eq!((rows(&report, Violated), report.left_behind.len()), (vec![UndoTwice], 0), "{report}");
}

#[tokio::test(start_paused = true)]
async fn an_undo_that_fails_gets_the_advice_for_its_cause() {
    assert_advice(&with_undo(Records::default(), Mistake::ConflictsAgain).await, UndoTwice, "already undone");
    assert_advice(&with_undo(Records::default(), Mistake::ShortKey).await, UndoAfterLostReply, "in the form");
    let report = with_undo(Records::default(), Mistake::Panics).await;
    assert_advice(&report, UndoAfterLostReply, "instead of panicking");
    assert_eq!((report.verdict(UndoAfterLostReply), report.left_behind.len()), (Failed, 0), "{report}");
}

#[tokio::test(start_paused = true)]
async fn lagging_earlier_steps_do_not_disturb_the_count() {
    let test = contract_with(Records::lagging(), async |test| {
        test.call(create).run().await?;
        sleep(seconds(1)).await;
        Ok(test.call(create))
    });
    assert_clean(&test.effects(count).run().await);
}

#[tokio::test(start_paused = true)]
async fn the_undo_of_an_earlier_step_does_not_hide_a_leftover() {
    let records = Records::default();
    let test = contract_with(records.clone(), async |test| {
        test.call(create).run().await?;
        Ok(test.call(|cx| insert(cx, Mistake::DoesNothing)))
    });
    let report = test.effects(count).run().await;
    assert_eq!(i64::try_from(report.left_behind.len()), Ok(records.sum(|_, _| true)), "{report}");
}

#[step(read_only, idempotent)]
async fn preview(cx: &StepCx<Records>) -> Result<(), PlainFailure> {
    cx.env().add(cx.key());
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_lagging_effect_of_a_read_only_step_is_found() {
    let report = contract(Records::lagging(), preview).effects(count).run().await;
    assert_eq!((report.verdict(SentTwice), report.left_behind.len()), (Violated, 1), "{report}");
}

#[step(compensable(undo = remove), idempotent(key), timeout = "1s", allow(misused_key))]
async fn slow(cx: &StepCx<Records>) -> Result<(), PlainFailure> {
    let (records, key) = (cx.env().clone(), cx.key().to_owned());
    let request = tokio::spawn(async move {
        sleep(seconds(60)).await;
        records.add(&key);
    });
    request.await.map_err(|error| PlainFailure::unknown(error.to_string()))
}

async fn remove(cx: &UndoCx<Records>, _: StepOutput<'_, ()>) -> Result<(), PlainFailure> {
    cx.env().remove(cx.effect_key());
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_request_that_may_still_arrive_is_listed() {
    let report = contract(Records::default(), slow).effects(count).run().await;
    assert_advice(&report, SentTwice, "`timeout`");
    assert!(matches!(&report.left_behind[..], [line] if line.contains("may still arrive")), "{report}");
}

#[step(compensable(undo = remove), idempotent(key))]
async fn misread(cx: &StepCx<Records>) -> Result<(), PlainFailure> {
    cx.env().add(cx.key());
    Err(PlainFailure::refused("missing field `id`"))
}

#[tokio::test(start_paused = true)]
async fn an_effect_of_a_refused_step_is_listed() {
    let report = contract(Records::default(), misread).effects(count).run().await;
    assert_eq!((report.verdict(SentTwice), report.left_behind.len()), (Failed, 1), "{report}");
}

#[step(compensable(undo = remove), idempotent(key), allow(misused_key))]
async fn constant_key(cx: &StepCx<Records>) -> Result<(), PlainFailure> {
    let key = cx.key().rsplit(':').next().unwrap();
    (!cx.env().was_used(key)).then(|| cx.env().add(key));
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn a_key_that_all_calls_share_is_not_blamed_on_the_count() {
    assert_advice(&contract(Records::default(), constant_key).effects(count).run().await, UndoTwice, "`cx.key()`");
}
