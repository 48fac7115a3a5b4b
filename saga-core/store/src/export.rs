//! The format of exports and archives: one line of JSON per run.
//!
//! The field `format` holds the version. Entries are exported as they are stored, so encoded payloads stay encoded.

use super::working::{Changes, LoadedRun};
use super::{DefinitionRow, InboxItem, ReviewRow, RunRow, StoredEntry, rules};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use saga_model::decide::State;
use saga_model::definition::Fingerprint;
use saga_model::exchange::FailureReport;
use saga_model::journal::{Action, Reason};
use saga_model::run::{CallNumber, RunId, Timestamp, text};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

const FORMAT: u32 = 1;

/// All stored data of one run, except its audit records and blobs.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct ExportedRun {
    /// The run's summary, without a lease.
    pub row: RunRow,
    /// The journal entries, in order.
    pub journal: Vec<StoredEntry>,
    /// The open and settled reviews.
    pub reviews: Vec<ReviewRow>,
    /// The unconsumed inbox items.
    pub unread: Vec<InboxItem>,
    /// The definition as JSON. An export includes it only with the first run of each definition.
    pub machine: Option<String>,
}

#[derive(Serialize, Deserialize)]
struct Line {
    format: u32,
    run: RunId,
    tenant: String,
    key: String,
    saga: String,
    version: u32,
    fingerprint: String,
    owner: String,
    state: State,
    step: Option<String>,
    why: Option<String>,
    error: Option<String>,
    past_pivot: bool,
    #[serde(with = "text")]
    created: Timestamp,
    #[serde(with = "text")]
    updated: Timestamp,
    journal: Vec<Entry>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    reviews: Vec<Review>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    unread: Vec<Item>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    definition: Option<Body>,
}

#[derive(Serialize, Deserialize)]
struct Entry {
    sequence: u64,
    #[serde(with = "text")]
    at: Timestamp,
    kind: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    call: Option<CallNumber>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    step: Option<String>,
    body: Body,
}

#[derive(Serialize, Deserialize)]
struct Item {
    number: u64,
    #[serde(with = "text")]
    at: Timestamp,
    by: String,
    note: String,
    body: Body,
}

#[derive(Serialize, Deserialize)]
struct Review {
    review: u32,
    call: Option<CallNumber>,
    step: Option<String>,
    reason: Reason,
    owner: String,
    level: u32,
    last: FailureReport,
    first: Option<FailureReport>,
    actions: Vec<Action>,
    #[serde(with = "text")]
    opened: Timestamp,
    settled: Option<Settled>,
}

#[derive(Serialize, Deserialize)]
struct Settled {
    decision: String,
    by: String,
    #[serde(with = "text")]
    at: Timestamp,
}

/// Stored bytes, embedded verbatim if they are a single-line JSON object, and otherwise as a Base64 string.
#[derive(Serialize, Deserialize)]
#[serde(transparent)]
struct Body(Box<RawValue>);

impl Line {
    /// Checks the version before it parses the other fields, which may differ in another format.
    fn parse(text: &str) -> Result<Line, String> {
        #[derive(Deserialize)]
        struct Versioned {
            format: u32,
        }
        // An editor may have added a byte order mark.
        let text = text.trim_start_matches('\u{feff}');
        let unreadable = |_: serde_json::Error| {
            "not an exported run: expected a file that `saga store archive` or `saga run journal --open` wrote"
                .to_owned()
        };
        let Versioned { format } = serde_json::from_str(text).map_err(unreadable)?;
        if format != FORMAT {
            return Err(format!("it has the format {format}, but this version of the library reads format {FORMAT}"));
        }
        serde_json::from_str(text).map_err(unreadable)
    }
}

impl Entry {
    fn from_stored(stored: StoredEntry) -> serde_json::Result<Entry> {
        let StoredEntry { sequence, at, kind, call, step, body } = stored;
        Ok(Entry { sequence, at, kind, call, step, body: Body::of(&body)? })
    }

