//! A step that becomes `transactional(own_connection)` finds no barrier row for the attempts of its earlier code.

use saga_connection::sqlx::{Database, Transaction};
use saga_core::store::MemoryStore;
use saga_core::time::{days, seconds};
use saga_core::{CheckResult, Engine, PlainFailure, Saga, StepCx, StepError, saga, sleep, step};
use sqlx::PgPool;
use std::sync::Arc;

mod keyed {
    use super::*;

    #[step(irreversible, idempotent(key), verifiable(check = find))]
    pub async fn record(cx: &StepCx<Database>) -> Result<(), PlainFailure> {
        sqlx::query("INSERT INTO orders VALUES ($1) ON CONFLICT DO NOTHING")
            .bind(cx.key())
            .execute(cx.env().pool())
            .await?;
        Ok(())
    }

    async fn find(cx: &StepCx<Database>) -> Result<CheckResult<()>, PlainFailure> {
        let row =
            sqlx::query("SELECT FROM orders WHERE key = $1").bind(cx.key()).fetch_optional(cx.env().pool()).await?;
        Ok(if row.is_some() { CheckResult::Applied(()) } else { CheckResult::NotApplied })
    }

    #[saga(version = 1, owner = "shop")]
    pub async fn order(cx: &mut Saga) -> Result<(), StepError<PlainFailure>> {
        sleep(cx, days(1)).await;
        record(cx).await?;
        Ok(())
    }
}

mod converted {
    use super::*;

    #[step(irreversible, transactional(own_connection))]
    pub async fn record(_cx: &StepCx<Database>, tx: &mut Transaction) -> Result<(), PlainFailure> {
        sqlx::query("INSERT INTO orders DEFAULT VALUES").execute(&mut **tx).await?;
        Ok(())
    }

    #[saga(version = 1, owner = "shop")]
    pub async fn order(cx: &mut Saga) -> Result<(), StepError<PlainFailure>> {
        sleep(cx, days(1)).await;
        record(cx).await?;
        Ok(())
    }
}

#[tokio::test]
async fn a_converted_step_cannot_continue_open_runs() {
    let store = Arc::new(MemoryStore::new());
    // The run sleeps before its step, so the pool never connects.
    let database = Database::new(PgPool::connect_lazy("postgres:///unused").unwrap());
    let old = Engine::builder(store.clone(), database.clone()).saga::<keyed::order>().start().await.unwrap();
    old.start(keyed::order()).await.unwrap();
    assert!(old.stop(seconds(5)).await);

    let error = Engine::builder(store, database).saga::<converted::order>().start().await.unwrap_err();
    assert!(error.to_string().contains("the step `record` has another contract"), "{error}");
}
