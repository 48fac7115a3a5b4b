//! Whole runs, in an engine whose store is not in the application's database.

use super::adapter::{self, Database, Transaction};
use super::fixture::{AnyError, App, Then, order, reserve};
use saga_cluster::{Cut, Proxy};
use saga_core::journal::Decision;
use saga_core::operator::{OperatorClient, Role};
use saga_core::store::{MemoryStore, Page};
use saga_core::{CodecError, Defaults, Engine, OutcomeOrReview, PayloadCodec, PlainFailure, RunOutcome};
use saga_core::{RunId, Saga, StepCx, UndoCx, saga, step};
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

    // More than one page of runs that the store no longer has.
    let purged = "SELECT gen_random_uuid(), key, state, epoch, store FROM saga_barriers, generate_series(1, 600)";
    app.sql(&format!("INSERT INTO saga_barriers (run, key, state, epoch, store) {purged}")).await;
    assert_eq!(app.database.prune(&engine, Duration::from_secs(3_600)).await.unwrap(), 0);
    assert_eq!(app.database.prune(&engine, Duration::ZERO).await.unwrap(), 600);
    assert_eq!(app.count(&format!("saga_barriers WHERE run = '{}'", run.id())).await, 1);
}

/// The compiler warns only about such a statement in the step's own function.
async fn write_and_commit(tx: &mut Transaction, run: RunId) -> Result<(), AnyError> {
    Ok(adapter::execute(tx, format!("INSERT INTO ledger VALUES ('{run}', 'written'); COMMIT")).await?)
}

#[step(transactional(own_connection), no_undo, retry(max_attempts = 2))]
async fn stamp(cx: &StepCx<Database>, tx: &mut Transaction, loses_connection: bool) -> Result<(), AnyError> {
    write_and_commit(tx, cx.run()).await?;
    if loses_connection {
        adapter::execute(tx, "SELECT pg_terminate_backend(pg_backend_pid())".to_owned()).await?;
    }
    Ok(())
}

/// The undo of a step in doubt waits for the step's timeout.
#[step(transactional(own_connection), compensable(undo = unseal), timeout = "1s", retry(max_attempts = 2))]
async fn seal(cx: &StepCx<Database>, tx: &mut Transaction) -> Result<(), AnyError> {
    write_and_commit(tx, cx.run()).await?;
    Err(PlainFailure::refused("sold out").into())
}

async fn unseal(_cx: &UndoCx<Database>, tx: &mut Transaction, _: &()) -> Result<(), AnyError> {
    Ok(adapter::execute(tx, "DELETE FROM ledger".to_owned()).await?)
}

#[saga(version = 1, owner = "shop")]
async fn sealing(cx: &mut Saga) -> Result<(), PlainFailure> {
    seal(cx).await?;
    Ok(())
}

#[saga(version = 1, owner = "shop")]
async fn stamping(cx: &mut Saga, loses_connection: bool) -> Result<(), PlainFailure> {
    stamp(cx, loses_connection).await?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_person_settles_a_step_that_has_ended_its_transaction() {
    let app = App::start().await;
    let builder = Engine::builder(Arc::new(MemoryStore::new()), app.database.clone()).defaults(Defaults::V1);
    let engine = builder.saga::<sealing>().saga::<stamping>().start().await.unwrap();
    let settle = async |decision| {
        let review = engine.reviews(Page::first(1)).await.unwrap().remove(0);
        assert!(review.last.message.contains("mark the step as not applied or as undone"), "{review:?}");
        assert_eq!(app.ledger(review.run).await.len(), 1);
        app.sql("DELETE FROM ledger").await;
        engine.decide(review.run, review.review, decision, "anna", "reverted by hand").await.unwrap();
    };

    let run = engine.start(sealing()).await.unwrap();
    assert!(matches!(run.outcome_or_review().await.unwrap(), OutcomeOrReview::Review(_)));
    settle(Decision::MarkUndone).await;
    assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));

    for loses_connection in [false, true] {
        let run = engine.start(stamping(loses_connection)).await.unwrap();
        assert!(matches!(run.outcome_or_review().await.unwrap(), OutcomeOrReview::Review(_)));
        settle(Decision::MarkNotApplied).await;
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
    }
    assert_eq!(app.count("ledger").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn pruning_keeps_the_rows_of_another_store() {
    let app = App::start().await;
    let start = || Engine::builder(Arc::new(MemoryStore::new()), app.database.clone()).saga::<order>().start();
    let (ours, theirs) = (start().await.unwrap(), start().await.unwrap());
    let run = theirs.start(order(Then::Return, true)).await.unwrap();
    assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Completed(_)));
    assert_eq!(app.database.prune(&ours, Duration::ZERO).await.unwrap(), 0);
    assert_eq!(app.count("saga_barriers").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_run_without_the_table_names_the_migration_and_needs_no_person() {
    let app = App::start().await;
    app.sql("DROP TABLE saga_barriers").await;
    let builder = Engine::builder(Arc::new(MemoryStore::new()), app.database.clone());
    let engine = builder.defaults(Defaults::V1).saga::<voucher>().start().await.unwrap();
    let run = engine.start(voucher(1)).await.unwrap();
    let OutcomeOrReview::Outcome(RunOutcome::Refused(error)) = run.outcome_or_review().await.unwrap() else {
        panic!("the run was not refused")
    };
    assert!(error.to_string().contains("no table `saga_barriers`: add the adapter's `MIGRATION`"), "{error}");
    assert!(app.ledger(run.id()).await.is_empty());
}
