//! Tests of the view of two shards in memory.

use super::ShardedStore;
use crate::shards::{ShardTable, Shards};
use saga_model::run::{RunId, Timestamp};
use saga_store::blobs::{BlobAccess, BlobStore, BlobWriter, Blobs, MemoryBlobs};
use saga_store::{ManualClock, MemoryStore};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

#[tokio::test]
async fn cleaning_with_the_view_removes_only_its_shards_orphans() {
    let table = r#"{"shards": [{"name": "a", "address": "a"}, {"name": "b", "address": "b", "tenants": ["acme"]}]}"#;
    let open = async |_: &str| Ok::<_, Infallible>(MemoryStore::with_clock(ManualClock::at(Timestamp::LATEST)));
    let shards: Shards<MemoryStore> = ShardTable::from_json(table).unwrap().open(open).await.unwrap();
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
    let view: ShardedStore = shards.view();
    Blobs::new(pieces.clone()).clean(&view, Duration::ZERO).await.unwrap();
    assert_eq!(pieces.owners().await.unwrap(), [foreign]);
}
