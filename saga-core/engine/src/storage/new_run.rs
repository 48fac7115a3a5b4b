//! Prepares a new run for the store: its first entries and its summary.

use super::codec;
use crate::authoring::Labels;
use crate::encoding::Encoding;
use saga_model::contract::duration::LONGEST;
use saga_model::decide::RunSummary;
use saga_model::definition::Definition;
use saga_model::journal::{Delay, Entry, Parent, RecoveryEvent, Run, RunContext};
use saga_model::payload::Payload;
use saga_model::run::{Priority, RunId, Timestamp};
use saga_store::{DefinitionRow, Due, LeaseAction, NewRun};

/// The placeholder that is stored instead of an input digest when a codec is set.
const CODED_INPUT: &str = "coded";

/// Returns the digest by which the store detects a start with the same key and a different input.
pub fn input_digest(encoding: &Encoding, inputs: &Payload) -> String {
    if encoding.has_codec() { CODED_INPUT.to_owned() } else { inputs.digest() }
}

/// Returns the store's identifier of a definition.
pub(crate) fn row_of(definition: &'static Definition) -> DefinitionRow {
    DefinitionRow {
        saga: definition.name.to_owned(),
        version: definition.version,
        fingerprint: definition.fingerprint(),
    }
}

pub(crate) struct RunNames {
    pub(crate) run: RunId,
    pub(crate) tenant: String,
    pub(crate) key: String,
}

/// A run that is ready to be stored.
pub struct PreparedRun {
    /// The write for the store, without a claim.
    pub new: NewRun,
    pub(crate) first: Entry,
    /// The state after the run's first entries.
    pub run: Run,
}

impl PreparedRun {
    /// Makes the run due only when its delay has passed.
    pub(crate) fn delayed(mut self, delay: Option<Delay>, encoding: &Encoding) -> Result<PreparedRun, String> {
        let (delay, due) = match delay {
            None => return Ok(self),
            Some(Delay::After(duration)) => (Delay::After(duration.min(LONGEST)), Due::After(duration.min(LONGEST))),
            Some(Delay::Until(until)) => (Delay::Until(until), Due::At(until.clamp(Timestamp(0), Timestamp::LATEST))),
        };
        self.add(Entry::StartDelayed { delay }, encoding)?;
        self.new.then = LeaseAction::Release(due);
        Ok(self)
    }

    pub(crate) fn with_priority(mut self, priority: Option<Priority>, encoding: &Encoding) -> Result<Self, String> {
        if let Some(priority) = priority {
            self.add(Entry::prioritized(priority), encoding)?;
        }
        Ok(self)
    }

    pub(crate) fn with_context(mut self, context: &RunContext, encoding: &Encoding) -> Result<Self, String> {
        Entry::context_set(context).into_iter().try_for_each(|entry| self.add(entry, encoding))?;
        Ok(self)
    }

    /// Records whether the run may already have existed in a lost period, with the same keys.
    pub(crate) fn with_recovery(mut self, events: Vec<RecoveryEvent>, encoding: &Encoding) -> Result<Self, String> {
        for event in events {
            self.add(Entry::Recovery(event), encoding)?;
        }
        Ok(self)
    }

    pub(crate) fn with_metadata(mut self, labels: Option<Labels>, encoding: &Encoding) -> Result<PreparedRun, String> {
        for entry in super::metadata::missing(&self.run, labels) {
            self.add(entry, encoding)?;
        }
        Ok(self)
    }

    /// Adds the metadata entries except the trace, for a run that a worker starts outside any caller's span.
    pub(crate) fn with_labels(mut self, labels: Option<Labels>, encoding: &Encoding) -> Result<PreparedRun, String> {
        for entry in super::metadata::from_inputs(&self.run, labels) {
            self.add(entry, encoding)?;
        }
        Ok(self)
    }

    /// Adds an entry that is stored together with the first.
    pub(crate) fn add(&mut self, mut entry: Entry, encoding: &Encoding) -> Result<(), String> {
        self.run.apply(&entry, self.run.started).map_err(|broken| broken.to_string())?;
        self.new.entries.push(codec::encode(&mut entry, Some(&self.run), encoding)?);
        self.new.head = RunSummary::of(&self.run);
        Ok(())
    }
}

/// Prepares a run from encoded `inputs`. `now` is provisional: the store assigns the real start time.
pub(crate) fn prepare_run(
    definition: &Definition,
    row: DefinitionRow,
    names: RunNames,
    inputs: &Payload,
    parent: Option<Parent>,
    encoding: &Encoding,
    now: Timestamp,
) -> Result<PreparedRun, String> {
    let RunNames { run, tenant, key } = names;
    let mut first = Entry::Started {
        saga: row.saga.clone(),
        version: row.version,
        fingerprint: row.fingerprint,
        tenant: tenant.clone(),
        inputs: inputs.clone(),
        deadline: definition.deadline,
        parent,
    };
    let state = Run::begin(run, &first, now).map_err(|broken| broken.to_string())?;
    let encoded = codec::encode(&mut first, Some(&state), encoding)?;
    let new = NewRun {
        run,
        tenant,
        key,
        definition: row,
        owner: definition.owner.to_owned(),
        input_digest: input_digest(encoding, inputs),
        input_size: Encoding::stored_size(inputs),
        entries: vec![encoded],
        head: RunSummary::of(&state),
        claim: None,
        then: LeaseAction::Release(Due::Now),
    };
    Ok(PreparedRun { new, first, run: state })
}
