//! The simulator's random schedules, with faults and events, must have the same outcomes on each SQL store as on the
//! memory store.

use crate::harness::new_mysql_database;
use saga_cluster::shared;
use saga_core::simulate::{Counterexample, Summary, explore};
use saga_core::store::{Clock, ManualClock, MemoryStore, OperatorStore, StoreFuture};
use saga_core::time::{hours, seconds};
use saga_core::{
    Limit, PlainFailure, Saga, Signal, StepCx, StepOutput, Timestamp, UndoCx, child, continue_as_new, saga, signal,
    step,
};
use saga_faults::skip_unless;
use saga_mysql::MySqlOptions;
use saga_postgres::PgOptions;
use saga_sqlite::SqliteOptions;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

const BANK: Limit = Limit::named("bank").rate(1, seconds(5));

#[step(compensable(undo = refund), not_idempotent, unknown = review, limit = BANK)]
pub async fn charge(_cx: &StepCx) -> Result<u64, PlainFailure> {
    Ok(1)
}

pub async fn refund(_cx: &UndoCx, _made: StepOutput<'_, u64>) -> Result<(), PlainFailure> {
    Ok(())
}

#[step(irreversible, idempotent)]
pub async fn ship(_cx: &StepCx) -> Result<(), PlainFailure> {
    Ok(())
}

#[derive(Debug, Serialize, Deserialize, Signal)]
#[signal(ask = "warehouse")]
pub struct Packed;

#[saga(version = 1, owner = "accounting")]
pub async fn payment(cx: &mut Saga) -> Result<(), PlainFailure> {
    charge(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop", exclusive(customer))]
pub async fn subscription(cx: &mut Saga, customer: u32) -> Result<(), PlainFailure> {
    child(cx, payment()).await?;
    if signal::<Packed>(cx).within(hours(4)).await.is_none() {
        return Err(PlainFailure::refused("not packed"));
    }
    ship(cx).await?;
    continue_as_new(cx, subscription(customer)).await
}

type OpenFuture = StoreFuture<'static, Arc<dyn OperatorStore>>;

fn compare(
    walks: u64,
    open: impl Fn(ManualClock) -> OpenFuture + Send + Sync + 'static,
) -> Result<Summary, Box<Counterexample>> {
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
    let subscription = explore(|| subscription(7)).child::<payment>().signal(Packed).everything();
    subscription.walks(walks, 38).only_walks().also_on(runtime.handle().clone(), open).run()
}

#[test]
fn sqlite_matches_memory_on_random_schedules() {
    skip_unless!(Sqlite);
    let open = |clock| -> OpenFuture {
        Box::pin(async { Ok(Arc::new(SqliteOptions::in_memory().clock(clock).open()?) as Arc<dyn OperatorStore>) })
    };
    let summary = compare(40, open).unwrap_or_else(|found| panic!("{found}"));
    assert!(summary.ends.len() > 10 && summary.events.len() > 8, "{summary}");
}

#[test]
fn postgres_matches_memory_on_random_schedules() {
    skip_unless!(Postgres);
    let url = shared::postgres_url().unwrap();
    let open = move |clock| -> OpenFuture {
        let options = PgOptions::url(&url).schema(&format!("saga_{}", uuid::Uuid::new_v4().simple())).clock(clock);
        Box::pin(async { Ok(Arc::new(options.open().await?) as Arc<dyn OperatorStore>) })
    };
    let summary = compare(8, open).unwrap_or_else(|found| panic!("{found}"));
    assert!(summary.ends.len() > 3 && summary.events.len() > 4, "{summary}");
}

#[test]
fn mysql_matches_memory_on_random_schedules() {
    skip_unless!(MySql);
    let open = |clock| -> OpenFuture {
        Box::pin(async {
            let options = MySqlOptions::url(&new_mysql_database().await).clock(clock);
            Ok(Arc::new(options.open().await?) as Arc<dyn OperatorStore>)
        })
    };
    let summary = compare(8, open).unwrap_or_else(|found| panic!("{found}"));
    assert!(summary.ends.len() > 3 && summary.events.len() > 4, "{summary}");
}

/// A clock that is one day ahead of the simulator's.
#[derive(Debug)]
struct Ahead(ManualClock);

impl Clock for Ahead {
    fn now(&self) -> Timestamp {
        self.0.now().plus(hours(24))
    }
}

#[test]
fn diverging_store_is_detected() {
    let open = |clock| -> OpenFuture {
        Box::pin(async { Ok(Arc::new(MemoryStore::with_clock(Ahead(clock))) as Arc<dyn OperatorStore>) })
    };
    let found = compare(4, open).unwrap_err();
    assert!(found.fault.starts_with("the stores differ"), "{found}");
}
