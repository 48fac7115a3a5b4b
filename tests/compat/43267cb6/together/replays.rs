//! Schedules that a user of release 43267cb6 may have saved in `.replay(..)` keep their results.
//!
//! Each line of `replays.txt` has a simulation, a schedule, and the result that the release gave.

use payments::{FraudCheck, Payments, mock};
use typed_sagas::simulate::{World, explore};
use typed_sagas::{Breaker, CheckResult, Done, PlainFailure, Saga, StepCx, UndoCx, child, saga, step};

const URL: &str = "https://pay.example";
const BANK: Breaker = Breaker::named("bank").failure_threshold(2);

#[step(compensable(undo = release), provisional, verifiable(check = find, detects_undo), idempotent(key))]
pub async fn reserve(cx: &StepCx<World>) -> Result<(), PlainFailure> {
    let key = cx.key().to_owned();
    match cx.env().send(move |world| world.apply(&key)).await {
        Ok(_) => Ok(()),
        Err(fault) => Err(PlainFailure::unknown(fault.to_string())),
    }
}

pub async fn release(cx: &UndoCx<World>) -> Result<(), PlainFailure> {
    cx.env().revert(cx.effect_key());
    Ok(())
}

pub async fn find(cx: &StepCx<World>) -> Result<CheckResult<()>, PlainFailure> {
    Ok(if cx.env().holds(cx.effect_key()) { CheckResult::Applied(()) } else { CheckResult::NotApplied })
}

#[step(irreversible, idempotent(key))]
pub async fn confirm(cx: &StepCx<World>, _seat: Done<reserve>) -> Result<(), PlainFailure> {
    cx.env().apply(cx.key());
    Ok(())
}

#[saga(version = 1, owner = "travel", deadline = "1d")]
pub async fn trip(cx: &mut Saga) -> Result<(), PlainFailure> {
    let seat = reserve(cx).await?;
    confirm(cx, seat).await?;
    Ok(())
}

#[step(irreversible, idempotent, once(payment = invoice))]
pub async fn wire(_cx: &StepCx, invoice: u32) -> Result<u32, PlainFailure> {
    Ok(invoice)
}

#[saga(version = 1, owner = "accounting")]
pub async fn payout(cx: &mut Saga, invoice: u32) -> Result<u32, PlainFailure> {
    Ok(*wire(cx, invoice).await?)
}

#[step(compensable(undo = credit), idempotent, breaker = BANK)]
pub async fn debit(_cx: &StepCx) -> Result<(), PlainFailure> {
    Ok(())
}

pub async fn credit(_cx: &UndoCx) -> Result<(), PlainFailure> {
    Ok(())
}

#[saga(version = 1, owner = "accounting")]
pub async fn collection(cx: &mut Saga) -> Result<(), PlainFailure> {
    debit(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn returned(cx: &mut Saga) -> Result<(), PlainFailure> {
    child(cx, collection()).await?;
    Err(PlainFailure::refused("returned"))
}

/// Returns the final state or `finding`, because a finding's wording may change. Fails if the schedule cannot be played.
pub fn replay(simulation: &str, schedule: &str) -> Result<String, String> {
    let booking = || explore(trip).environment(World::clone);
    let result = match simulation {
        "fake" => booking().everything().replay(schedule),
        "restore" => booking().restores().replay(schedule),
        "check" => booking().check("no review", |end| end.run.reviews.is_empty()).replay(schedule),
        "once" => explore(|| payout(7)).everything().replay(schedule),
        "breaker" => explore(returned).child::<collection>().everything().replay(schedule),
        "http" => explore(|| payments::payment("order-1".to_owned(), "visa".to_owned(), 1500))
            .environment(|_| Payments::new(URL, "test").unwrap())
            .configure(payments::register)
            .mock(URL, |world| mock::router(world.state()))
            .signal(FraudCheck { passed: true })
            .signal(FraudCheck { passed: false })
            .replay(schedule),
        unknown => panic!("no simulation is named `{unknown}`"),
    };
    match result {
        Ok(summary) => Ok(summary.ends.into_keys().collect()),
        // The message about an impossible choice starts with that choice.
        Err(error) if error.schedule.is_empty() || error.fault.starts_with('`') => Err(error.fault),
        Err(_) => Ok("finding".to_owned()),
    }
}

#[test]
fn saved_schedules_keep_their_results() {
    let mut changed = String::new();
    for line in include_str!("replays.txt").lines() {
        let [simulation, schedule, released] = Vec::from_iter(line.split(" | "))[..] else { panic!("{line}") };
        let current = replay(simulation, schedule).unwrap_or_else(|error| error);
        if current != released {
            changed.push_str(&format!("{line}\n    is now: {current}\n"));
        }
    }
    assert!(changed.is_empty(), "{changed}");
}
