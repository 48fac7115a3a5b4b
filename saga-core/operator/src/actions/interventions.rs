//! What operators have done to a run, and in which batch.
//!
//! A person who marks, cancels or annotates a run may have done its work in another way, which no journal shows. Nobody
//! reads each run of a batch, so a batch must not repeat that work unnoticed.
//!
//! A *mark* is a decision that states a step's outcome, such as `mark_applied`. An *individual* decision is one that
//! was made outside a batch.

use super::legacy::{RESTART, RestartLink};
use crate::client::if_readable;
use crate::role::joint_name;
use crate::views::SKIP;
use crate::{OperatorClient, is_sensitive};
use saga_engine::ClientError;
use saga_model::journal::{Action, Run};
use saga_model::run::{CallNumber, RunId, Timestamp};
use saga_store::audit::{AuditFilter, AuditRecord, Recorded};
use saga_store::{ReviewFilter, ReviewRow};
use uuid::Uuid;

/// The accepted actions on one run, oldest first, and its reviews.
pub(super) struct Interventions {
    records: Vec<Recorded>,
    reviews: Vec<ReviewRow>,
}

/// The records of a decision that has taken effect. They are the same unless it needed two people.
pub(super) struct Decided<'a> {
    pub(super) proposed: &'a AuditRecord,
    pub(super) approved: &'a AuditRecord,
}

/// The time and the number of an audit record. Numbers alone do not order the records of several shards.
pub(super) type AuditPosition = (Timestamp, u64);

pub(super) fn position(record: &Recorded) -> AuditPosition {
    (record.at, record.number)
}

/// The signs that a person has taken over an open run, or one of its ancestors or descendants.
#[derive(Default)]
pub(super) struct Handling {
    /// The latest note that no individual decision has followed.
    pub(super) note: Option<AuditPosition>,
    /// Whether it still goes forward, although another run has replaced it.
    pub(super) is_replaced: bool,
    /// Whether an operator has taken over the run itself, and no individual decision has followed.
    pub(super) is_taken_over: bool,
}

impl Interventions {
    /// Returns the latest proposal about a review, which may have been withdrawn.
    pub(super) fn proposal(&self, review: u32) -> Option<&AuditRecord> {
        self.latest(review, &["propose"])
    }

    /// Returns the decision that has settled a review, unless the audit log does not explain it.
    pub(super) fn decision(&self, review: u32) -> Option<Decided<'_>> {
        let (decision, by, _) = self.reviews.iter().find(|row| row.review == review)?.settled.as_ref()?;
        let approved = self.latest(review, &[decision.as_str(), "approve"])?;
        if approved.action != "approve" {
            // One person has decided alone.
            return if approved.actor.id == *by { Some(Decided { proposed: approved, approved }) } else { None };
        }
        let proposed = self.proposal(review)?;
        let both_people = joint_name(&proposed.actor.id, &approved.actor.id);
        if both_people == *by { Some(Decided { proposed, approved }) } else { None }
    }

    fn latest(&self, review: u32, actions: &[&str]) -> Option<&AuditRecord> {
        self.actions().rfind(|record| record.review == Some(review) && actions.contains(&record.action.as_str()))
    }

    fn actions(&self) -> impl DoubleEndedIterator<Item = &AuditRecord> {
        self.records.iter().map(|record| &record.deed)
    }

    /// Lists the actions with which a person may have taken over the work, each with its batch.
    fn takeovers(&self) -> impl Iterator<Item = (&str, Option<Uuid>)> {
        // The reviews also show the decisions of `Client::decide`, which has no audit record.
        let decisions = self.reviews.iter().filter_map(|row| self.takeover_by_decision(row));
        let others = self.actions().filter(|record| matches!(record.action.as_str(), "cancel" | "note" | "take_over"));
        others.map(|record| (record.action.as_str(), record.batch)).chain(decisions)
    }

    /// Returns the sensitive decision by which a person has settled this review, with its batch.
    fn takeover_by_decision<'a>(&self, row: &'a ReviewRow) -> Option<(&'a str, Option<Uuid>)> {
        let (decision, by, _) = row.settled.as_ref()?;
        let is_takeover = decision == SKIP || Action::named(decision).is_some_and(is_sensitive);
        if !is_takeover {
            return None;
        }
        let Some(decided) = self.decision(row.review) else {
            // A remote service's report can settle a review too, and that is no takeover.
            let is_by_report = self.actions().any(|record| record.action == "report" && record.actor.id == *by);
            return if is_by_report { None } else { Some((decision.as_str(), None)) };
        };
        // A person who approves a single proposal has looked at that run, and may have a reason of their own. The
        // decision then counts as individual, even if a batch has proposed it.
        let batch = if decided.approved.batch.is_some() { decided.proposed.batch } else { None };
        Some((decision.as_str(), batch))
    }
}