    fn into_stored(self) -> Result<StoredEntry, String> {
        let Entry { sequence, at, kind, call, step, body } = self;
        Ok(StoredEntry { sequence, at, kind, call, step, body: body.bytes()? })
    }
}

impl Item {
    fn from_stored(stored: InboxItem) -> serde_json::Result<Item> {
        let InboxItem { number, at, body, by, note } = stored;
        Ok(Item { number, at, by, note, body: Body::of(&body)? })
    }

    fn into_stored(self) -> Result<InboxItem, String> {
        let Item { number, at, by, note, body } = self;
        Ok(InboxItem { number, at, body: body.bytes()?, by, note })
    }
}

impl Review {
    fn from_row(row: ReviewRow) -> Review {
        let ReviewRow { review, call, step, reason, owner, level, last, first, actions, opened, settled, .. } = row;
        let settled = settled.map(|(decision, by, at)| Settled { decision, by, at });
        Review { review, call, step, reason, owner, level, last, first, actions, opened, settled }
    }

    fn into_row(self, run: RunId, saga: String) -> ReviewRow {
        let Review { review, call, step, reason, owner, level, last, first, actions, opened, settled } = self;
        let settled = settled.map(|Settled { decision, by, at }| (decision, by, at));
        ReviewRow {
            run,
            saga,
            review,
            call,
            step,
            reason,
            owner,
            level,
            last,
            first,
            actions,
            opened,
            requested: None,
            settled,
        }
    }
}

impl Body {
    fn of(bytes: &[u8]) -> serde_json::Result<Body> {
        let is_object = bytes.starts_with(b"{") && bytes.ends_with(b"}");
        let is_single_line = || !bytes.contains(&b'\n') && !bytes.contains(&b'\r');
        match serde_json::from_slice(bytes) {
            Ok(json) if is_object && is_single_line() => Ok(Body(json)),
            _ => serde_json::value::to_raw_value(&BASE64.encode(bytes)).map(Body),
        }
    }

    fn bytes(&self) -> Result<Vec<u8>, String> {
        match serde_json::from_str::<&str>(self.0.get()) {
            Ok(coded) => BASE64.decode(coded).map_err(|error| error.to_string()),
            Err(_) => Ok(self.0.get().as_bytes().to_vec()),
        }
    }
}

impl ExportedRun {
    #[doc(hidden)]
    pub fn new(
        row: RunRow,
        journal: Vec<StoredEntry>,
        reviews: Vec<ReviewRow>,
        unread: Vec<InboxItem>,
        machine: Option<String>,
    ) -> ExportedRun {
        ExportedRun { row, journal, reviews, unread, machine }
    }

    /// Returns whether this copy of a run is newer than a stored copy with the given journal length and counts of
    /// opened and settled reviews. The counts matter because reviews can change after the journal has ended.
    #[doc(hidden)]
    pub fn is_newer_than(&self, length: u64, opened: u64, settled: u64) -> bool {
        // Count the events: one for opening each review, and one more for settling it.
        let reviews: u64 = self.reviews.iter().map(|review| 1 + u64::from(review.settled.is_some())).sum();
        (self.row.length, reviews) > (length, opened + settled)
    }

    /// Returns the rows (except the inbox) for a view-only store: no worker can claim the run, and its open reviews
    /// offer no action. Purging frees a key, so archived runs can share one. If `is_key_taken`, the run's ID is
    /// appended to its key.
    #[doc(hidden)]
    pub fn for_viewing(&self, input_digest: &str, is_key_taken: bool) -> Changes {
        let RunRow { run, key, .. } = &self.row;
        let key = if is_key_taken { rules::retired_key(key, *run) } else { key.clone() };
        let row = RunRow { key, fence: 0, worker: None, due: None, claims: 0, quarantined: None, ..self.row.clone() };
        let mut reviews = self.reviews.clone();
        for review in &mut reviews {
            if review.settled.is_none() {
                review.actions.clear();
            }
        }
        Changes {
            created: vec![LoadedRun { row, input_digest: input_digest.to_owned(), cancel: None, aside: None }],
            entries: self.journal.iter().map(|entry| (*run, entry.clone())).collect(),
            reviews: reviews.into_iter().map(|review| (review, None)).collect(),
            ..Changes::default()
        }
    }

