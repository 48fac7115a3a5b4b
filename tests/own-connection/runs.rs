//! Whole runs, in an engine whose store is not in the application's database.

use super::adapter::{self, Database, Transaction};
use super::fixture::{AnyError, App, Then, order, reserve};
use saga_cluster::{Cut, Proxy};
use saga_core::operator::{OperatorClient, Role};
use saga_core::store::MemoryStore;
use saga_core::{CodecError, Engine, PayloadCodec, PlainFailure, RunOutcome, Saga, StepCx, saga, step};
use saga_faults::person;
use std::sync::Arc;
use std::time::Duration;

struct Inverted;

impl PayloadCodec for Inverted {
    fn encode(&self, plain: &[u8]) -> Result<Vec<u8>, CodecError> {
        Ok(plain.iter().map(|byte| !byte).collect())
    }

    fn decode(&self, coded: &[u8]) -> Result<Vec<u8>, CodecError> {
        self.encode(coded)
    }
}

#[step(transactional(own_connection), irreversible, retry(max_attempts = 1))]
async fn issue(cx: &StepCx<Database>, tx: &mut Transaction, length: usize) -> Result<String, AnyError> {
    adapter::execute(tx, format!("INSERT INTO ledger VALUES ('{}', 'issued')", cx.run())).await?;
    Ok("secret".repeat(length))
}

#[saga(version = 1, owner = "shop")]
async fn voucher(cx: &mut Saga, length: usize) -> Result<String, PlainFailure> {
    Ok(issue(cx, length).await?.to_string())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lost_reply_needs_no_person_and_the_codec_encodes_the_output() {
    let app = App::start().await;
    let proxy = Proxy::to(app.cluster.port()).unwrap();
    let builder = Engine::builder(Arc::new(MemoryStore::new()), adapter::connect(&proxy.url(), 1));
    let engine = builder.codec(Inverted).saga::<voucher>().start().await.unwrap();

    proxy.cut_at("COMMIT", Cut::Answer);
    let run = engine.start(voucher(100)).await.unwrap();
    assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed("secret".repeat(100)));
    assert_eq!((proxy.cuts(), app.ledger(run.id()).await.len()), (1, 1));
    assert_eq!(app.count("saga_barriers WHERE is_encoded AND position('secret' IN output) = 0").await, 1);

    // The journal could not take this output.
    let run = engine.start(voucher(1 << 20)).await.unwrap();
    assert!(
        matches!(run.outcome().await.unwrap(), RunOutcome::Refused(error) if error.to_string().contains("the limit"))
    );
    assert!(app.ledger(run.id()).await.is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn an_adopted_effect_is_undone_and_only_rows_without_a_run_are_pruned() {
    let app = App::start().await;
    let store = Arc::new(MemoryStore::new());
    let builder = Engine::builder(store.clone(), app.database.clone());
    let engine = builder.saga::<order>().start().await.unwrap();
    let adopt = || engine.adopt(order(Then::Return, false));
    let in_doubt = adopt().sent::<reserve>("order 7", "the log").dry_run().await.unwrap_err();
    assert!(in_doubt.to_string().contains("it would run again"), "{in_doubt}");
    let anna = OperatorClient::new(store).operator(person("anna", Role::Admin));
    let adoption = adopt().key("old").applied::<reserve>(&"old".to_owned(), "order 7", "the ledger");
    adoption.by(&anna, "migration").await.unwrap().unwrap();
    let run = engine.find::<order>("old").await.unwrap().unwrap();
    assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
    assert_eq!(app.ledger(run.id()).await, ["-old"]);

    // More than one page of runs that the store does not have.
    app.sql("INSERT INTO saga_barriers SELECT gen_random_uuid(), 'key', 'undone', 1 FROM generate_series(1, 600)")
        .await;
    assert_eq!(app.database.prune(&engine, Duration::from_secs(3_600)).await.unwrap(), 0);
    assert_eq!(app.database.prune(&engine, Duration::ZERO).await.unwrap(), 600);
    assert_eq!(app.count(&format!("saga_barriers WHERE run = '{}'", run.id())).await, 1);
}
