//! Pausing and resuming a run together with its family.
//!
//! Workers propagate a pause from run to run (see `decide::pauses`), but only between attempts. This module therefore
//! also posts the pause to each open descendant, so that no affected run starts an attempt once the pause is accepted.

use super::execution::{ActionResult, Execution, Stop, Written, refuse};
use super::orphans::FamilyWalk;
use super::plan::ActionOutcome;
use crate::client::if_readable;
use crate::{Operator, OperatorClient, Refusal};
use saga_engine::ClientError;
use saga_model::decide::directive::Directive;
use saga_model::decide::effect_reports::missing_effect;
use saga_model::exchange::Code;
use saga_model::journal::{End, PauseCause, Reason, Run, RunPhase, StepState, StepStatus};
use saga_model::run::{CallNumber, RunId};
use saga_store::audit::AuditRecord;
use saga_store::{Change, InboxPost, Refused, ReviewFilter};
use std::collections::BTreeSet;

/// The pause for a missing effect.
struct Pause<'a> {
    cause: PauseCause,
    reason: &'a str,
    record: &'a AuditRecord,
}

/// Returns the children of a run, except those that have completed, which can be thousands.
fn unfinished_children(run: &Run) -> Vec<RunId> {
    let children = run.steps().filter_map(|(_, step)| step.child.filter(|child| child.gone || step.output().is_none()));
    children.map(|child| child.run).collect()
}

impl Operator {
    pub(super) async fn pause_family(&self, execution: &Execution<'_>, run: RunId) -> ActionResult {
        self.require_open(run).await?;
        if self.own_pause(run).await?.is_some() {
            return refuse(Refusal::InvalidState("the run is paused already".to_owned()));
        }
        let record = execution.proceed()?;
        let reason = execution.reason();
        let pause = Directive::Pause { by: self.id(), why: reason.to_owned() };
        let at = self.post_directive(run, &pause, record).await?.map_err(Stop::by_store)?;
        if let Some(cause) = self.own_pause(run).await? {
            self.pause_descendants(run, cause, reason, |_| ()).await?;
        }
        Ok(ActionOutcome::Done { at })
    }

    async fn own_pause(&self, run: RunId) -> Result<Option<PauseCause>, ClientError> {
        Ok(self.engine().pauses(run).await?.into_iter().find(|cause| cause.is_request_for(run)))
    }

    pub(super) async fn resume_family(&self, execution: &mut Execution<'_>, run: RunId) -> ActionResult {
        self.require_open(run).await?;
        let causes = self.client.resumable(run).await?;
        if let Some(message) = self.resume_refusal(run).await? {
            return refuse(Refusal::InvalidState(message));
        }
        if causes.is_empty() {
            return refuse(Refusal::InvalidState("the run is not paused".to_owned()));
        }
        execution.add_to_token(&causes);
        let mut family_causes = causes.clone();
        family_causes.retain(|cause| matches!(cause, PauseCause::MissingEffect { .. }));
        let directive = if causes.iter().all(|cause| cause.is_request_for(run)) {
            Directive::Resume { by: self.id() }
        } else {
            Directive::EndPauses { causes, by: self.id(), from: None }
        };
        let at = self.post_directive(run, &directive, execution.proceed()?).await?.map_err(Stop::by_store)?;
        if !family_causes.is_empty() {
            self.resume_beyond_abandoned(run, family_causes).await?;
        }
        Ok(ActionOutcome::Done { at })
    }

    /// Posts `EndPauses` to the parent and the children of each abandoned run in the family. This is necessary because
    /// an abandoned run does not propagate directives itself.
    async fn resume_beyond_abandoned(&self, start: RunId, causes: Vec<PauseCause>) -> Result<(), ClientError> {
        let mut walk = FamilyWalk::new(|run| {
            let children = run.steps().filter_map(|(_, step)| Some(step.child?.run));
            children.chain(run.parent.map(|parent| parent.run)).collect()
        });
        walk.push(start);
        while let Some((abandoned, relative)) = walk.next(self.engine()).await? {
            if !walk.has_visited(relative) {
                let end = Directive::EndPauses { causes: causes.clone(), by: self.id(), from: Some(abandoned) };
                self.propagate(relative, &end).await?;
            }
        }
        Ok(())
    }

    /// Returns whether a run is paused, or will be once its worker has read its inbox.
    ///
    /// # Errors
    /// Fails if the run does not exist, its journal cannot be read, or the store is unavailable.
    pub async fn is_paused(&self, run: RunId) -> Result<bool, ClientError> {
        Ok(!self.engine().pauses(run).await?.is_empty())
    }

