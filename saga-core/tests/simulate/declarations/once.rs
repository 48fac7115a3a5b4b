//! The claims of `once`, under faults, competition, deploys and archiving.

use super::*;
use saga_core::{first, join, start_detached};

#[step(compensable(undo = refund), idempotent, once(payment = invoice))]
pub async fn charge(_cx: &StepCx, invoice: u32) -> Result<u32, PlainFailure> {
    Ok(invoice)
}

pub async fn refund(_cx: &UndoCx, _invoice: u32, _made: StepOutput<'_, u32>) -> Result<(), PlainFailure> {
    Ok(())
}

#[step(irreversible, idempotent, once(payment = invoice))]
pub async fn wire(_cx: &StepCx, invoice: u32) -> Result<u32, PlainFailure> {
    Ok(invoice)
}

#[saga(version = 1, owner = "billing")]
pub async fn payout(cx: &mut Saga, invoice: u32) -> Result<u32, PlainFailure> {
    Ok(*wire(cx, invoice).await?)
}

#[test]
fn a_competing_run_gets_a_review_whatever_fails() {
    let summary = explore(|| payout(7)).everything().faults(1).prove();
    let events = ["compete", "separate-claims", "adopt", "mark", "retry", "keep", "release-claim"];
    assert_reaches(&summary, &events, &["completed, there: wire", "review (forward_exhausted), there: nothing"]);
    assert!(explore(|| payout(7)).faults(0).prove().skipped.contains(&"competition for `once` keys"));
}

#[test]
fn accepting_the_effect_of_the_holder_does_not_override_a_cancel() {
    let summary = explore(|| payout(7)).everything().replay("v2 0=compete 5=keep-0 6=cancel").unwrap();
    assert_reaches(&summary, &["keep"], &["cancelled, there: nothing"]);
}

/// A frozen worker resumes after another one has completed the run, and the competitor starts at its late commit.
#[test]
fn a_competitor_that_starts_after_the_run_has_ended_is_executed() {
    let setup = explore(|| payout(7)).events(2).faults(1);
    let summary = setup.replay("v3 0=separate-claims 2=freeze 9=compete").unwrap();
    assert_reaches(&summary, &["compete"], &["completed, there: wire"]);
}

#[test]
fn a_claim_survives_adoption_and_archiving() {
    assert_reaches(&explore(|| payout(7)).events(2).faults(0).prove(), &["archive", "adopt", "abandon"], &[]);
}

#[cfg(feature = "schedules")]
#[test]
fn the_runs_of_a_cron_schedule_compete() {
    let summary = explore(|| payout(7)).on_a_schedule(saga_core::schedule::Overlap::SideBySide).faults(0).prove();
    assert_reaches(&summary, &[], &["completed, there: wire; payout review (forward_exhausted), there: nothing"]);
}

#[saga(version = 1, owner = "billing")]
pub async fn rebill(cx: &mut Saga, refunds: bool) -> Result<u32, PlainFailure> {
    let charged = charge(cx, 7).await?;
    if refunds {
        undo(cx, charged).await?;
    }
    Ok(*wire(cx, 7).await?)
}

#[test]
fn only_an_undo_frees_the_key_for_another_step() {
    explore(|| rebill(true)).events(0).faults(1).walks(20, 1).prove();
    assert_opens(explore(|| rebill(false)).run(), "rebill", "once_conflict");
}

#[test]
fn a_run_completes_after_any_fault_in_a_write_to_its_register() {
    let setup = || explore(|| rebill(true)).everything();
    let trace = setup().check("it fails", |_| false).replay("v2 0=separate-claims").unwrap_err().to_string();
    let writes = Vec::from_iter(trace.lines().filter(|line| line.contains("the `once` claim of call")));
    assert_eq!(writes.len(), 3, "{trace}");
    for point in writes.iter().filter_map(|line| line.split_whitespace().next()) {
        for fault in ["late", "die-before", "die-after", "store-fails", "reply-lost", "freeze"] {
            let summary = setup().replay(&format!("v2 0=separate-claims {point}={fault}")).unwrap();
            assert_reaches(&summary, &[], &["completed, there: wire"]);
        }
    }
}

#[saga(version = 1, owner = "billing")]
pub async fn monthly(cx: &mut Saga, invoice: u32, stride: u32) -> Result<(), PlainFailure> {
    sleep(cx, hours(1)).await;
    wire(cx, invoice).await?;
    continue_as_new(cx, monthly(invoice + stride, stride)).await
}

#[saga(version = 1, owner = "billing")]
pub async fn handover(cx: &mut Saga) -> Result<(), PlainFailure> {
    wire(cx, 7).await?;
    start_detached(cx, payout(7)).await;
    Ok(())
}

