//! The exploration itself: its bounds, its summary, replays and random schedules.

use super::*;
use crate::sampling::sampled;
use crate::{Decision, approval};
use saga_core::simulate::{World, explore};

#[test]
fn the_summary_lists_relevant_features_that_were_skipped() {
    let plain = explore(competition::card_only).faults(0).prove();
    let skipped =
        ["provider reports", "disputes", "pauses", "rewinds", "review decisions", "competition for limits", "adoption"];
    assert_eq!(plain.skipped, skipped);
    assert!(plain.to_string().ends_with(&format!("  skipped: {}\n", skipped.join(", "))), "{plain}");
    let everything = explore(competition::card_only).everything().faults(0).prove();
    assert!(everything.to_string().ends_with("  skipped: nothing\n"), "{everything}");
}

#[test]
fn the_summary_lists_an_unsent_signal_of_a_child() {
    let summary = explore(pauses::purchase).child::<pauses::deposit_later>().faults(0).prove();
    assert!(summary.skipped.contains(&"signals that the test does not send"), "{summary}");
}

#[test]
fn an_approval_meets_each_event_with_each_fault() {
    let approval = || explore(approval).environment(World::clone).signal(Decision(true)).signal(Decision(false));
    let (plain, everything) = (approval().faults(1).prove(), approval().everything().faults(1).prove());
    assert!(everything.schedules > 10 * plain.schedules && everything.skipped.is_empty(), "{everything}");
    assert!(plain.ends.keys().all(|end| everything.ends.contains_key(end)), "{plain}{everything}");
}

#[test]
fn a_schedule_with_events_is_found_and_replayed() {
    let twice =
        || explore(order).signal(Packed).everything().faults(0).check("one charge", |end| end.run.steps().count() < 3);
    let found = twice().run().unwrap_err();
    assert!(found.schedule.contains("=rewind-0.0"), "{found}");
    assert_eq!(twice().replay(&found.schedule).unwrap_err().fault, "not so: one charge");
}

#[test]
fn random_schedules_mix_events_and_are_reproducible_by_seed() {
    let walk = || explore(order_with_child).child::<payment>().signal(Packed).events(0).faults(0).walks(100, 5).prove();
    let [mut one, mut two] = [walk(), walk()];
    assert_simulated(&one, &["pause", "rewind", "report-missing", "mark"]);
    (one.took, two.took) = Default::default();
    assert_eq!(one, two);
}

#[test]
fn events_apply_to_transactional_and_delayed_starts() {
    let order = || explore(order).signal(Packed).everything().faults(0);
    assert_simulated(&order().in_a_transaction().prove(), &["pause", "rewind"]);
    assert_simulated(&order().after(saga_core::time::hours(1)).prove(), &["pause", "rewind"]);
}

#[test]
fn events_apply_to_scheduled_runs() {
    use saga_core::schedule::Overlap;
    for overlap in [Overlap::Skip, Overlap::Wait, Overlap::SideBySide] {
        let summary = explore(payment).on_a_schedule(overlap).everything().faults(0).prove();
        assert_simulated(&summary, &["pause", "report-missing"]);
        assert_eq!(summary.skipped, ["pauses of the saga", "adoption"]);
    }
}

#[step(compensable(undo = undo_nothing), verifiable(check = find_deposit, settle = "10s"), idempotent(key), allow(misused_key))]
pub async fn take_deposit(cx: &StepCx) -> Result<u64, PlainFailure> {
    Ok(cx.key().len() as u64)
}

pub async fn find_deposit(cx: &StepCx) -> Result<saga_core::CheckResult<u64>, PlainFailure> {
    Ok(saga_core::CheckResult::Applied(cx.key().len() as u64))
}

#[saga(version = 1, owner = "shop", deadline = "10d")]
pub async fn rental(cx: &mut Saga) -> Result<(), PlainFailure> {
    take_deposit(cx).await?;
    Ok(())
}

#[test]
fn a_lookup_does_not_lag_days_after_its_request() {
    let summary = sampled(explore(rental).output::<take_deposit>(|| 1).events(0).faults(3)).prove();
    assert!(summary.ends.keys().any(|end| end.starts_with("cancelled")), "{summary}");
}
