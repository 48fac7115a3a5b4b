//! Workers on a replicated PostgreSQL cluster, and on two shards of which one loses its primary.

use book_snippets::{ApiError, PaymentId, Shop};
use saga_cluster::Replicated;
use std::error::Error;
use std::sync::Arc;
use std::time::Duration;
use typed_sagas::operator::OperatorClient;
use typed_sagas::shards::ShardTable;
use typed_sagas::store::{Page, RunFilter};
use typed_sagas::{Client, Defaults, Engine, PgOptions, Settings};
use typed_sagas::{RunOutcome, Saga, StepCx, StepError, UndoCx, saga, step};

#[step(compensable(undo = cancel_payment), idempotent(key))]
pub async fn charge(cx: &StepCx<Shop>, cents: u64) -> Result<PaymentId, ApiError> {
    cx.env().payments.charge(cx.key(), "an order", cents).await
}

pub async fn cancel_payment(cx: &UndoCx<Shop>) -> Result<(), ApiError> {
    cx.env().payments.cancel_payment(cx.effect_key()).await
}

#[saga(version = 1, owner = "accounting")]
pub async fn payment(cx: &mut Saga, cents: u64) -> Result<PaymentId, StepError<ApiError>> {
    Ok(charge(cx, cents).await?.into_inner())
}

async fn one_cluster(url: &str, shop: Shop) -> Result<Engine<Shop>, Box<dyn Error>> {
    // ANCHOR: open
    // url: postgres://saga@10.0.0.1:5432,10.0.0.2:5432,10.0.0.3:5432/orders
    let store = PgOptions::url(url).replicated().open().await?;
    let engine = Engine::builder(Arc::new(store.clone()), shop).settings(Settings::replicated());
    let engine = engine.defaults(Defaults::V1).saga::<payment>().start().await?;
    // ANCHOR_END: open
    let mut transaction = store.pool().await?.begin().await?;
    sqlx::query("CREATE TABLE orders ()").execute(&mut *transaction).await?;
    transaction.commit().await?;
    Ok(engine)
}

async fn two_clusters(table_json: &str, shop: Shop, first: &mut Replicated) -> Result<(), Box<dyn Error>> {
    // ANCHOR: shards
    let table = ShardTable::from_json(table_json)?;
    let stores = table.open(async |address| PgOptions::url(address).replicated().open().await).await?;
    let engines = stores
        .try_map(async |store| {
            let engine = Engine::builder(Arc::new(store.clone()), shop.clone()).defaults(Defaults::V1);
            engine.settings(Settings::replicated()).saga::<payment>().start().await
        })
        .await?;
    let run = engines.start("acme", payment(9_900)).key("order-1").await?;
    // ANCHOR_END: shards
    assert!(matches!(run.outcome().await?, RunOutcome::Completed(_)));

    // ANCHOR: clients
    let clients = stores.map(|store| Client::new(Arc::new(store.clone())));
    clients.start("globex", payment(1_200)).key("order-1").await?;

    let all = Client::new(Arc::new(stores.view()));
    let newest = all.runs(RunFilter::default(), Page::first(50)).await?;
    let operators = OperatorClient::new(Arc::new(stores.view()));
    // ANCHOR_END: clients
    assert_eq!(newest.len(), 3);
    assert_eq!(operators.store().workers().await?.len(), 2);

    // The other shard is not affected.
    first.servers[0].kill();
    let run = engines.start("initech", payment(500)).await?;
    assert!(matches!(run.outcome().await?, RunOutcome::Completed(_)));
    first.promote()?;
    assert!(engines.find::<payment>("globex", "order-1").await?.is_some());
    engines.stop(Duration::from_secs(5)).await;
    Ok(())
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let (mut one, two) = (Replicated::start()?, Replicated::start()?);
    let engine = one_cluster(&one.url(), Shop::default()).await?;
    assert!(matches!(engine.start(payment(1)).await?.outcome().await?, RunOutcome::Completed(_)));
    engine.stop(Duration::from_secs(5)).await;
    let text = include_str!("shards.json").replace("postgres://saga@a1,a2,a3/orders", &one.url());
    two_clusters(&text.replace("postgres://saga@b1,b2,b3/orders", &two.url()), Shop::default(), &mut one).await
}

#[test]
fn a_failover_on_one_shard_spares_the_other() -> Result<(), Box<dyn Error>> {
    saga_programs::skip_without!(Postgres);
    main()
}
