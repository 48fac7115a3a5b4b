//! Tracks which saga store owns a run's blob pieces, so that any number of saga stores can share one blob store.
//!
//! Ownership is written twice: first as a record in the saga store's registers, then as a marker beside the pieces. If
//! a marker names a saga store that lacks the record, that store must have been copied or restored.

use super::BlobStore;
use crate::registers::families::BLOB_OWNER;
use crate::registers::{self, Listed};
use crate::{RegisterStore, StoreError};
use saga_model::payload::hex;
use saga_model::run::{RunId, Timestamp};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;
use uuid::Uuid;

/// A piece that holds the ID of the saga store that owns the run. Releases up to 0.1.1 wrote no markers.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub(super) struct Marker {
    /// `None` if the writer could not use the store's registers.
    pub(super) store: Option<Uuid>,
}

impl Marker {
    /// Returns the marker's name. It looks like a digest, because a blob store need not accept other names.
    fn name(run: RunId) -> String {
        hex(&Sha256::digest(format!("marker of {run}")))
    }

    pub(super) async fn read(blobs: &dyn BlobStore, run: RunId) -> Result<Option<Marker>, StoreError> {
        let bytes = blobs.get(run, &Marker::name(run)).await?;
        Ok(bytes.map(|bytes| serde_json::from_slice(&bytes).unwrap_or_default()))
    }

    pub(super) async fn write(self, blobs: &dyn BlobStore, run: RunId) -> Result<(), StoreError> {
        blobs.put(run, &Marker::name(run), serde_json::json!(self).to_string().into_bytes()).await
    }
}

/// A record, kept in a store's registers, that a run's pieces belong to that store. It outlives the run.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub(super) struct Record {
    /// The creation time of the run, if its pieces were found without a marker.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) unmarked_run_created: Option<Timestamp>,
    /// The time at which a worker first found neither the run nor its pieces.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) gone_since: Option<Timestamp>,
}

#[derive(Clone, Copy)]
pub(super) struct Records<'a>(pub(super) &'a dyn RegisterStore);

impl Records<'_> {
    pub(super) async fn all(self) -> Result<BTreeMap<RunId, Record>, StoreError> {
        let mut all = BTreeMap::new();
        let mut from = None;
        loop {
            let page = BLOB_OWNER.page(self.0, from.as_deref()).await?;
            for Listed { name, value, .. } in BLOB_OWNER.decode_all(self.0, page.entries).await? {
                if let Ok(run) = name[BLOB_OWNER.prefix.len()..].parse() {
                    all.insert(run, value);
                }
            }
            from = page.next;
            if from.is_none() {
                return Ok(all);
            }
        }
    }

    /// Replaces a record by compare-and-swap. Does nothing if another worker has changed it.
    pub(super) async fn swap(self, run: RunId, old: Option<Record>, new: Option<Record>) -> Result<(), StoreError> {
        let register = BLOB_OWNER.register(self.0, run);
        let expected = old.map(|old| register.encode(&old)).transpose()?;
        register.swap(expected, new.as_ref()).await?;
        Ok(())
    }
}

/// Writes a run's ownership record and marker. Call it before the run's first piece is written.
pub(super) async fn mark(
    blobs: &dyn BlobStore,
    records: Option<Records<'_>>,
    run: RunId,
    in_transaction: bool,
) -> Result<(), StoreError> {
    let mut marker = Marker::default();
    if let Some(records) = records
        && !in_transaction
    {
        let recorded = records.swap(run, None, Some(Record::default())).await;
        let store_id = registers::store_id(records.0).await;
        match recorded.and(store_id) {
            Ok(store) => marker.store = Some(store),
            // A client's database role may not be allowed to write registers.
            Err(error) => {
                tracing::warn!(target: "saga_core::blobs::ownership", %run, %error, "could not record the run's blobs; a worker does that later")
            }
        }
    }
    // A marker without a store ID must not replace one that has an ID.
    if marker.store.is_none() {
        match Marker::read(blobs, run).await {
            Ok(Some(_)) => return Ok(()),
            Err(error) if in_transaction => return Err(error),
            // A client may lack read permission.
            Ok(None) | Err(_) => {}
        }
    }
    marker.write(blobs, run).await
}
