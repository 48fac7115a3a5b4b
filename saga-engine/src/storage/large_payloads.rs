//! Moves large payloads into the blob store before their commit, and back into the entries that are read.
//!
//! Decides the form: the JSON of the payload, as it would stand in the entry, becomes a blob, and `{"large":<blob>}` stands in its place. The rest of the
//! entry stays readable for programs without the blob store. Each run gets its own copy, so that a purge of one run harms no other.

use super::codec::LoadError;
use super::encoding::Encoding;
use saga_model::decide::Command;
use saga_model::journal::{Broken, Entry};
use saga_model::payload::{LARGE, Payload, PayloadError};
use saga_model::run::RunId;
use saga_store::blobs::{Blob, BlobAccess, BlobError, BlobReader, BlobWriter, Blobs};
use saga_store::{Append, InboxItem, NewRun, RelatedWrite, Store, StoreError, StoredEntry};
use std::sync::Arc;

impl Encoding {
    /// Moves the large payloads of a new run out.
    pub(crate) async fn offload_run(&self, new: &mut NewRun) -> Result<(), StoreError> {
        let Some(blobs) = self.blobs() else { return Ok(()) };
        for entry in &mut new.entries {
            Box::pin(offload(blobs, new.run, &mut entry.body, payload_of_entry)).await?;
        }
        new.input_size = new.input_size.min(blobs.above);
        Ok(())
    }

    /// Moves the large payloads of an append out, and those that it writes to other runs.
    pub(crate) async fn offload_append(&self, append: &mut Append) -> Result<(), StoreError> {
        let Some(blobs) = self.blobs() else { return Ok(()) };
        for entry in &mut append.entries {
            Box::pin(offload(blobs, append.run, &mut entry.body, payload_of_entry)).await?;
        }
        for relative in &mut append.relatives {
            match relative {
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

    /// Puts the large payloads back into entries.
    pub(crate) async fn restore_entries(&self, run: RunId, page: &mut [StoredEntry]) -> Result<(), LoadError> {
        let Some(blobs) = self.blobs() else { return Ok(()) };
        let mark = mark();
        for entry in page.iter_mut().filter(|entry| place_of(mark.as_bytes(), &entry.body).is_some()) {
            let sequence = entry.sequence;
            let broken = |why| {
                Broken::Undecodable {
                    sequence,
                    kind: "with a large payload",
                    source: PayloadError::Undecodable { why },
                }
                .into()
            };
            Box::pin(restore(blobs, run, &mut entry.body)).await.map_err(|error| load_error(error, broken))?;
        }
        Ok(())
    }

    /// The same for an item of an inbox.
    pub(crate) async fn restore_item(&self, run: RunId, item: &mut InboxItem) -> Result<(), LoadError> {
        let (Some(blobs), number) = (self.blobs(), item.number) else { return Ok(()) };
        Box::pin(restore(blobs, run, &mut item.body))
            .await
            .map_err(|error| load_error(error, |why| LoadError::Inbox(number, why)))
    }
}

/// A blob store that does not answer holds a run up. A piece that is missing or damaged breaks it.
fn load_error(error: BlobError, broken: impl FnOnce(String) -> LoadError) -> LoadError {
    match error {
        BlobError::Unavailable(_) => StoreError::Unavailable(error.to_string()).into(),
        error => broken(error.to_string()),
    }
}

fn payload_of_entry(body: &[u8]) -> Option<Payload> {
    serde_json::from_slice::<Entry>(body).ok()?.payload_mut().cloned()
}

fn payload_of_item(body: &[u8]) -> Option<Payload> {
    serde_json::from_slice::<Command>(body).ok()?.payload_mut().cloned()
}

/// Without the codec: it has encoded the payload already.
fn access(blobs: &Blobs, run: RunId) -> Arc<BlobAccess> {
    Arc::new(BlobAccess::new(blobs.clone(), None, run))
}

/// Where a JSON value stands in a body, behind its colon. A text within the body cannot look like it, because its quotes are escaped.
fn place_of(value: &[u8], body: &[u8]) -> Option<usize> {
    (2..body.len()).find(|at| body[at - 2..*at] == *b"\":" && body[*at..].starts_with(value))
}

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
    let Some(at) = place_of(&json, body) else { return Ok(()) };
    let mut writer = BlobWriter::new(access(blobs, run));
    let blob = async { writer.write(&json).await.and(writer.finish().await) };
    let blob = blob.await.map_err(|error| StoreError::Unavailable(error.to_string()))?;
    *body = [&body[..at], serde_json::json!({ LARGE: blob }).to_string().as_bytes(), &body[at + json.len()..]].concat();
    Ok(())
}

/// How a payload begins that was moved out.
fn mark() -> String {
    format!("{{\"{LARGE}\":")
}

async fn restore(blobs: &Blobs, run: RunId, body: &mut Vec<u8>) -> Result<(), BlobError> {
    let mark = mark();
    let Some(at) = place_of(mark.as_bytes(), body) else { return Ok(()) };
    let named = &body[at + mark.len()..];
    let mut values = serde_json::Deserializer::from_slice(named).into_iter::<Blob>();
    // The decoder of the entry says what is wrong with anything else.
    let (Some(Ok(blob)), Some((b'}', rest))) = (values.next(), named[values.byte_offset()..].split_first()) else {
        return Ok(());
    };
    let (mut reader, mut whole) = (BlobReader::open(Some(access(blobs, run)), &blob).await?, body[..at].to_vec());
    while let Some(piece) = reader.next().await? {
        whole.extend(piece);
    }
    whole.extend_from_slice(rest);
    *body = whole;
    Ok(())
}
