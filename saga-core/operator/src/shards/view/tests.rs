//! Tests of the view over two in-memory shards.

use crate::shards::{ShardTable, Shards};
use saga_model::run::{RunId, Timestamp};
use saga_store::audit::{Actor, ActorKind, AuditFilter, AuditRecord};
use saga_store::blobs::{BlobAccess, BlobStore, BlobWriter, Blobs, MemoryBlobs};
use saga_store::{
    Change, ManualClock, MemoryStore, NewBatch, NewRun, OperatorState, OperatorStore, StateChange, Store, Write,
};
use saga_store_suite::requests::{audit_record, new_run};
use serde::{Deserialize, Serialize};
use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use uuid::Uuid;

/// Returns two empty shards. The tenant `acme` is on the second.
async fn two_shards() -> Shards<MemoryStore> {
    let table = r#"{"shards": [{"name": "a", "address": "a"}, {"name": "b", "address": "b", "tenants": ["acme"]}]}"#;
    let open = async |_: &str| Ok::<_, Infallible>(MemoryStore::with_clock(ManualClock::at(Timestamp::LATEST)));
    ShardTable::from_json(table).unwrap().open(open).await.unwrap()
}

#[derive(Serialize, Deserialize)]
struct Votes(u32);

impl OperatorState for Votes {
    const KIND: &'static str = "votes";
}

fn record_about(run: RunId) -> AuditRecord {
    AuditRecord {
        actor: Actor { id: "anna".to_owned(), name: "Anna".to_owned(), kind: ActorKind::Person },
        role: "operator".to_owned(),
        origin: "a test".to_owned(),
        action: "vote".to_owned(),
        run: Some(run),
        review: None,
        saga: None,
        seen: None,
        why: "a test".to_owned(),
        detail: String::new(),
        batch: None,
    }
}

#[tokio::test]
async fn the_state_of_a_purged_run_is_deleted_on_its_shard() {
    for (tenant, first_shard_has_record) in [("acme", false), ("acme", true), ("", false)] {
        let (shards, run) = (two_shards().await, RunId::fresh());
        let (shard, view) = (shards.of(tenant), shards.view());
        // A purge leaves exactly this: a state and an audit record, but no run.
        let create = StateChange::create(&run.to_string(), &Votes(1)).unwrap();
        let own_states = shard.operator_state().unwrap();
        own_states.act_with_state(Change::Record, create, record_about(run)).await.unwrap().unwrap();
        if first_shard_has_record {
            shards.of("").act(Change::Record, record_about(run)).await.unwrap().unwrap();
        }

        let states = view.operator_state().unwrap();
        let delete = StateChange::delete(&states.get_for_run::<Votes>(run).await.unwrap().unwrap());
        states.act_with_state(Change::Record, delete, record_about(run)).await.unwrap().unwrap();
        assert!(own_states.list::<Votes>().await.unwrap().is_empty());
        assert_eq!(shard.audit(AuditFilter::default(), 0, 9).await.unwrap().len(), 2);
    }
}

async fn create(store: &dyn Store, tenant: &str) -> RunId {
    let new = NewRun { tenant: tenant.to_owned(), ..new_run("a") };
    let run = new.run;
    store.commit(vec![Write::Create(new)]).await.unwrap();
    run
}

#[tokio::test]
async fn a_batch_cannot_reuse_an_id_from_another_shard() {
    let (view, batch) = (two_shards().await.view(), Uuid::now_v7());
    for (tenant, is_accepted) in [("acme", true), ("", false)] {
        let new = NewBatch { batch, what: String::new(), items: vec![(create(&view, tenant).await, None)] };
        assert_eq!(view.act(Change::Freeze(new), audit_record("batch", None)).await.unwrap().is_ok(), is_accepted);
    }
    assert_eq!(view.batch(batch).await.unwrap().unwrap().left(), 1);
}

#[tokio::test]
async fn the_state_of_a_run_is_read_while_another_shard_is_down() {
    let view = two_shards().await.view();
    let (run, states) = (create(&view, "acme").await, view.operator_state().unwrap());
    let vote = StateChange::create(&run.to_string(), &Votes(1)).unwrap();
    states.act_with_state(Change::Record, vote, record_about(run)).await.unwrap().unwrap();

    view.is_down[0].store(true, Ordering::Relaxed);
    assert!(states.get::<Votes>(&run.to_string()).await.is_err());
    assert_eq!(states.get_for_run::<Votes>(run).await.unwrap().unwrap().value.0, 1);
}

#[tokio::test]
async fn cleaning_with_the_view_removes_only_its_shards_orphans() {
    let shards = two_shards().await;
    let (pieces, foreign) = (MemoryBlobs::default(), RunId::fresh());
    let writers = [
        (shards.of("").clone(), RunId::fresh()),
        (shards.of("acme").clone(), RunId::fresh()),
        (MemoryStore::new(), foreign),
    ];
    for (store, run) in writers {
        let access = BlobAccess::new(Blobs::new(pieces.clone()).for_store(Arc::new(store)), None, run);
        BlobWriter::new(Arc::new(access)).finish().await.unwrap();
    }
    Blobs::new(pieces.clone()).clean(&shards.view(), Duration::ZERO).await.unwrap();
    assert_eq!(pieces.owners().await.unwrap(), [foreign]);
}
