//! Prepares a new run for the store: its first entries and its summary.

use super::codec;
use super::encoding::Encoding;
use crate::authoring::Labels;
use saga_model::contract::duration::LONGEST;
use saga_model::decide::RunSummary;
use saga_model::definition::Definition;
use saga_model::journal::{Delay, Entry, Parent, Run};
use saga_model::payload::Payload;
use saga_model::run::{RunId, Timestamp};
use saga_store::{DefinitionRow, Due, LeaseAction, NewRun};

/// What stands in place of the digest of an input that is coded.
const CODED_INPUT: &str = "coded";

/// What tells a start with the same key and another input.
pub fn input_digest(encoding: &Encoding, inputs: &Payload) -> String {
    if encoding.has_codec() { CODED_INPUT.to_owned() } else { inputs.digest() }
}

/// How a definition is known to a store.
pub(crate) fn row_of(definition: &'static Definition) -> DefinitionRow {
    DefinitionRow {
        saga: definition.name.to_owned(),
        version: definition.version,
        fingerprint: definition.fingerprint(),
    }
}

/// What a new run is known by.
pub(crate) struct RunNames {
    pub(crate) run: RunId,
    pub(crate) tenant: String,
    pub(crate) key: String,
}

/// A run that does not exist yet.
pub struct PreparedRun {
    /// As a store takes it, short of its claim.
    pub new: NewRun,
    /// Its first entry, and the run behind it.
    pub(crate) first: Entry,
    /// The state after the run's first entries.
    pub run: Run,
}

impl PreparedRun {
    /// The same run, due when its body is to begin.
    pub(crate) fn delayed(mut self, delay: Option<Delay>, encoding: &Encoding) -> Result<PreparedRun, String> {
        let (delay, due) = match delay {
            None => return Ok(self),
            Some(Delay::After(span)) => (Delay::After(span.min(LONGEST)), Due::After(span.min(LONGEST))),
            Some(Delay::Until(until)) => (Delay::Until(until), Due::At(until.clamp(Timestamp(0), Timestamp::LATEST))),
        };
        self.add(Entry::StartDelayed { delay }, encoding)?;
        self.new.then = LeaseAction::Release(due);
        Ok(self)
    }

    /// The same run, with the entries that describe it.
    pub(crate) fn with_metadata(mut self, labels: Option<Labels>, encoding: &Encoding) -> Result<PreparedRun, String> {
        super::metadata::missing(&self.run, labels).into_iter().try_for_each(|entry| self.add(entry, encoding))?;
        Ok(self)
    }

    /// The same without a trace, for a run that a worker starts outside of any caller's span.
    pub(crate) fn with_labels(mut self, labels: Option<Labels>, encoding: &Encoding) -> Result<PreparedRun, String> {
        super::metadata::from_inputs(&self.run, labels).into_iter().try_for_each(|entry| self.add(entry, encoding))?;
        Ok(self)
    }

    /// The same run as the turn after `previous`: its first commit has everything that others look for.
    pub(crate) fn after_turn(
        mut self,
        previous: &Run,
        labels: Option<Labels>,
        encoding: &Encoding,
    ) -> Result<PreparedRun, String> {
        if let Some(state) = previous.shown_state() {
            self.add(Entry::StateCarriedOver { state: state.clone() }, encoding)?;
        }
        self.with_labels(labels, encoding)
    }

    /// Adds an entry that is stored together with the first.
    pub(crate) fn add(&mut self, mut entry: Entry, encoding: &Encoding) -> Result<(), String> {
        self.run.apply(&entry, self.run.started).map_err(|broken| broken.to_string())?;
        self.new.entries.push(codec::encode(&mut entry, Some(&self.run), encoding)?);
        self.new.head = RunSummary::of(&self.run);
        Ok(())
    }
}

/// A run that begins at `now`, as far as that is known: its store says when. `inputs` are sealed.
pub(crate) fn prepare_run(
    definition: &'static Definition,
    row: DefinitionRow,
    known: RunNames,
    inputs: &Payload,
    parent: Option<Parent>,
    encoding: &Encoding,
    now: Timestamp,
) -> Result<PreparedRun, String> {
    let RunNames { run, tenant, key } = known;
    let mut first = Entry::Started {
        saga: row.saga.clone(),
        version: row.version,
        fingerprint: row.fingerprint,
        tenant: tenant.clone(),
        inputs: inputs.clone(),
        deadline: definition.deadline,
        parent,
    };
    let begun = Run::begin(run, &first, now).map_err(|broken| broken.to_string())?;
    let encoded = codec::encode(&mut first, Some(&begun), encoding)?;
    let new = NewRun {
        run,
        tenant,
        key,
        definition: row,
        owner: definition.owner.to_owned(),
        input_digest: input_digest(encoding, inputs),
        input_size: Encoding::stored_size(inputs),
        entries: vec![encoded],
        head: RunSummary::of(&begun),
        claim: None,
        then: LeaseAction::Release(Due::Now),
    };
    Ok(PreparedRun { new, first, run: begun })
}
