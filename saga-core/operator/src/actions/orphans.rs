//! Finds and names *orphans*: the open children of abandoned runs. An abandoned run forwards no directive, so a pause,
//! a resume or a cancel of the family does not reach them.

use crate::Operator;
use crate::client::if_readable;
use saga_engine::{Client, ClientError};
use saga_model::decide::effect_reports::is_abandoned;
use saga_model::exchange::{FailureReport, cut};
use saga_model::journal::Run;
use saga_model::run::RunId;
use saga_store::Change;
use saga_store::audit::AuditRecord;
use std::collections::BTreeSet;

const NAMES_IN_MESSAGE: usize = 5;

/// As many IDs as fit the length limit of a text.
const NAMES_IN_NOTE: usize = 40;

/// A traversal of a family that yields the links from its abandoned runs to their relatives.
pub(super) struct FamilyWalk {
    relatives: fn(&Run) -> Vec<RunId>,
    visited: BTreeSet<RunId>,
    pending: Vec<RunId>,
    links: Vec<(RunId, RunId)>,
}

impl FamilyWalk {
    pub(super) fn new(relatives: fn(&Run) -> Vec<RunId>) -> FamilyWalk {
        FamilyWalk { relatives, visited: BTreeSet::new(), pending: Vec::new(), links: Vec::new() }
    }

    /// Adds a run, which the walk reads unless it is visited first.
    pub(super) fn push(&mut self, run: RunId) {
        self.pending.push(run);
    }

    /// Adds a run that the caller has read, so that the walk does not read it again.
    pub(super) fn visit(&mut self, run: &Run) {
        if self.visited.insert(run.id) {
            for relative in (self.relatives)(run) {
                self.pending.push(relative);
                if is_abandoned(run) {
                    self.links.push((run.id, relative));
                }
            }
        }
    }

    pub(super) fn has_visited(&self, run: RunId) -> bool {
        self.visited.contains(&run)
    }

    /// Returns an abandoned run and a relative. The walk reads that relative only after the caller has acted on it, so
    /// it notices if the relative was abandoned meanwhile.
    pub(super) async fn next(&mut self, client: &Client) -> Result<Option<(RunId, RunId)>, ClientError> {
        while self.links.is_empty()
            && let Some(id) = self.pending.pop()
        {
            if !self.has_visited(id)
                && let Some(run) = if_readable(client.inspect(id).await)?
            {
                self.visit(&run);
            }
        }
        Ok(self.links.pop())
    }
}

fn advice(names: &[String]) -> String {
    format!("These children of abandoned runs are paused, and each needs a resume or a cancel: {}", names.join(", "))
}

/// Adds the first paused orphans to the message of a review.
pub(super) fn with_orphans(report: &FailureReport, orphans: &BTreeSet<RunId>) -> FailureReport {
    if orphans.is_empty() {
        return report.clone();
    }
    let mut names = Vec::from_iter(orphans.iter().take(NAMES_IN_MESSAGE).map(RunId::to_string));
    let more = orphans.len() - names.len();
    if more > 0 {
        names.push(format!("and {more} more in the notes"));
    }
    FailureReport { message: cut(&format!("{}. {}", report.message, advice(&names))), ..report.clone() }
}

impl Operator {
    /// Adds notes to a review for the paused orphans that neither its message nor an earlier note names.
    pub(super) async fn note_orphans(
        &self,
        (run, review): (RunId, u32),
        message: &str,
        orphans: &BTreeSet<RunId>,
    ) -> Result<(), ClientError> {
        if orphans.is_empty() {
            return Ok(());
        }
        let notes = self.client.accepted_records(run, "note").await?;
        let texts = notes.iter().filter(|note| note.deed.review == Some(review)).map(|note| note.deed.why.as_str());
        let words = BTreeSet::from_iter(texts.chain([message]).flat_map(|text| text.split([' ', ','])));
        let unnamed = Vec::from_iter(orphans.iter().map(RunId::to_string).filter(|id| !words.contains(id.as_str())));
        for names in unnamed.chunks(NAMES_IN_NOTE) {
            let note = self.principal.audit_record("note", Some(run), &advice(names));
            self.write(Change::Record, AuditRecord { review: Some(review), ..note }).await??;
        }
        Ok(())
    }
}
