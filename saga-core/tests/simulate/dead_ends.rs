//! Attempts obey their backoff, and every action of a review leads somewhere.

use crate::sampling::sampled;
use crate::unproven::{ends_after, find, void, wire};
use saga_core::simulate::{World, explore};
use saga_core::time::{days, hours};
use saga_core::{PlainFailure, Saga, StepCx, all, saga, step};

#[step(irreversible, verifiable(check = find, settle = "1s"), not_idempotent, retry(max_attempts = 3, initial_interval = "1m", max_interval = "1h"))]
pub async fn post(cx: &StepCx<World>) -> Result<(), PlainFailure> {
    let key = cx.key().to_owned();
    let sent = cx.env().send(move |world| world.add(&key)).await;
    sent.map_err(|fault| PlainFailure::unknown(fault.to_string()).not_before(hours(1)))
}

#[saga(version = 1, owner = "office")]
pub async fn letter(cx: &mut Saga) -> Result<(), PlainFailure> {
    post(cx).await?;
    Ok(())
}

#[test]
fn a_resend_after_a_check_obeys_its_backoff() {
    explore(letter).environment(World::clone).output::<post>(|| ()).prove();
}

#[test]
fn a_resend_after_a_check_obeys_retry_after() {
    let ends = ends_after("throttled", |schedule| explore(letter).environment(World::clone).replay(schedule));
    assert_eq!(ends, ["completed, there: post"]);
}

#[step(irreversible, retriable, idempotent(key), retry(max_attempts = 1))]
pub async fn pay(cx: &StepCx<World>, supplier: u32) -> Result<u32, PlainFailure> {
    cx.env().apply(cx.key());
    Ok(supplier)
}

#[saga(version = 1, owner = "treasury")]
pub async fn payouts(cx: &mut Saga) -> Result<(), PlainFailure> {
    all!(cx, supplier in [1, 2] => { Ok::<_, PlainFailure>(pay(cx, supplier).await?.into_inner()) }).await?;
    Ok(())
}

#[test]
fn true_marks_do_not_strand_parallel_payouts() {
    let summary = sampled(explore(payouts).environment(World::clone).events(0)).prove();
    assert!(summary.events.contains_key("mark"), "{summary}");
}

#[saga(version = 1, owner = "treasury")]
pub async fn funded_payout(cx: &mut Saga) -> Result<(), PlainFailure> {
    wire(cx).await?;
    pay(cx, 1).await?;
    Ok(())
}

#[test]
fn a_mark_gets_past_a_stored_refusal() {
    let setup = || explore(funded_payout).environment(World::clone).everything().faults(1);
    for (action, end) in [("retry", "review (forward_exhausted), there: wire"), ("mark", "completed, there: wire, pay")]
    {
        let summary =
            setup().replay(&format!("4=stored-refusal 7={action}-0")).unwrap_or_else(|found| panic!("{found}"));
        assert_eq!(Vec::from_iter(summary.ends.keys()), [end]);
    }
    setup().prove();
}

#[step(compensable(undo = void, expires_after = "2h"), idempotent(key))]
pub async fn hold(cx: &StepCx<World>) -> Result<(), PlainFailure> {
    cx.env().apply(cx.key());
    Ok(())
}

#[saga(version = 1, owner = "shop", deadline = "1h")]
pub async fn rental(cx: &mut Saga) -> Result<(), PlainFailure> {
    hold(cx).await?;
    wire(cx).await?;
    Ok(())
}

#[test]
fn a_retry_sends_an_expired_undo() {
    // The lease of a dead worker outlasts `expires_after`.
    let summary = explore(rental).environment(World::clone).lease(days(1)).events(0).faults(1).prove();
    assert!(summary.ends.contains_key("review (undo_failed), there: hold"), "{summary}");
}
