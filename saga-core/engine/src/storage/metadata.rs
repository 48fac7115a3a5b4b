//! Metadata entries, which do not affect a run's execution. They record its labels, its trace, and the other runs whose
//! blobs it uses.
//!
//! If the program that starts the run has the saga's code, it writes these entries. Otherwise the first worker to claim
//! the run writes them.

use crate::authoring::{InputReader, Labels};
use saga_model::exchange::catch_panic;
use saga_model::journal::{Entry, Run};
use saga_model::payload::Payload;
use saga_store::blobs::Blob;
use std::collections::BTreeSet;

/// Returns the metadata entries that the run lacks. The trace comes from the current span.
pub(crate) fn missing(run: &Run, labels: Option<Labels>) -> Vec<Entry> {
    let mut entries = from_inputs(run, labels);
    if run.trace.is_none() {
        entries.extend(crate::telemetry::trace::current());
    }
    entries
}

/// Returns the missing metadata entries that derive from the run's inputs and shown state.
pub(crate) fn from_inputs(run: &Run, labels: Option<Labels>) -> Vec<Entry> {
    let mut entries = match labels {
        Some(labels) if run.labels.is_empty() => label_entries(run, labels),
        _ => Vec::new(),
    };
    entries.extend(foreign_blobs(run, std::iter::once(&run.inputs).chain(run.published_state())));
    entries
}

/// If `entry` refers to blobs of other runs, returns the `UsesBlobs` entry that must precede it.
pub(crate) fn blobs_in(run: &Run, entry: &mut Entry) -> Option<Entry> {
    let brings_a_payload = matches!(
        entry,
        Entry::ChildReported { .. } | Entry::SignalReceived { .. } | Entry::StepDone { .. } | Entry::StepFailed { .. }
    );
    if !brings_a_payload {
        return None;
    }
    foreign_blobs(run, entry.payload_mut().map(|payload| &*payload))
}

/// Returns the `UsesBlobs` entry for the other runs whose blobs `values` refer to, unless `run` records all of them.
fn foreign_blobs<'a>(run: &Run, values: impl IntoIterator<Item = &'a Payload>) -> Option<Entry> {
    let mut new = BTreeSet::new();
    for value in values {
        new.extend(Blob::owners_in(value.bytes()).filter(|owner| *owner != run.id && !run.uses_blobs_of(*owner)));
    }
    if new.is_empty() { None } else { Some(Entry::UsesBlobs { owners: new.into_iter().collect() }) }
}

fn label_entries(run: &Run, labels: Labels) -> Vec<Entry> {
    let Some(Ok(labels)) = catch_panic(|| labels(&InputReader::new(run.id, &run.inputs, &[])?)) else {
        warn!(run = %run.id, saga = run.saga, "an expression in `labels(..)` panicked, or cannot read the input: the run gets no labels");
        return Vec::new();
    };
    labels
        .into_iter()
        .filter_map(|(name, value)| Some(Entry::Labelled { name: name.to_owned(), value: value?.bounded() }))
        .collect()
}
