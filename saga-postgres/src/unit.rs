//! What a commit is made of, and what becomes of it. Decides nothing.

use saga_core::RunId;
use saga_core::store::working::Touched;
use saga_core::store::{Append, NewRun, QuarantineRequest, Refused, Write, Written};
use std::sync::Arc;
use std::time::Duration;

/// What is to be done in a commit.
#[derive(Debug, Clone)]
pub(crate) enum Unit {
    Write(Arc<Write>),
    Aside(QuarantineRequest, Duration),
    /// A turn ends, and the next one begins.
    Again(Arc<(Append, NewRun)>),
    /// The run is due, and no worker has its definition.
    Missing(RunId, Duration),
}

impl Unit {
    pub(crate) fn write(&self) -> Option<&Write> {
        match self {
            Unit::Write(write) => Some(write),
            _ => None,
        }
    }

    /// Adds what is needed to judge it.
    pub(crate) fn touch(&self, touched: &mut Touched) {
        match self {
            Unit::Write(write) => touched.add(write),
            Unit::Again(turns) => touched.append(&turns.0),
            Unit::Aside(QuarantineRequest { run, .. }, _) | Unit::Missing(run, _) => touched.add_aside(*run),
        }
    }

    pub(crate) fn missing(&self) -> Option<(RunId, Duration)> {
        match self {
            Unit::Missing(run, grace) => Some((*run, *grace)),
            _ => None,
        }
    }
}

/// What became of it.
#[derive(Debug, Clone)]
pub(crate) enum Outcome {
    Written(Written),
    /// Whether the run was quarantined.
    Aside(bool),
}

pub(crate) type Answer = Result<Outcome, Refused>;
pub(crate) type Answers = Vec<Answer>;

impl Outcome {
    pub(crate) fn written(self) -> Result<Written, Refused> {
        match self {
            Outcome::Written(written) => Ok(written),
            Outcome::Aside(_) => Err(Refused::Rejected("the writer answered another question".to_owned())),
        }
    }
}
