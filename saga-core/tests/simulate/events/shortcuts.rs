//! The paths that save commits: direct claims, free keys, spare permits, and decisions that survive a late signal.

use super::competition::deposit;
use super::*;
use saga_core::simulate::{Counterexample, End, explore};
use saga_core::{Limit, all, continue_as_new};

fn fail(_: &End) -> bool {
    false
}

/// Returns the choice points of a replay whose only violation is the check [`fail`].
#[track_caller]
fn trace(replayed: Result<Summary, Box<Counterexample>>) -> String {
    let found = replayed.unwrap_err();
    assert_eq!(found.fault, "not so: trace", "{found}");
    found.to_string()
}

/// Returns the number of the last choice point whose label ends with `label`.
#[track_caller]
fn last_position(trace: &str, label: &str) -> usize {
    let line = trace.lines().rfind(|line| line.trim_end_matches("go").trim_end().ends_with(label));
    line.and_then(|line| line.split_whitespace().next()?.parse().ok()).unwrap_or_else(|| panic!("{trace}"))
}

#[saga(version = 1, owner = "shop", keeps(two_payments))]
pub async fn grandparent(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, two_payments()).await?;
    continue_as_new(cx, grandparent()).await
}

#[saga(version = 1, owner = "shop")]
pub async fn two_payments(cx: &mut Saga) -> Result<(), PlainFailure> {
    all!(cx, _ in 0..2 => { Ok::<_, PlainFailure>(child(cx, payment()).await?) }).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn parent(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, payment()).await?;
    Ok(())
}

#[test]
fn direct_claims_survive_each_fault() {
    let setup = || explore(parent).child::<payment>().everything().faults(1);
    assert_simulated(&setup().prove(), &["direct-claims", "separate-claims"]);
    let trace = trace(setup().check("trace", fail).replay("0=direct-claims"));
    assert!(trace.contains("step_intended of payment with a claim"), "{trace}");
}

#[test]
fn direct_claims_combine_with_other_events_in_descendants_and_later_turns() {
    let setup = || explore(grandparent).child::<two_payments>().child::<payment>().events(0).faults(0);
    assert_simulated(&setup().walks(60, 43).prove(), &["direct-claims"]);
    let trace = trace(setup().check("trace", fail).replay("0=direct-claims"));
    assert_eq!(trace.matches("step_intended of payment with a claim").count(), 2, "{trace}");
}

#[test]
fn a_key_that_was_free_at_the_start_has_one_holder() {
    assert_simulated(&explore(|| deposit(7)).events(2).faults(0).prove(), &["direct-claims", "compete"]);
    let trace = trace(explore(|| deposit(7)).everything().check("trace", fail).replay("0=direct-claims"));
    assert!(trace.contains("step_intended of quote with its key") && trace.contains("ended with its key"), "{trace}");
}

#[test]
fn direct_claims_are_the_default() {
    let family = trace(explore(parent).child::<payment>().check("trace", fail).run());
    assert!(family.contains("step_intended of payment with a claim"), "{family}");
    let separate = explore(parent).child::<payment>().everything().check("trace", fail).replay("v2 0=separate-claims");
    assert!(!trace(separate).contains("with a claim"));
}

#[test]
fn a_schedule_without_a_version_keeps_its_numbering() {
    let setup = || explore(|| deposit(7)).check("trace", |end| end.state != saga_core::decide::State::Refused);
    // Without direct claims, the key is taken between two commits, so the first attempt comes one place later.
    assert!(!trace(setup().replay("2=refused")).contains("with its key"));
    let found = setup().run().unwrap_err();
    assert_eq!(found.schedule, "v2 1=refused", "{found}");
    assert_eq!(trace(setup().replay(&found.schedule)), found.to_string());
}

const WIDE: Limit = Limit::named("wide").max_concurrent(1_000);

#[step(compensable(undo = undo_nothing), idempotent, limit = WIDE)]
pub async fn transfer(_cx: &StepCx) -> Result<u64, PlainFailure> {
    Ok(3)
}

#[saga(version = 1, owner = "billing")]
pub async fn transfers(cx: &mut Saga) -> Result<(), PlainFailure> {
    for _ in 0..11 {
        transfer(cx).await?;
    }
    Ok(())
}

#[saga(version = 1, owner = "billing", keeps(transfers))]
pub async fn monthly_transfers(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, transfers()).await?;
    continue_as_new(cx, monthly_transfers()).await
}

#[test]
fn a_child_of_a_later_turn_uses_spare_permits() {
    let setup = || explore(monthly_transfers).child::<transfers>().events(0).faults(0);
    setup().walks(10, 43).prove();
    let trace = trace(setup().check("trace", fail).replay(""));
    // Only with a spare permit does an intent share the commit of the previous outcome.
    let shared = last_position(&trace, "step_done of transfer, step_intended of transfer");
    assert!(shared > last_position(&trace, "step_intended of transfers"), "{trace}");
}

#[saga(version = 1, owner = "shop")]
pub async fn packing(cx: &mut Saga) -> Result<(), PlainFailure> {
    reserve(cx).await?;
    signal::<Packed>(cx).forever().await;
    Ok(())
}

#[saga(version = 1, owner = "shop", keeps(packing))]
pub async fn daily_packing(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, packing()).await?;
    continue_as_new(cx, daily_packing()).await
}

#[test]
fn a_wait_in_a_child_of_a_later_turn_survives_a_late_signal() {
    let setup = || explore(daily_packing).child::<packing>().signal_of::<packing, _>(Packed).faults(1);
    setup().prove();
    let happy = trace(setup().check("trace", fail).replay(""));
    assert_eq!(happy.matches("step_done of reserve, wait_started").count(), 2, "{happy}");
    let schedule = format!("{}=post-0", last_position(&happy, "step_done of reserve, wait_started"));
    // After a reload, the step's outcome would have had a commit of its own.
    let late = trace(setup().check("trace", fail).replay(&schedule));
    assert!(late.contains("step_done of reserve, wait_started, signal_received"), "{late}");
}
