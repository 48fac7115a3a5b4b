//! A migration under a lock in another system. The lock is released whether the migration completes or fails.

// ANCHOR: saga
use book_snippets::{Gateway, GatewayError};
use typed_sagas::{Done, Made, Saga, StepCx, StepError, UndoCx, saga, step};

#[saga(version = 1, owner = "platform")]
pub async fn migration(cx: &mut Saga, database: String) -> Result<(), StepError<GatewayError>> {
    let held = lock(cx, &database).await?;
    migrate(cx, &held).await?;
    unlock(cx, held).await?;
    Ok(())
}

/// Acquires the lock and returns its token, which is this call's idempotency key.
#[step(compensable(undo = release), idempotent(key), retry(times = 60, base = "1s", cap = "1m"))]
pub async fn lock(cx: &StepCx<Gateway>, _database: &str) -> Result<String, GatewayError> {
    cx.env().apply("lock", cx.key()).await?;
    Ok(cx.key().to_owned())
}

/// Releases the lock if the run is undone.
pub async fn release(cx: &UndoCx<Gateway>, _database: &str, _token: Made<'_, String>) -> Result<(), GatewayError> {
    cx.env().revert("unlock", cx.effect_key()).await
}

#[step(irreversible, idempotent(key), timeout = "10m")]
pub async fn migrate(cx: &StepCx<Gateway>, _held: &Done<lock>) -> Result<u64, GatewayError> {
    cx.env().apply("migrate", cx.key()).await
}

/// Releases the lock after the work.
#[step(irreversible, idempotent, retriable)]
pub async fn unlock(cx: &StepCx<Gateway>, held: Done<lock>) -> Result<(), GatewayError> {
    cx.env().revert("unlock", &held).await
}
// ANCHOR_END: saga

#[cfg(test)]
mod tests {
    use super::*;
    use book_snippets::Act;
    use std::{error::Error, sync::Arc};
    use typed_sagas::{Engine, MemoryStore, RunOutcome, decide::State, simulate::explore, store::VirtualClock};

    #[tokio::test(start_paused = true)]
    async fn the_lock_is_released_after_success_and_after_failure() -> Result<(), Box<dyn Error>> {
        let (store, gateway) = (Arc::new(MemoryStore::with_clock(VirtualClock::start())), Gateway::default());
        let engine = Engine::builder(store, gateway.clone()).saga::<migration>().start().await?;
        let run = engine.start(migration("orders".to_owned())).await?;
        assert_eq!(run.outcome().await?, RunOutcome::Completed(()));
        assert_eq!(gateway.sent(), ["lock", "migrate", "unlock"]);

        gateway.script("migrate", &[Act::Refuse]);
        let run = engine.start(migration("invoices".to_owned())).await?;
        assert!(matches!(run.outcome().await?, RunOutcome::Refused(_)));
        assert_eq!(gateway.effects(), ["migrate"]); // neither run holds its lock
        Ok(())
    }

    #[test]
    fn no_run_ends_with_the_lock() {
        let summary = explore(|| migration("orders".to_owned()))
            .environment(|_| Gateway::default())
            .check("a lock that was taken is released", |end| {
                let has = |step: &str| end.world.keys().iter().any(|key| key.ends_with(step));
                end.state == State::Review || !has(":lock") || has(":unlock")
            })
            .faults(1)
            .prove();
        for end in ["completed, there: lock, migrate, unlock", "refused, there: nothing"] {
            assert!(summary.ends.contains_key(end), "{summary}");
        }
    }
}
