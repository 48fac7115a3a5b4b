//! The entries that describe a run and change nothing about its course: its labels, its trace, and the blobs of other
//! runs that it uses.
//!
//! A program that has the saga's code writes them with the start. For all other starts, the first worker that takes the
//! run does.

use crate::authoring::{InputReader, Labels};
use saga_model::exchange::catch_panic;
use saga_model::journal::{Entry, Run};
use saga_model::payload::Payload;
use saga_store::blobs::Blob;
use std::collections::BTreeSet;

/// Those that the run lacks. Its trace is that of the current span.
pub(crate) fn missing(run: &Run, labels: Option<Labels>) -> Vec<Entry> {
    let mut notes = from_inputs(run, labels);
    notes.extend(run.trace.is_none().then(crate::telemetry::trace::current).flatten());
    notes
}

/// Those that the run lacks, and that follow from what it began with.
pub(crate) fn from_inputs(run: &Run, labels: Option<Labels>) -> Vec<Entry> {
    let mut notes = labels.filter(|_| run.labels.is_empty()).map_or_else(Vec::new, |labels| labelled(run, labels));
    notes.extend(foreign_blobs(run, std::iter::once(&run.inputs).chain(run.shown_state())));
    notes
}

/// The entry that has to precede `entry`, if that brings blobs of other runs into the run.
pub(crate) fn blobs_in(run: &Run, entry: &mut Entry) -> Option<Entry> {
    let arrives = matches!(
        entry,
        Entry::ChildReported { .. } | Entry::SignalReceived { .. } | Entry::StepDone { .. } | Entry::StepFailed { .. }
    );
    foreign_blobs(run, entry.payload_mut().filter(|_| arrives).map(|payload| &*payload))
}

fn foreign_blobs<'a>(run: &Run, values: impl IntoIterator<Item = &'a Payload>) -> Option<Entry> {
    let owners = values.into_iter().flat_map(|value| Blob::owners_in(value.bytes()));
    let new: BTreeSet<_> = owners.filter(|owner| *owner != run.id && !run.uses_blobs_of(*owner)).collect();
    (!new.is_empty()).then(|| Entry::UsesBlobs { owners: new.into_iter().collect() })
}

fn labelled(run: &Run, labels: Labels) -> Vec<Entry> {
    let Some(Ok(labels)) = catch_panic(|| labels(&InputReader::new(run.id, &run.inputs, &[])?)) else {
        tracing::warn!(run = %run.id, saga = run.saga, "an expression in `labels(..)` panicked, or cannot read the input: the run gets no labels");
        return Vec::new();
    };
    labels
        .into_iter()
        .filter_map(|(name, value)| Some(Entry::Labelled { name: name.to_owned(), value: value?.bounded() }))
        .collect()
}