    /// Returns the reason why a paused run cannot be resumed yet, if any. Either its family has an open review about a
    /// missing effect, or the run is paused only because an ancestor is paused.
    pub async fn resume_refusal(&self, run: RunId) -> Result<Option<String>, ClientError> {
        let causes = if_readable(self.engine().pauses(run).await)?.unwrap_or_default();
        let related = causes.iter().filter_map(|cause| match *cause {
            PauseCause::MissingEffect { run: other, .. } if other != run => Some(other),
            _ => None,
        });
        for owner in std::iter::once(run).chain(related).collect::<Vec<RunId>>() {
            let open = ReviewFilter { run: Some(owner), reason: Some(Reason::Discrepancy), ..Default::default() };
            let rows = self.client.review_rows(open).await?;
            let missing = rows.iter().find(|row| Code::of(&row.last) == Some(Code::OnlyHere));
            if missing.is_some() {
                let location = if owner == run { String::new() } else { format!(" in run {owner}") };
                return Ok(Some(format!(
                    "the remote service lacks one of its effects: settle the review about it{location} first, or cancel the run"
                )));
            }
        }
        Ok(match causes.first() {
            Some(PauseCause::Operator { run: ancestor, .. }) if self.client.resumable(run).await?.is_empty() => {
                Some(format!("the run is paused together with its ancestor: resume run {ancestor}"))
            }
            _ => None,
        })
    }

    /// Pauses the open runs that rely on this call's effect, because the remote service has no record of the effect.
    ///
    /// Adds the orphans among them to `orphans`, even if it then fails.
    pub(super) async fn pause_for_missing_effect(
        &self,
        run: &Run,
        call: CallNumber,
        review: u32,
        record: &AuditRecord,
        orphans: &mut BTreeSet<RunId>,
    ) -> Result<(), ClientError> {
        let cause = PauseCause::MissingEffect { run: run.id, review };
        let reason = missing_effect(run, call, review);
        let pause = Pause { cause, reason: &reason, record };
        let mut walk = FamilyWalk::new(unfinished_children);
        for run in &self.pause_relying_runs(run, call, &pause, &mut walk).await? {
            // An open run may have been abandoned since it was read.
            if run.ended().is_some() { walk.visit(run) } else { walk.push(run.id) }
        }
        self.pause_orphans(walk, &pause, orphans).await
    }

    /// Pauses the topmost run that relies on the effect and goes forward, together with its descendants. Returns all
    /// runs that rely on the effect.
    ///
    /// That run may end before the pause reaches it, and the store then refuses the pause. This tries again with the
    /// new topmost run, and fails only if the same run refuses twice in a row.
    async fn pause_relying_runs(
        &self,
        run: &Run,
        call: CallNumber,
        pause: &Pause<'_>,
        walk: &mut FamilyWalk,
    ) -> Result<Vec<Run>, ClientError> {
        let mut refused_by = None;
        loop {
            let relying = self.client.runs_relying_on(run, call).await?;
            let Some(top) = relying.iter().rfind(|run| run.phase == RunPhase::Forward) else { return Ok(relying) };
            let Err(refused) = self.pause_from(top.id, pause, walk).await? else { return Ok(relying) };
            if refused_by == Some(top.id) {
                return Err(Refused::Rejected(format!("run {} could not be paused: {refused}", top.id)).into());
            }
            refused_by = Some(top.id);
        }
    }

    /// Gives each open child of an abandoned run its own pause.
    async fn pause_orphans(
        &self,
        mut walk: FamilyWalk,
        pause: &Pause<'_>,
        orphans: &mut BTreeSet<RunId>,
    ) -> Result<(), ClientError> {
        while let Some((_, child)) = walk.next(self.engine()).await? {
            match if_readable(self.engine().inspect(child).await)? {
                Some(run) if run.phase != RunPhase::Forward => walk.visit(&run),
                _ => {
                    // The pause may have been stored even if its request fails.
                    orphans.insert(child);
                    if self.pause_from(child, pause, &mut walk).await?.is_err() {
                        orphans.remove(&child);
                    }
                }
            }
        }
        Ok(())
    }

    /// Pauses a run and its descendants, unless the run already has this pause.
    async fn pause_from(
        &self,
        top: RunId,
        &Pause { cause, reason, record }: &Pause<'_>,
        walk: &mut FamilyWalk,
    ) -> Result<Result<(), Refused>, ClientError> {
        if if_readable(self.engine().pauses(top).await)?.is_some_and(|causes| causes.contains(&cause)) {
            return Ok(Ok(()));
        }
        let pause = Directive::PauseWithFamily { cause, by: self.id(), why: reason.to_owned(), from: None };
        let record = AuditRecord { action: "pause_run".to_owned(), run: Some(top), ..record.clone() };
        match self.post_directive(top, &pause, record).await? {
            Ok(_) => self.pause_descendants(top, cause, reason, |run| walk.visit(run)).await.map(Ok),
            Err(refused) => Ok(Err(refused)),
        }
    }