#[test]
fn a_conflict_with_a_later_turn_or_a_detached_run_is_reported() {
    explore(|| monthly(7, 1)).everything().faults(0).prove();
    assert_opens(explore(|| monthly(7, 0)).run(), "monthly", "once_conflict");
    assert_opens(explore(handover).child::<payout>().run(), "payout", "once_conflict");
}

#[saga(version = 1, owner = "billing")]
pub async fn race(cx: &mut Saga, one: u32, other: u32) -> Result<u32, PlainFailure> {
    first!(cx, { Ok(*charge(cx, one).await?) }, { Ok(*charge(cx, other).await?) }).await
}

#[test]
fn racing_branches_can_share_a_key() {
    explore(|| race(7, 7)).events(0).faults(1).walks(20, 1).prove();
}

#[saga(version = 1, owner = "billing")]
pub async fn pair(cx: &mut Saga, one: u32, other: u32) -> Result<(u32, u32), PlainFailure> {
    join!(cx, { Ok(*charge(cx, one).await?) }, { Ok(*charge(cx, other).await?) }).await
}

#[test]
fn joined_branches_need_distinct_keys() {
    explore(|| pair(7, 8)).faults(1).prove();
    assert_opens(explore(|| pair(7, 7)).run(), "pair", "once_conflict");
}

#[saga(version = 1, owner = "billing")]
pub async fn bill(cx: &mut Saga, invoice: u32) -> Result<u32, PlainFailure> {
    Ok(*charge(cx, invoice).await?)
}

#[saga(version = 1, owner = "billing")]
pub async fn bills(cx: &mut Saga, one: u32, other: u32) -> Result<(u32, u32), PlainFailure> {
    join!(cx, { Ok(child(cx, bill(one)).await?) }, { Ok(child(cx, bill(other)).await?) }).await
}

#[test]
fn children_need_distinct_keys() {
    explore(|| bills(7, 8)).child::<bill>().faults(1).prove();
    assert_opens(explore(|| bills(7, 7)).child::<bill>().run(), "bill", "once_conflict");
    explore(|| bills(7, 7)).child::<bill>().allow_violation_reviews().faults(1).prove();
}

#[step(no_undo, idempotent, once(reminder = invoice))]
pub async fn remind(_cx: &StepCx, invoice: u32) -> Result<u32, PlainFailure> {
    Ok(invoice)
}

#[saga(version = 1, owner = "billing")]
pub async fn dunning(cx: &mut Saga) -> Result<(), PlainFailure> {
    remind(cx, 7).await?;
    sleep(cx, hours(1)).await;
    Ok(())
}

#[test]
fn a_conflict_after_a_rewind_is_accepted() {
    let summary = explore(dunning).everything().faults(0).prove();
    assert_reaches(&summary, &["rewind"], &["review (forward_exhausted), there: remind"]);
}

pub mod before {
    use saga_core::time::hours;
    use saga_core::{PlainFailure, Saga, StepCx, saga, sleep, step};

    #[step(irreversible, idempotent)]
    pub async fn wire(_cx: &StepCx, invoice: u32) -> Result<u32, PlainFailure> {
        Ok(invoice)
    }

    #[saga(version = 1, owner = "billing")]
    pub async fn slow_payout(cx: &mut Saga) -> Result<(), PlainFailure> {
        wire(cx, 7).await?;
        sleep(cx, hours(1)).await;
        Ok(())
    }
}

#[saga(version = 1, owner = "billing")]
pub async fn slow_payout(cx: &mut Saga) -> Result<(), PlainFailure> {
    wire(cx, 7).await?;
    sleep(cx, hours(1)).await;
    Ok(())
}

#[test]
fn a_deploy_can_add_once_to_a_run_with_effects() {
    let summary = explore(slow_payout).deploy_from(before::slow_payout).faults(0).walks(20, 1).prove();
    assert_reaches(&summary, &["deploy", "compete", "rollback"], &[]);
}

pub mod renamed_key {
    use saga_core::{PlainFailure, Saga, StepCx, continue_as_new, saga, sleep, step};

    #[step(irreversible, idempotent, once(transfer = invoice))]
    pub async fn wire(_cx: &StepCx, invoice: u32) -> Result<u32, PlainFailure> {
        Ok(invoice)
    }

    #[saga(version = 1, owner = "billing")]
    pub async fn monthly(cx: &mut Saga, invoice: u32, stride: u32) -> Result<(), PlainFailure> {
        sleep(cx, saga_core::time::hours(1)).await;
        wire(cx, invoice).await?;
        continue_as_new(cx, monthly(invoice + stride, stride)).await
    }
}

#[test]
fn a_deploy_that_changes_a_key_is_reported_in_a_later_turn() {
    let found = explore(|| renamed_key::monthly(7, 1)).deploy_from(|| monthly(7, 1)).faults(0).run().unwrap_err();
    assert!(found.fault.contains("`wire` does not reproduce the `once` key"), "{found}");
}
