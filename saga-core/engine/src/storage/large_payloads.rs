//! Moves large payloads into the blob store before their commit, and back into the entries that are read.
//!
//! The payload's JSON becomes a blob, and `{"large":<blob>}` replaces it in the entry. The rest of the entry stays
//! readable without the blob store. Each run gets its own copy, so that purging one run cannot affect another.

use super::codec::LoadError;
use crate::encoding::Encoding;
use saga_model::decide::Command;
use saga_model::journal::{Broken, Entry};
use saga_model::payload::{LARGE, Payload, PayloadError};
use saga_model::run::RunId;
use saga_store::blobs::{Blob, BlobAccess, BlobError, BlobReader, BlobWriter, Blobs};
use saga_store::{Append, InboxItem, NewRun, RelatedWrite, Store, StoreError, StoredEntry};
use std::sync::Arc;

impl Encoding {
    pub(crate) async fn offload_run(&self, new: &mut NewRun) -> Result<(), StoreError> {
        let Some(blobs) = self.blobs() else { return Ok(()) };
        for entry in &mut new.entries {
            Box::pin(offload(blobs, new.run, &mut entry.body, payload_of_entry)).await?;
        }
        new.input_size = new.input_size.min(blobs.above);
        Ok(())
    }

    /// Moves the large payloads of an append to the blob store, including those in its writes to other runs.
    pub(crate) async fn offload_append(&self, append: &mut Append) -> Result<(), StoreError> {
        let Some(blobs) = self.blobs() else { return Ok(()) };
        for entry in &mut append.entries {
            Box::pin(offload(blobs, append.run, &mut entry.body, payload_of_entry)).await?;
        }
        for write in &mut append.relatives {
            match write {
                RelatedWrite::Begin(child) => self.offload_run(child).await?,
                RelatedWrite::Tell(item) => Box::pin(offload(blobs, item.run, &mut item.body, payload_of_item)).await?,
            }
        }
        Ok(())
    }

    /// Reads entries as [`Store::journal`] does, with their large payloads.
    pub async fn read_journal(
        &self,
        store: &dyn Store,
        run: RunId,
        after: u64,
        limit: u32,
    ) -> Result<Vec<StoredEntry>, LoadError> {
        let mut page = store.journal(run, after, limit).await?;
        self.restore_entries(run, &mut page).await?;
        Ok(page)
    }

    pub(crate) async fn restore_entries(&self, run: RunId, page: &mut [StoredEntry]) -> Result<(), LoadError> {
        let Some(blobs) = self.blobs() else { return Ok(()) };
        let marker = marker();
        for entry in page.iter_mut().filter(|entry| find_value(marker.as_bytes(), &entry.body).is_some()) {
            let sequence = entry.sequence;
            let kind = "with a large payload";
            let broken = |why| Broken::Undecodable { sequence, kind, source: PayloadError::Undecodable { why } }.into();
            Box::pin(restore(blobs, run, &mut entry.body)).await.map_err(|error| load_error(error, broken))?;
        }
        Ok(())
    }

    pub(crate) async fn restore_item(&self, run: RunId, item: &mut InboxItem) -> Result<(), LoadError> {
        let Some(blobs) = self.blobs() else { return Ok(()) };
        let number = item.number;
        Box::pin(restore(blobs, run, &mut item.body))
            .await
            .map_err(|error| load_error(error, |why| LoadError::Inbox(number, why)))
    }
}

/// Maps a blob error. An unavailable blob store only delays the run; a missing or corrupt chunk makes it unreadable.
fn load_error(error: BlobError, broken: impl FnOnce(String) -> LoadError) -> LoadError {
    match error {
        BlobError::Unavailable(_) => StoreError::Unavailable(error.to_string()).into(),
        error => broken(error.to_string()),
    }
}

fn payload_of_entry(body: &[u8]) -> Option<Payload> {
    let mut entry = serde_json::from_slice::<Entry>(body).ok()?;
    entry.stored_pieces(body).or_else(|| entry.payload_mut().cloned())
}

fn payload_of_item(body: &[u8]) -> Option<Payload> {
    serde_json::from_slice::<Command>(body).ok()?.payload_mut().cloned()
}

/// Returns blob access without the codec, which has already encoded the payload.
fn access(blobs: &Blobs, run: RunId) -> Arc<BlobAccess> {
    Arc::new(BlobAccess::new(blobs.clone(), None, run))
}

/// Returns the offset of a JSON member value in `body`. Text inside a string cannot match, as its quotes are escaped.
fn find_value(value: &[u8], body: &[u8]) -> Option<usize> {
    let follows_member_name = |at: usize| body[at - 2..at] == *b"\":";
    (2..body.len()).find(|&at| follows_member_name(at) && body[at..].starts_with(value))
}

/// Replaces the payload in a serialized entry or inbox item with a reference to a new blob, if that payload is large.
async fn offload(
    blobs: &Blobs,
    run: RunId,
    body: &mut Vec<u8>,
    payload: fn(&[u8]) -> Option<Payload>,
) -> Result<(), StoreError> {
    if body.len() <= blobs.above {
        return Ok(());
    }
    let large = payload(body).filter(|payload| Encoding::stored_size(payload) > blobs.above);
    let Some(json) = large.and_then(|payload| serde_json::to_vec(&payload).ok()) else { return Ok(()) };
    let Some(at) = find_value(&json, body) else { return Ok(()) };
    let mut writer = BlobWriter::new(access(blobs, run));
    let blob = async { writer.write(&json).await.and(writer.finish().await) };
    let blob = blob.await.map_err(|error| StoreError::Unavailable(error.to_string()))?;
    let reference = serde_json::json!({ LARGE: blob }).to_string();
    *body = [&body[..at], reference.as_bytes(), &body[at + json.len()..]].concat();
    Ok(())
}

/// Returns the prefix of an offloaded payload.
fn marker() -> String {
    format!("{{\"{LARGE}\":")
}

/// Reverses [`offload`]: replaces the reference in `body`, if it has one, with the content of the blob.
async fn restore(blobs: &Blobs, run: RunId, body: &mut Vec<u8>) -> Result<(), BlobError> {
    let marker = marker();
    let Some(at) = find_value(marker.as_bytes(), body) else { return Ok(()) };
    let reference = &body[at + marker.len()..];
    let mut values = serde_json::Deserializer::from_slice(reference).into_iter::<Blob>();
    // Leave anything malformed for the entry's decoder to report.
    let Some(Ok(blob)) = values.next() else { return Ok(()) };
    let Some(rest) = reference[values.byte_offset()..].strip_prefix(b"}") else { return Ok(()) };
    let mut reader = BlobReader::open(Some(access(blobs, run)), &blob).await?;
    let mut restored = body[..at].to_vec();
    while let Some(chunk) = reader.next().await? {
        restored.extend(chunk);
    }
    restored.extend_from_slice(rest);
    *body = restored;
    Ok(())
}