    /// Returns whether the run refers to its own data in a blob store, which an export does not include. This misses a
    /// `Blob` inside an encoded payload; `Export::has_blobs` finds those too.
    pub fn has_blobs(&self) -> bool {
        let mut bodies = self.journal.iter().map(|entry| &entry.body).chain(self.unread.iter().map(|item| &item.body));
        bodies.any(|body| self.is_blob_in(body))
    }

    /// Returns whether `text` contains a `Blob` of this run. The blob may replace an offloaded payload, or be inside a
    /// payload, where its quotes are escaped.
    #[doc(hidden)]
    pub fn is_blob_in(&self, text: &[u8]) -> bool {
        let text = String::from_utf8_lossy(text);
        text.contains("sha256") && text.replace('\\', "").contains(&format!("\"run\":\"{}\",\"sha256\":", self.row.run))
    }

    /// Serializes the run as one line, without a line break.
    pub fn to_line(&self) -> serde_json::Result<String> {
        let RunRow {
            run, tenant, key, definition, owner, state, step, why, error, past_pivot, created, updated, ..
        } = self.row.clone();
        serde_json::to_string(&Line {
            format: FORMAT,
            run,
            tenant,
            key,
            saga: definition.saga,
            version: definition.version,
            fingerprint: definition.fingerprint.to_string(),
            owner,
            state,
            step,
            why,
            error,
            past_pivot,
            created,
            updated,
            journal: self.journal.iter().cloned().map(Entry::from_stored).collect::<serde_json::Result<_>>()?,
            reviews: self.reviews.iter().cloned().map(Review::from_row).collect(),
            unread: self.unread.iter().cloned().map(Item::from_stored).collect::<serde_json::Result<_>>()?,
            definition: self.machine.as_ref().map(|machine| Body::of(machine.as_bytes())).transpose()?,
        })
    }

    /// Parses a line written by [`ExportedRun::to_line`].
    ///
    /// # Errors
    /// Fails if the line is not an exported run in a supported format. The message never quotes the line.
    pub fn from_line(text: &str) -> Result<ExportedRun, String> {
        let line = Line::parse(text)?;
        let Line {
            run, tenant, key, saga, version, owner, state, step, why, error, past_pivot, created, updated, ..
        } = line;
        let fingerprint = Fingerprint(u64::from_str_radix(&line.fingerprint, 16).map_err(|error| error.to_string())?);
        let reviews = line.reviews.into_iter().map(|review| review.into_row(run, saga.clone())).collect();
        let journal: Vec<StoredEntry> =
            line.journal.into_iter().map(Entry::into_stored).collect::<Result<_, String>>()?;
        let unread: Vec<InboxItem> = line.unread.into_iter().map(Item::into_stored).collect::<Result<_, String>>()?;
        let row = RunRow {
            run,
            tenant,
            key,
            definition: DefinitionRow { saga, version, fingerprint },
            owner,
            state,
            step,
            why,
            error,
            past_pivot,
            cancel_requested: false,
            length: journal.last().map_or(0, |last| last.sequence),
            inbox_last: unread.last().map_or(0, |last| last.number),
            unconsumed_signals: 0,
            fence: 0,
            worker: None,
            due: None,
            claims: 0,
            quarantined: None,
            created,
            updated,
        };
        let machine = line.definition.map(|body| body.bytes()).transpose()?;
        let machine = machine.map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
        Ok(ExportedRun { row, journal, reviews, unread, machine })
    }
}
