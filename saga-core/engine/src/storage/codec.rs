//! Converts entries and inbox items to and from their stored form, and loads runs from their journals.
//!
//! A step's inputs may repeat a large payload of an earlier entry. They are then stored in *pieces*, which refer to
//! that payload instead of copying it.

use crate::encoding::Encoding;
use saga_model::decide::directive::Directive;
use saga_model::decide::{Command, Item};
use saga_model::exchange::cut;
use saga_model::journal::{Broken, Entry, LargePayloads, Run};
use saga_model::payload::{self, PayloadError, unwritable};
use saga_model::run::RunId;
use saga_store::blobs::LARGEST_VALUE;
use saga_store::{InboxItem, InboxKind, InboxPost, NewEntry, RunRow, Store, StoreError, StoredEntry, limits};
pub use saga_store::{LOAD_BATCH, journals};

/// An error from loading a run.
#[derive(Debug, Clone, thiserror::Error)]
pub enum LoadError {
    /// The store or the blob store is unavailable. A retry may succeed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The journal is corrupt, or cannot be decoded.
    #[error(transparent)]
    Broken(#[from] Broken),
    /// The inbox item with this number cannot be decoded.
    #[error("item {0} of the inbox cannot be read: {1}")]
    Inbox(u64, String),
}

/// Encodes an entry for the store. `run`, if given, has the step of the entry's call and the values that it can share.
pub fn encode(entry: &mut Entry, run: Option<&Run>, encoding: &Encoding) -> Result<NewEntry, String> {
    // The `step` column also holds a label's search term, or the name of a priority.
    let step = match entry {
        Entry::StepIntended { step, .. } => Some(step.clone()),
        Entry::Labelled { name, value } => Some(value.term(name)),
        Entry::Prioritized { priority, .. } => Some(priority.name().to_owned()),
        _ => entry.call().and_then(|call| run?.step(call)).map(|step| step.step.clone()),
    };
    if let Some(payload) = entry.payload_mut() {
        encoding.encode("a payload", payload).map_err(|error| error.to_string())?;
    }
    let pieces = run.and_then(|run| run.large_payloads().split(entry, LARGEST_VALUE));
    let serialized = match pieces {
        Some(mut pieces) => {
            encoding.encode("a payload", &mut pieces).map_err(|error| error.to_string())?;
            entry.to_stored_in_pieces(&pieces)
        }
        None => entry.to_stored(),
    };
    let mut body = serialized.map_err(|error| unwritable(&error))?;
    if let Some(run) = run {
        run.write_key_forms(entry, &mut body).map_err(|error| unwritable(&error))?;
    }
    Ok(NewEntry { kind: entry.kind(), call: entry.call(), step, body })
}

/// Deserializes a stored entry, and decodes its payload. Inputs that are stored in pieces stay empty.
pub fn decode(stored: &StoredEntry, encoding: &Encoding) -> Result<Entry, Broken> {
    decode_after(None, stored, encoding)
}

/// Like [`decode`], but restores inputs from the large payloads of the `earlier` entries.
fn decode_after(earlier: Option<&LargePayloads>, stored: &StoredEntry, encoding: &Encoding) -> Result<Entry, Broken> {
    let unreadable =
        |why: String| Broken::Unreadable { sequence: stored.sequence, kind: cut(&stored.kind), why: cut(&why) };
    let mut entry = Entry::from_stored(&stored.body).map_err(|error| unreadable(payload::unreadable(&error)))?;
    let kind = entry.kind();
    if kind != stored.kind {
        return Err(unreadable(format!("its body is a `{kind}`")));
    }
    let mut pieces = entry.stored_pieces(&stored.body);
    if let Some(payload) = pieces.as_mut().or(entry.payload_mut()) {
        encoding.decode(payload).map_err(|source| Broken::Undecodable { sequence: stored.sequence, kind, source })?;
    }
    if let (Some(pieces), Some(inputs)) = (pieces, entry.payload_mut()) {
        match earlier.map(|earlier| earlier.join(pieces.bytes(), LARGEST_VALUE)) {
            // Undecoded pieces show why the inputs are unavailable.
            _ if pieces.plain().is_err() => *inputs = pieces,
            Some(Ok(joined)) => *inputs = joined,
            Some(Err(why)) if !encoding.is_lenient() => return Err(unreadable(why.to_owned())),
            // A lenient reader gets the inputs for display, with a note in place of each shared value.
            Some(Err(_)) => *inputs = LargePayloads::outline(pieces.bytes()).unwrap_or_else(|| inputs.clone()),
            None => {}
        }
    }
    Ok(entry)
}

/// Decodes a journal from its first entry on, with whole inputs.
pub fn decode_all(journal: &[StoredEntry], encoding: &Encoding) -> impl Iterator<Item = Result<Entry, Broken>> {
    let mut earlier = LargePayloads::default();
    journal.iter().map(move |stored| {
        decode_after(Some(&earlier), stored, encoding).inspect(|entry| earlier.note(stored.sequence, entry))
    })
}

/// Applies the next page of a journal to `run`, which is `None` before the first entry.
pub fn fold(run: Option<Run>, id: RunId, page: &[StoredEntry], encoding: &Encoding) -> Result<Option<Run>, Broken> {
    saga_store::fold_journal(run, id, page, |run, stored| decode_after(run.map(Run::large_payloads), stored, encoding))
}

/// Loads a run by folding its whole journal, one page at a time.
pub(crate) async fn load(store: &dyn Store, encoding: &Encoding, id: RunId) -> Result<Run, LoadError> {
    load_remaining(None, store, encoding, id).await
}

/// Finishes loading a run whose first entries are already folded into `run`.
pub async fn load_remaining(
    mut run: Option<Run>,
    store: &dyn Store,
    encoding: &Encoding,
    id: RunId,
) -> Result<Run, LoadError> {
    loop {
        let after = run.as_ref().map_or(0, |run| run.length);
        let page = encoding.read_journal(store, id, after, limits::LONGEST_BATCH).await?;
        let is_last_page = page.len() < limits::LONGEST_BATCH as usize;
        run = fold(run, id, &page, encoding)?;
        if is_last_page {
            return run.ok_or(LoadError::Broken(Broken::NoBeginning));
        }
    }
}

/// Loads runs for display, tolerating undecodable payloads. An unreadable or purged run is `None`.
pub async fn load_many(
    store: &dyn Store,
    encoding: &Encoding,
    rows: &[RunRow],
) -> Result<Vec<Option<Run>>, StoreError> {
    let journals = journals(store, rows).await?;
    let encoding = encoding.clone().lenient();
    let load = |(row, journal): (&RunRow, Vec<_>)| fold(None, row.run, &journal, &encoding).ok().flatten();
    Ok(rows.iter().zip(journals).map(load).collect())
}

pub(crate) async fn last_entry(
    store: &dyn Store,
    encoding: &Encoding,
    id: RunId,
    length: u64,
) -> Result<Entry, LoadError> {
    let stored = encoding.read_journal(store, id, length.saturating_sub(1), 1).await?;
    Ok(decode(stored.first().ok_or(Broken::NoBeginning)?, encoding)?)
}

/// Encodes a command as the body of an inbox item.
pub fn encode_command(command: &mut Command, encoding: &Encoding) -> Result<Vec<u8>, PayloadError> {
    // Only a child's output may go to the blob store. A blob belongs to one run, but signals pass to the next turn.
    let encoding = if matches!(command, Command::ChildReported { .. }) { encoding } else { &encoding.without_blobs() };
    if let Some(payload) = command.payload_mut() {
        encoding.encode("a message", payload)?;
    }
    serde_json::to_vec(command).map_err(|error| PayloadError::Encode { what: "a command", why: unwritable(&error) })
}

/// Returns the inbox post that delivers a command to `run`, without a note or a deduplication ID.
pub fn inbox_post(
    run: RunId,
    kind: InboxKind,
    mut command: Command,
    by: &str,
    encoding: &Encoding,
) -> Result<InboxPost, PayloadError> {
    let body = encode_command(&mut command, encoding)?;
    Ok(InboxPost { run, kind, body, by: by.to_owned(), note: String::new(), once: None })
}

pub(crate) fn directive_post(
    run: RunId,
    directive: &Directive,
    by: &str,
    encoding: &Encoding,
) -> Result<InboxPost, PayloadError> {
    let kind = InboxKind::Signal { name: Directive::SIGNAL_NAME.to_owned() };
    inbox_post(run, kind, directive.to_command()?, by, encoding)
}

/// Deserializes an inbox item, and decodes its payload.
pub fn decode_item(stored: &InboxItem, encoding: &Encoding) -> Result<Item, LoadError> {
    let command = serde_json::from_slice(&stored.body)
        .map_err(|error| LoadError::Inbox(stored.number, payload::unreadable(&error)))?;
    decode_item_payload(stored.number, command, encoding)
}

/// Returns the inbox item for a command whose payload is still encoded.
pub(super) fn decode_item_payload(number: u64, mut command: Command, encoding: &Encoding) -> Result<Item, LoadError> {
    if let Some(payload) = command.payload_mut() {
        encoding.decode(payload).map_err(|error| LoadError::Inbox(number, error.to_string()))?;
    }
    Ok(Item { number, command })
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use saga_model::journal::RulesVersion;
    use saga_model::run::Timestamp;

    const ENTRIES: [&str; 6] = [
        r#"{"started":{"saga":"s","version":1,"fingerprint":7,"inputs":"{}","deadline":5}}"#,
        r#"{"step_intended":{"call":0,"step":"a","inputs":"{}","pivot":true}}"#,
        r#"{"attempt_failed":{"call":0,"phase":"forward","report":{"class":"unknown","message":"m"},"again_in":18446744073709551615}}"#,
        r#"{"wait_started":{"call":1,"wait":{"signal":{"name":"n","within":9}}}}"#,
        r#"{"review_opened":{"review":1,"reason":"undo_failed","owner":"o","last":{"class":"refused","message":""},"actions":["retry"]}}"#,
        r#"{"ended":{"end":{"abandoned":{"by":"b","left":[4294967295]}}}}"#,
    ];

    fn stored(kind: &str, body: Vec<u8>) -> StoredEntry {
        StoredEntry { sequence: 1, at: Timestamp(0), kind: kind.to_owned(), call: None, step: None, body }
    }

    #[test]
    fn entries_round_trip_and_reject_a_wrong_kind() {
        for text in ENTRIES {
            let entry: Entry = serde_json::from_str(text).unwrap();
            let body = serde_json::to_vec(&entry).unwrap();
            assert_eq!(decode(&stored(entry.kind(), body.clone()), &Encoding::default()).unwrap(), entry);
            assert!(matches!(decode(&stored("kept", body), &Encoding::default()), Err(Broken::Unreadable { .. })));
        }
    }

    #[test]
    fn run_records_its_rules_version() {
        let mut entry: Entry = serde_json::from_str(ENTRIES[0]).unwrap();
        let written = encode(&mut entry, None, &Encoding::default()).unwrap().body;
        for (body, rules) in
            [(written, RulesVersion::CURRENT), (ENTRIES[0].as_bytes().to_vec(), RulesVersion::ORIGINAL)]
        {
            let new_run =
                fold(None, RunId::fresh(), &[stored("started", body)], &Encoding::default()).unwrap().unwrap();
            assert_eq!(new_run.rules, rules);
        }
    }

    #[test]
    fn deferred_attempt_reads_as_failed_in_earlier_releases() {
        let text = r#"{"attempt_deferred":{"call":0,"phase":"forward","report":{"class":"transient","message":"m"},"again_in":9}}"#;
        let mut entry: Entry = serde_json::from_str(text).unwrap();
        let written = encode(&mut entry, None, &Encoding::default()).unwrap();
        assert!(matches!(
            serde_json::from_slice(&written.body).unwrap(),
            Entry::AttemptFailed { again_in: Some(_), .. }
        ));
        assert_eq!(decode(&stored(written.kind, written.body), &Encoding::default()).unwrap(), entry);
    }

    proptest! {
        #[test]
        fn corrupt_entry_never_panics(
            which in 0..ENTRIES.len(), changes in proptest::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 0..8),
        ) {
            let mut body = ENTRIES[which].as_bytes().to_vec();
            for (at, byte) in changes {
                *at.get_mut(&mut body) = byte;
            }
            if let Ok(entry) = decode(&stored("started", body), &Encoding::default()) {
                prop_assert_eq!(entry.kind(), "started");
                let mut run = Run::begin(RunId::fresh(), &entry, Timestamp(i64::MAX)).unwrap();
                for text in ENTRIES {
                    let _ = run.apply(&serde_json::from_str(text).unwrap(), Timestamp::LATEST);
                }
            }
        }
    }
}
