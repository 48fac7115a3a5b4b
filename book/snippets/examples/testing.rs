//! A simulator test that runs real steps against a `World`, and the finding for a faulty undo.

// ANCHOR: saga
use book_snippets::{Gateway, GatewayError};
use typed_sagas::{Done, Made, Saga, StepCx, StepError, UndoCx, saga, step};

#[saga(version = 1, owner = "travel")]
pub async fn flight(cx: &mut Saga) -> Result<u64, StepError<GatewayError>> {
    let seat = reserve_seat(cx).await?;
    Ok(issue_ticket(cx, seat).await?.into_inner())
}

#[step(compensable(undo = release_seat), idempotent(key))]
pub async fn reserve_seat(cx: &StepCx<Airline>) -> Result<u64, GatewayError> {
    cx.env().book("seat", cx.key()).await
}

pub async fn release_seat(cx: &UndoCx<Airline>, _seat: Made<'_, u64>) -> Result<(), GatewayError> {
    cx.env().cancel("seat", cx.effect_key()).await
}

#[step(irreversible, idempotent(key))]
pub async fn issue_ticket(cx: &StepCx<Airline>, _seat: Done<reserve_seat>) -> Result<u64, GatewayError> {
    cx.env().book("ticket", cx.key()).await
}
// ANCHOR_END: saga

// ANCHOR: airline
pub enum Airline {
    Online(Gateway),
    #[cfg(test)]
    Simulated(typed_sagas::simulate::World),
}

impl Airline {
    async fn book(&self, item: &'static str, key: &str) -> Result<u64, GatewayError> {
        match self {
            Airline::Online(gateway) => gateway.apply(item, key).await,
            #[cfg(test)]
            Airline::Simulated(world) => {
                world.apply(key);
                Ok(17)
            }
        }
    }

    async fn cancel(&self, item: &'static str, key: &str) -> Result<(), GatewayError> {
        match self {
            Airline::Online(gateway) => gateway.revert(item, key).await,
            #[cfg(test)]
            Airline::Simulated(world) => {
                world.revert(key);
                Ok(())
            }
        }
    }
}
// ANCHOR_END: airline

// ANCHOR: test
#[cfg(test)]
mod tests {
    use super::*;
    use typed_sagas::simulate::explore;

    #[test]
    fn a_flight_never_leaves_a_seat_behind() {
        let explored = explore(flight).environment(|world| Airline::Simulated(world.clone())).run();
        let summary = explored.unwrap_or_else(|finding| panic!("{finding}"));
        assert!(summary.schedules > 100 && summary.ends.len() > 2, "{summary}");
    }
}
// ANCHOR_END: test

#[cfg(test)]
mod finding {
    use super::*;
    use book_snippets::settings;
    use std::{error::Error, sync::Arc};
    use typed_sagas::{Engine, RunOutcome, simulate::explore, store::MemoryStore};

    // ANCHOR: faulty
    #[step(compensable(undo = release_if_known), idempotent(key))]
    async fn hold_seat(cx: &StepCx<Airline>) -> Result<u64, GatewayError> {
        cx.env().book("seat", cx.key()).await
    }

    async fn release_if_known(cx: &UndoCx<Airline>, seat: Made<'_, u64>) -> Result<(), GatewayError> {
        match seat {
            Made::Known(_) => cx.env().cancel("seat", cx.effect_key()).await,
            Made::Unknown => Ok(()), // bug: the seat may be held although the reply was lost
        }
    }
    // ANCHOR_END: faulty

    #[saga(version = 1, owner = "travel")]
    async fn hold(cx: &mut Saga) -> Result<u64, StepError<GatewayError>> {
        Ok(hold_seat(cx).await?.into_inner())
    }

    #[test]
    fn the_simulator_finds_a_faulty_undo() {
        let exploration = || explore(hold).environment(|world| Airline::Simulated(world.clone()));
        let finding = exploration().run().unwrap_err();
        let page = include_str!("../../src/testing.md");
        // Skip the line with the source location: here it points into this file, so it differs from the book's.
        let shown = |line: &str| line.starts_with("  --> ") || page.contains(line);
        assert!(finding.to_string().lines().all(shown), "the page does not show this finding:\n{finding}");
        let again = exploration().replay(&finding.schedule).unwrap_err();
        assert_eq!(again.fault, finding.fault);
    }

    #[tokio::test]
    async fn the_same_steps_run_online() -> Result<(), Box<dyn Error>> {
        let gateway = Gateway::default();
        let engine = Engine::builder(Arc::new(MemoryStore::new()), Airline::Online(gateway.clone()));
        let engine = engine.saga::<flight>().settings(settings()).start().await?;
        assert!(matches!(engine.start(flight()).await?.outcome().await?, RunOutcome::Completed(_)));
        assert_eq!(gateway.effects(), ["seat", "ticket"]);
        Ok(())
    }
}