/// Returns the latest note after the last record that `is_start` accepts.
fn note_since(records: &[Recorded], is_start: impl Fn(&AuditRecord) -> bool) -> Option<&Recorded> {
    records.iter().rev().take_while(|record| !is_start(&record.deed)).find(|record| record.deed.action == "note")
}

impl OperatorClient {
    pub(super) async fn interventions(&self, run: RunId) -> Result<Interventions, ClientError> {
        // The reviews come first, so that each settled one has its record.
        let reviews = self.review_rows(ReviewFilter { run: Some(run), settled: true, ..Default::default() }).await?;
        Ok(Interventions { records: self.records_of(run).await?, reviews })
    }

    async fn records_of(&self, run: RunId) -> Result<Vec<Recorded>, ClientError> {
        self.scan_accepted(AuditFilter { run: Some(run), ..Default::default() }, 0, usize::MAX).await
    }

    /// Looks for signs that a person is handling a run. Reads all its ancestors, and the descendants of the `affected`
    /// calls. `run` is `None` if its journal cannot be read.
    pub(super) async fn handling(
        &self,
        id: RunId,
        run: Option<&Run>,
        affected: impl Fn(CallNumber) -> bool,
    ) -> Result<Handling, ClientError> {
        let whole = self.unrestricted();
        let mut found = Handling::default();
        let is_individual_decision = |record: &AuditRecord| {
            let settles = Action::named(&record.action).is_some_and(|action| action != Action::Escalate);
            record.batch.is_none() && (settles || record.action == "approve" || record.action == SKIP)
        };
        // Each run of the family, with whether a restart of it would do the same work as this run. That is the case for
        // this run and its ancestors, unless they have begun to unwind.
        let mut family = vec![(id, run.is_none_or(|run| run.cause.is_none()))];
        if let Some(run) = run {
            let ancestors = self.ancestors(run).await?;
            let descendants = self.descendants(run, affected).await?;
            family.extend(ancestors.runs.iter().map(|run| (run.id, run.cause.is_none())));
            family.extend(ancestors.unknown.map(|id| (id, true)));
            family.extend(descendants.members.iter().map(|(_, member)| (member.run.id, false)));
        }
        for (member, competes) in family {
            let records = whole.records_of(member).await?;
            if member == id {
                let mut undecided = records.iter().rev().take_while(|record| !is_individual_decision(&record.deed));
                found.is_taken_over = undecided.any(|record| record.deed.action == "take_over");
            }
            found.note = found.note.max(note_since(&records, is_individual_decision).map(position));
            found.is_replaced |= competes && RestartLink::successors(&records).next().is_some();
        }
        Ok(found)
    }

    /// Returns the reason why a batch must not restart this run: a person has intervened in it or in a descendant,
    /// other than through a batch that the restart follows. `restart_refusal` covers unreadable runs.
    pub(super) async fn takeover_refusal(
        &self,
        run: RunId,
        follows: impl Fn(Uuid) -> bool,
    ) -> Result<Option<String>, ClientError> {
        if self.store.run(run).await?.is_none() {
            return Ok(None);
        }
        // A child of another owner counts too, so the reason quotes no person and no text.
        let whole = self.unrestricted();
        let mut pending = vec![run];
        while let Some(id) = pending.pop() {
            let interventions = whole.interventions(id).await?;
            let takeover = interventions.takeovers().find(|(_, batch)| !batch.is_some_and(&follows));
            if let Some((action, batch)) = takeover {
                let action = action.replace('_', " ");
                let target = if id == run { "it" } else { "its child" };
                let advice = match batch {
                    Some(batch) => format!("restart the runs of batch {batch}, or this run individually"),
                    None => "handle it individually".to_owned(),
                };
                return Ok(Some(format!(
                    "an operator may have settled {target} by hand ({action}): if the work is still due, {advice}"
                )));
            }
            // After a restart, a person may still look up the old run by its key and leave a note there. So also check
            // each run that this one replaces, for a note since its restart.
            let mut records = interventions.records;
            while let Some((earlier, _)) = RestartLink::predecessor(&records) {
                records = whole.records_of(earlier).await?;
                if note_since(&records, |record| record.action == RESTART).is_some() {
                    return Ok(Some(
                        "a run that it replaces has a new note: read it, and handle this run individually".to_owned(),
                    ));
                }
            }
            if let Some(run) = if_readable(whole.client.inspect(id).await)? {
                pending.extend(run.steps().filter_map(|(_, step)| Some(step.child?.run)));
            }
        }
        Ok(None)
    }
}