    /// Reads each run only after posting the pause to it, so that the traversal cannot miss a newly started child.
    async fn pause_descendants(
        &self,
        top: RunId,
        cause: PauseCause,
        reason: &str,
        mut on_read: impl FnMut(&Run) + Send,
    ) -> Result<(), ClientError> {
        let mut pending = vec![top];
        while let Some(parent) = pending.pop() {
            let Some(run) = if_readable(self.engine().inspect(parent).await)? else { continue };
            on_read(&run);
            // This run has already propagated the end of the pause. Pausing a child now would leave it paused forever.
            if run.pause(cause).is_some_and(|pause| pause.ended.is_some()) {
                continue;
            }
            let pause = Directive::PauseWithFamily { cause, by: self.id(), why: reason.to_owned(), from: Some(parent) };
            // Skip a completed child: it starts no attempt unless its parent undoes it.
            let is_active =
                |call| run.step(call).is_some_and(|step| step.output().is_none() || !run.goes_forward(call));
            for (_, child) in run.live_children().filter(|(call, _)| is_active(*call)).collect::<Vec<_>>() {
                if self.propagate(child, &pause).await? {
                    pending.push(child);
                }
            }
        }
        Ok(())
    }

    /// Posts a directive to a parent or child, without an audit record. Returns `false` if the store refuses it.
    pub(super) async fn propagate(&self, run: RunId, directive: &Directive) -> Result<bool, ClientError> {
        match self.engine().post(self.engine().directive_item(run, directive, &self.id())?).await {
            Err(ClientError::Refused(_)) => Ok(false),
            posted => posted.map(|_| true),
        }
    }

    /// Posts a directive to the inbox of a run, together with its audit record.
    pub(super) async fn post_directive(&self, run: RunId, directive: &Directive, record: AuditRecord) -> Written {
        self.write(Change::Post(self.directive_post(run, directive, &record)?), record).await
    }

    pub(super) fn directive_post(
        &self,
        run: RunId,
        directive: &Directive,
        record: &AuditRecord,
    ) -> Result<InboxPost, ClientError> {
        Ok(InboxPost { note: record.why.clone(), ..self.engine().directive_item(run, directive, &self.id())? })
    }
}

impl OperatorClient {
    /// Returns the pauses that resuming this run would end. Pauses inherited from a still paused ancestor are excluded.
    async fn resumable(&self, run: RunId) -> Result<Vec<PauseCause>, ClientError> {
        let mut causes = Vec::new();
        for cause in self.client.pauses(run).await? {
            let is_of_an_ancestor = match cause {
                PauseCause::Operator { run: ancestor, .. } if ancestor != run => {
                    self.store.run(ancestor).await?.is_some() && self.client.pauses(ancestor).await?.contains(&cause)
                }
                _ => false,
            };
            if !is_of_an_ancestor {
                causes.push(cause);
            }
        }
        Ok(causes)
    }

    /// Returns the runs that rely on the effect of this call, from the inside out: the run itself, its ancestors, and
    /// the latest turn of an endless saga. Some of them may have ended.
    async fn runs_relying_on(&self, run: &Run, mut call: CallNumber) -> Result<Vec<Run>, ClientError> {
        let is_relied_on =
            |step: &StepState| step.undone.is_none() && !matches!(step.status, StepStatus::Failed { .. });
        let mut relying = Vec::new();
        let mut next = Some(run.id);
        while let Some(id) = next
            && let Some(run) = self.inspect_if_stored(id).await?
        {
            let has_next_turn = run.next_turn.is_some();
            let keeps_effects = has_next_turn
                || matches!(
                    run.phase,
                    RunPhase::Forward | RunPhase::Ended(End::Completed { .. } | End::Abandoned { .. })
                );
            let relies_on_call = keeps_effects && !run.has_lost(call) && run.step(call).is_some_and(is_relied_on);
            if !relies_on_call {
                break;
            }
            next = run.parent.map(|parent| parent.run);
            call = run.parent.map_or(call, |parent| parent.call);
            relying.push(run);
            if has_next_turn {
                relying.extend(self.load_latest_turn(id).await?);
                break;
            }
        }
        Ok(relying)
    }

    /// Loads the latest turn after this one. Returns `None` if that turn has ended and cannot be read.
    async fn load_latest_turn(&self, mut turn: RunId) -> Result<Option<Run>, ClientError> {
        while let Some(row) = self.latest_turn(turn).await?.filter(|latest| latest.run != turn) {
            let loaded = self.client.inspect(row.run).await;
            let latest = if row.state.is_terminal() { if_readable(loaded)? } else { Some(loaded?) };
            match latest {
                // The saga has continued meanwhile.
                Some(latest) if latest.next_turn.is_some() => turn = latest.id,
                latest => return Ok(latest),
            }
        }
        Ok(None)
    }
}
