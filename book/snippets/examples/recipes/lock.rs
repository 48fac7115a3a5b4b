//! A migration under a lock in another system. The lock is released whether the migration completes or fails.

use book_snippets::{ApiError, Mock};
use typed_sagas::{Done, Saga, StepCx, StepError, UndoCx, saga, step};

// ANCHOR: saga
#[saga(version = 1, owner = "platform")]
pub async fn migration(cx: &mut Saga, database: String) -> Result<(), StepError<ApiError>> {
    let held = lock(cx, &database).await?;
    migrate(cx, &held).await?;
    unlock(cx, held).await?;
    Ok(())
}
// ANCHOR_END: saga

/// Acquires the lock and returns its token, which is this call's idempotency key.
#[step(compensable(undo = release), provisional, idempotent(key), retry(max_attempts = 60, initial_interval = "1s", max_interval = "1m"))]
pub async fn lock(cx: &StepCx<Databases>, database: &str) -> Result<String, ApiError> {
    cx.env().lock(cx.key(), database).await?;
    Ok(cx.key().to_owned())
}

/// Releases the lock if the run is undone.
pub async fn release(cx: &UndoCx<Databases>) -> Result<(), ApiError> {
    cx.env().unlock(cx.effect_key()).await
}

#[step(irreversible, idempotent(key), timeout = "10m")]
pub async fn migrate(cx: &StepCx<Databases>, held: &Done<lock>) -> Result<u64, ApiError> {
    cx.env().migrate(cx.key(), held).await
}

/// Releases the lock after the work.
#[step(irreversible, idempotent, retriable)]
pub async fn unlock(cx: &StepCx<Databases>, held: Done<lock>) -> Result<(), ApiError> {
    cx.env().unlock(&held).await
}

/// A mock of the service that manages the databases.
#[derive(Debug, Clone, Default)]
pub struct Databases(Mock);

impl Databases {
    async fn lock(&self, token: &str, database: &str) -> Result<(), ApiError> {
        self.0.post("lock", token, database).await.map(drop)
    }

    async fn unlock(&self, token: &str) -> Result<(), ApiError> {
        self.0.revert("unlock", token).await
    }

    async fn migrate(&self, key: &str, token: &str) -> Result<u64, ApiError> {
        self.0.post("migrate", key, token).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use book_snippets::Act;
    use std::{error::Error, sync::Arc};
    use typed_sagas::{Engine, MemoryStore, RunOutcome, decide::State, simulate::explore, store::VirtualClock};

    #[tokio::test(start_paused = true)]
    async fn the_lock_is_released_after_success_and_after_failure() -> Result<(), Box<dyn Error>> {
        let (store, databases) = (Arc::new(MemoryStore::with_clock(VirtualClock::start())), Databases::default());
        let engine = Engine::builder(store, databases.clone()).saga::<migration>().start().await?;
        let run = engine.start(migration("orders".to_owned())).await?;
        assert_eq!(run.outcome().await?, RunOutcome::Completed(()));
        assert_eq!(databases.0.sent(), ["lock", "migrate", "unlock"]);

        databases.0.script("migrate", &[Act::Refuse]);
        let run = engine.start(migration("invoices".to_owned())).await?;
        assert!(matches!(run.outcome().await?, RunOutcome::Refused(_)));
        assert_eq!(databases.0.effects(), ["migrate"]); // neither run holds its lock
        Ok(())
    }

    #[test]
    fn no_run_ends_with_the_lock() {
        let summary = explore(|| migration("orders".to_owned()))
            .environment(|_| Databases::default())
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
