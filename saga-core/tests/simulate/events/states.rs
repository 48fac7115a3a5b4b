//! Signals and cancels from the handles of a typed state.

use super::*;
use saga_core::simulate::explore;
use saga_core::time::hours;
use saga_core::{continue_as_new, first, join, sleep};

#[saga(version = 1, owner = "warehouse", state = PackingState)]
pub async fn packing(cx: &mut Saga) -> Result<(), PlainFailure> {
    for _parcel in 0..2 {
        signal::<Packed>(cx).within(hours(1)).await.ok_or(PlainFailure::refused("too late"))?;
        reserve(cx).await?;
    }
    Ok(())
}

#[saga(version = 1, owner = "shop", state = SaleState)]
pub async fn sale(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, packing()).await?;
    ship(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop", state = RoundState)]
pub async fn round(cx: &mut Saga) -> Result<(), PlainFailure> {
    signal::<Packed>(cx).forever().await;
    notify(cx).await?;
    continue_as_new(cx, round()).await
}

#[saga(version = 1, owner = "shop", state = RaceState)]
pub async fn race(cx: &mut Saga) -> Result<(), PlainFailure> {
    first!(
        cx,
        {
            sleep(cx, hours(1)).await;
            Ok(())
        },
        {
            signal::<Paid>(cx).forever().await;
            Ok(())
        }
    )
    .await?;
    join!(
        cx,
        {
            reserve(cx).await?;
            Ok(())
        },
        {
            let _ = signal::<Packed>(cx).within(hours(1)).await;
            Ok(())
        }
    )
    .await?;
    ship(cx).await?;
    Ok(())
}

const EVENTS: &[&str] = &["state-send", "state-cancel", "stale-send", "stale-cancel"];

#[test]
fn a_handle_acts_only_on_its_own_state_in_the_loop_of_a_child() {
    let sale = explore(sale).environment(World::clone).child::<packing>().signal_of::<packing, _>(Packed);
    assert_simulated(&sale.everything().faults(0).prove(), EVENTS);
}

#[test]
fn a_handle_does_not_act_on_a_later_turn() {
    let rounds = explore(round).environment(World::clone).signal(Packed).turns(2);
    assert_simulated(&rounds.everything().faults(1).prove(), EVENTS);
}

#[test]
fn a_handle_acts_only_on_its_own_state_among_branches() {
    let race = explore(race).environment(World::clone).signal(Paid).signal(Packed);
    assert_simulated(&race.everything().faults(0).prove(), EVENTS);
}
