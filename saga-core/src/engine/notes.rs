//! The entries that describe a run and change nothing about its course: its labels and its trace.
//!
//! A caller that has the saga's type writes them with the start. For all other starts, the first worker that takes the run does.

use crate::exchange::unpanicked;
use crate::journal::{Entry, Run};
use crate::saga::{InputReader, Labels};

/// Those that the run lacks. Its trace is that of the current span.
pub(super) fn missing(run: &Run, labels: Option<Labels>) -> Vec<Entry> {
    let mut notes = labels.filter(|_| run.labels.is_empty()).map_or_else(Vec::new, |labels| labelled(run, labels));
    notes.extend(run.trace.is_none().then(super::trace::current).flatten());
    notes
}

fn labelled(run: &Run, labels: Labels) -> Vec<Entry> {
    let Some(Ok(labels)) = unpanicked(|| labels(&InputReader::new(run.id, &run.inputs, &[])?)) else {
        tracing::warn!(run = %run.id, saga = run.saga, "an expression in `labels(..)` panicked, or cannot read the input: the run gets no labels");
        return Vec::new();
    };
    labels
        .into_iter()
        .filter_map(|(name, value)| Some(Entry::Labelled { name: name.to_owned(), value: value?.bounded() }))
        .collect()
}
