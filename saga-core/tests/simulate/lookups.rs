//! Restored sagas whose checks replace reviews. Each schedule must still leave nothing behind unnoticed.

use super::restores::{book, campaign, delayed_payout, find, is_ready, mail, membership, order, polling, trip, wire};
use super::sampling::is_short;
use saga_core::simulate::{Explore, Summary, World, explore};
use saga_core::time::hours;
use saga_core::{Defaults, PlainFailure, RunsOn, Saga, Signal, StepCx, all, child, saga, signal, step};
use serde::{Deserialize, Serialize};

type Outcome = Result<(), PlainFailure>;

#[derive(Serialize, Deserialize, Signal)]
pub struct Verdict(bool);

#[step(irreversible, retriable, idempotent(key))]
pub async fn refund(cx: &StepCx<World>) -> Outcome {
    cx.env().apply(cx.key());
    Ok(())
}

#[step(irreversible, verifiable(check = find), idempotent(key))]
pub async fn capture(cx: &StepCx<World>, _item: &str) -> Outcome {
    cx.env().apply(cx.key());
    Ok(())
}

#[track_caller]
fn prove<S: RunsOn<World>>(exploration: Explore<S, World>) {
    let walks = if is_short() { 40 } else { 400 };
    let summary = exploration.defaults(Defaults::V1).restores().only_walks().walks(walks, 1).prove();
    assert!(summary.events["restore"] > 20, "{summary}");
}

#[saga(version = 1, owner = "warehouse")]
pub async fn parcel(cx: &mut Saga) -> Outcome {
    book(cx, "label").await?;
    wire(cx, "dispatch").await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn basket(cx: &mut Saga) -> Outcome {
    book(cx, "hold").await?;
    let Some(Verdict(true)) = signal::<Verdict>(cx).within(hours(24)).await else {
        return Err(PlainFailure::refused("fraud"));
    };
    capture(cx, "payment").await?;
    all!(cx, _item in [1, 2] => {
        if child(cx, parcel()).await.is_err() {
            refund(cx).await?;
        }
        Ok::<(), PlainFailure>(())
    })
    .await?;
    Ok(())
}

#[test]
fn an_order_with_a_verdict_and_parcels_leaves_nothing_behind() {
    let orders = || explore(basket).environment(World::clone).child::<parcel>().signal(Verdict(true));
    prove(orders());
    prove(orders().signal(Verdict(false)));
}

#[test]
fn a_schedule_ends_although_its_kills_have_quarantined_a_run() {
    let schedule = "restored 4=freeze 10=transient 13=store-fails 20=restore-3 21=new-server 24=read-recovery \
                    27=die-before 29=die-before 30=die-before 32=die-before 35=die-before 39=die-after";
    let orders = explore(basket).environment(World::clone).child::<parcel>().signal(Verdict(true));
    orders.defaults(Defaults::V1).replay(schedule).unwrap();
}

/// The lost execution has had another effect before the step that the check rules out.
#[saga(version = 1, owner = "shop")]
pub async fn detour(cx: &mut Saga) -> Outcome {
    if !*is_ready(cx).await? {
        mail(cx).await?;
    }
    wire(cx, "payout").await?;
    Ok(())
}

/// The lost execution may have undone its booking, but not the mail that followed it.
#[saga(version = 1, owner = "shop")]
pub async fn apology(cx: &mut Saga) -> Outcome {
    book(cx, "seat").await?;
    if !*is_ready(cx).await? {
        mail(cx).await?;
        return Err(PlainFailure::refused("sold out"));
    }
    Err(PlainFailure::refused("too late"))
}

#[test]
fn a_run_past_its_deadline_can_wait_for_a_lookup() {
    prove(explore(order).environment(World::clone));
}

#[test]
fn a_step_without_an_effect_hides_no_other_effect() {
    let whole = |summary: Summary| assert!(summary.events["restore"] > 20, "{summary}");
    whole(explore(detour).environment(World::clone).defaults(Defaults::V1).faults(0).restores().prove());
    whole(explore(apology).environment(World::clone).defaults(Defaults::V1).faults(0).restores().prove());
}

#[test]
fn one_comparison_leaves_nothing_behind_in_a_loop_or_in_the_children_of_a_later_turn() {
    prove(explore(polling).environment(World::clone));
    prove(explore(|| membership(1)).environment(World::clone).child::<trip>().child::<order>());
    prove(explore(|| campaign(1)).environment(World::clone).child::<order>().child::<delayed_payout>());
}
