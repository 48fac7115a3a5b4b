//! Pauses and resumes a run together with its family.
//!
//! Workers pass a pause on from run to run (see `decide::pauses`), but only between two attempts. So this module also
//! posts it to each open descendant itself: when a pause has been accepted, no run that it holds begins an attempt.

use super::act::ended_turn;
use super::{Answer, Operator, OperatorClient, Right};
use saga_engine::ClientError;
use saga_model::decide::directive::Directive;
use saga_model::decide::effect_reports::missing_effect;
use saga_model::journal::{Discrepancy, End, PauseCause, Reason, Run, RunPhase, StepState, StepStatus};
use saga_model::run::{CallNumber, RunId};
use saga_store::audit::AuditRecord;
use saga_store::{Change, Page, Refused, ReviewFilter, limits};

impl Operator {
    /// Pauses a run and its descendants: attempts that are under way end, and no other begins until somebody resumes
    /// the run. A cancel or the saga's deadline ends the pause. Detached runs go on.
    ///
    /// # Errors
    /// When the store does not answer. If the pause was stored before that, the workers pass it on to the descendants.
    pub async fn pause_run(&self, run: RunId, why: &str) -> Result<Answer, ClientError> {
        let record = self.deed("pause_run", Some(run), why);
        if let Some(why) = self.refusal_to_switch(run, why).await? {
            return self.refuse(record, why).await;
        }
        let own = async || {
            let causes = self.desk.client.pauses(run).await?;
            Ok::<_, ClientError>(causes.into_iter().find(|cause| cause.is_request_for(run)))
        };
        if own().await?.is_some() {
            return self.refuse(record, "the run is paused already".to_owned()).await;
        }
        let answer = self.direct(run, &Directive::Pause { by: self.id(), why: why.to_owned() }, record).await?;
        if answer.is_accepted()
            && let Some(cause) = own().await?
        {
            self.pause_descendants(run, cause, why).await?;
        }
        Ok(answer)
    }

    /// Resumes a paused run and its descendants. If the family was paused for a missing effect, any of its runs
    /// resumes all of them.
    ///
    /// # Errors
    /// When the store does not answer. If the resume was stored before that, the parent and the children of an abandoned run may still be paused.
    pub async fn resume_run(&self, run: RunId, why: &str) -> Result<Answer, ClientError> {
        let record = self.deed("resume_run", Some(run), why);
        if let Some(why) = self.refusal_to_switch(run, "none needed").await? {
            return self.refuse(record, why).await;
        }
        let causes = self.desk.resumable(run).await?;
        let refusal = if causes.is_empty() { Some("the run is not paused".to_owned()) } else { None };
        if let Some(why) = self.hinders_resuming(run).await?.or(refusal) {
            return self.refuse(record, why).await;
        }
        let is_of_the_family = |cause: &PauseCause| matches!(cause, PauseCause::MissingEffect { .. });
        let of_the_family: Vec<PauseCause> = causes.iter().copied().filter(is_of_the_family).collect();
        let directive = match causes.iter().all(|cause| cause.is_request_for(run)) {
            true => Directive::Resume { by: self.id() },
            false => Directive::EndPauses { causes, by: self.id(), from: None },
        };
        let answer = self.direct(run, &directive, record).await?;
        if answer.is_accepted() && !of_the_family.is_empty() {
            self.resume_beyond_abandoned(run, of_the_family).await?;
        }
        Ok(answer)
    }

    /// An abandoned run passes nothing on, so this posts the end of the family's pauses to its parent and its children.
    async fn resume_beyond_abandoned(&self, start: RunId, causes: Vec<PauseCause>) -> Result<(), ClientError> {
        let (client, mut unread) = (&self.desk.client, vec![(start, None)]);
        while let Some((id, came_from)) = unread.pop() {
            let run = match client.inspect(id).await {
                Err(error @ ClientError::Store(_)) => return Err(error),
                Err(_) => continue,
                Ok(run) => run,
            };
            let children = run.steps().filter_map(|(_, step)| Some(step.child?.run));
            let relatives = children.chain(run.parent.map(|parent| parent.run));
            for relative in relatives.filter(|relative| Some(*relative) != came_from).collect::<Vec<_>>() {
                unread.push((relative, Some(id)));
                if matches!(run.ended(), Some(End::Abandoned { .. })) {
                    let end = Directive::EndPauses { causes: causes.clone(), by: self.id(), from: Some(id) };
                    match client.post(client.directive_item(relative, &end, &self.id())?).await {
                        Ok(_) | Err(ClientError::Refused(_)) => {}
                        Err(error) => return Err(error),
                    }
                }
            }
        }
        Ok(())
    }

    /// Whether a run is paused, or will be when its worker has read its inbox.
    ///
    /// # Errors
    /// When there is no such run, its journal cannot be read, or the store does not answer.
    pub async fn is_paused(&self, run: RunId) -> Result<bool, ClientError> {
        Ok(!self.desk.client.pauses(run).await?.is_empty())
    }

    /// Returns why a paused run may not be resumed yet: a review is open about an effect of its family that the other
    /// side does not have, or it is only held by the pause of an ancestor.
    ///
    /// # Errors
    /// When the store does not answer.
    pub async fn hinders_resuming(&self, run: RunId) -> Result<Option<String>, ClientError> {
        let causes = match self.desk.client.pauses(run).await {
            Err(error @ ClientError::Store(_)) => return Err(error),
            causes => causes.unwrap_or_default(),
        };
        let relatives = causes.iter().filter_map(|cause| match *cause {
            PauseCause::MissingEffect { run: other, .. } if other != run => Some(other),
            _ => None,
        });
        for owner in std::iter::once(run).chain(relatives).collect::<Vec<RunId>>() {
            let open = ReviewFilter { run: Some(owner), reason: Some(Reason::Discrepancy), ..Default::default() };
            let rows = self.desk.store.questions(open, Page::first(limits::LONGEST_BATCH)).await?;
            let missing = rows.iter().find(|row| row.review.last.code.as_deref() == Some(Discrepancy::OnlyHere.name()));
            if let Some(review) = missing.map(|row| row.review.review) {
                let of = if owner == run { String::new() } else { format!(" of run {owner}") };
                return Ok(Some(format!(
                    "the other side does not have one of its effects: settle review {review}{of} first, or cancel the run"
                )));
            }
        }
        Ok(match causes.first() {
            Some(PauseCause::Operator { run: ancestor, .. }) if self.desk.resumable(run).await?.is_empty() => {
                Some(format!("the run is paused together with its ancestor: resume run {ancestor}"))
            }
            _ => None,
        })
    }

    async fn refusal_to_switch(&self, run: RunId, why: &str) -> Result<Option<String>, ClientError> {
        let refused = match self.desk.store.run(run).await? {
            None => Some(Refused::NoSuchRun(run)),
            Some(row) => row.state.is_terminal().then_some(Refused::AlreadyEnded { run, state: row.state }),
        };
        let refused = match refused {
            Some(refused) => Some(match self.desk.current_turn(run).await? {
                Some(current) => ended_turn(&refused, current),
                None => refused.to_string(),
            }),
            None => None,
        };
        Ok(self.hindrance(Right::Act, why).or(refused))
    }

    /// Pauses the open runs that rely on the effect of this call, which the other side does not have.
    pub(crate) async fn pause_for_missing_effect(
        &self,
        run: &Run,
        call: CallNumber,
        review: u32,
        record: &AuditRecord,
    ) -> Result<(), ClientError> {
        let (cause, why) = (PauseCause::MissingEffect { run: run.id, review }, missing_effect(run, call, review));
        let mut refused_by = None;
        // A run that ends meanwhile refuses the pause. Then another one is the topmost.
        while let Some(top) = self.desk.topmost_relying_on(run, call).await? {
            if self.desk.client.pauses(top).await?.contains(&cause) {
                break;
            }
            let pause = Directive::PauseWithFamily { cause, by: self.id(), why: why.clone(), from: None };
            let record = AuditRecord { action: "pause_run".to_owned(), run: Some(top), ..record.clone() };
            match self.direct(top, &pause, record).await? {
                Answer::Refused { why } if refused_by.replace(top) == Some(top) => {
                    return Err(Refused::Rejected(format!("run {top} could not be paused: {why}")).into());
                }
                Answer::Refused { .. } => {}
                _ => return self.pause_descendants(top, cause, &why).await,
            }
        }
        Ok(())
    }

    /// Each run is read after the pause was posted to it, so it cannot begin a child that this walk misses.
    async fn pause_descendants(&self, top: RunId, cause: PauseCause, why: &str) -> Result<(), ClientError> {
        let (client, mut unread) = (&self.desk.client, vec![top]);
        while let Some(parent) = unread.pop() {
            let run = match client.inspect(parent).await {
                Err(error @ ClientError::Store(_)) => return Err(error),
                Err(_) => continue,
                // It has passed the end of the pause on already, and a child that it has started since would never get that.
                Ok(run) if run.pause(cause).is_some_and(|pause| pause.ended.is_some()) => continue,
                Ok(run) => run,
            };
            let pause = Directive::PauseWithFamily { cause, by: self.id(), why: why.to_owned(), from: Some(parent) };
            // A child that has completed begins nothing, unless it is recalled.
            let is_active =
                |call| run.step(call).is_some_and(|step| step.output().is_none() || !run.goes_forward(call));
            for (_, child) in run.live_children().filter(|(call, _)| is_active(*call)).collect::<Vec<_>>() {
                match client.post(client.directive_item(child, &pause, &self.id())?).await {
                    Ok(_) => unread.push(child),
                    Err(ClientError::Refused(_)) => {}
                    Err(error) => return Err(error),
                }
            }
        }
        Ok(())
    }

    /// Puts a directive into the inbox of a run, with its audit record.
    pub(crate) async fn direct(
        &self,
        run: RunId,
        directive: &Directive,
        record: AuditRecord,
    ) -> Result<Answer, ClientError> {
        let mut post = self.desk.client.directive_item(run, directive, &self.id())?;
        post.note.clone_from(&record.why);
        self.act(Change::Post(post), record).await
    }
}

impl OperatorClient {
    /// The pauses of a run that can be ended through it: all but those that an ancestor still has.
    async fn resumable(&self, run: RunId) -> Result<Vec<PauseCause>, ClientError> {
        let mut causes = Vec::new();
        for cause in self.client.pauses(run).await? {
            let is_of_an_ancestor = match cause {
                PauseCause::Operator { run: ancestor, .. } if ancestor != run => {
                    self.store.run(ancestor).await?.is_some() && self.client.pauses(ancestor).await?.contains(&cause)
                }
                _ => false,
            };
            causes.extend((!is_of_an_ancestor).then_some(cause));
        }
        Ok(causes)
    }

    /// The outermost open run that goes on in reliance on the effect of this call: the run itself, an ancestor, or the
    /// current turn of an endless saga.
    async fn topmost_relying_on(&self, run: &Run, mut call: CallNumber) -> Result<Option<RunId>, ClientError> {
        let is_counted_on =
            |step: &StepState| step.undone.is_none() && !matches!(step.status, StepStatus::Failed { .. });
        let (mut next, mut top) = (Some(run.id), None);
        while let Some(id) = next
            && let Some(run) = self.inspect_if_stored(id).await?
        {
            let is_wanted = !run.has_lost(call) && run.step(call).is_some_and(is_counted_on);
            match &run.phase {
                _ if !is_wanted => break,
                RunPhase::Forward => top = Some(id),
                RunPhase::Ended(_) if run.next_turn.is_some() => return Ok(self.current_turn(id).await?.or(top)),
                RunPhase::Ended(End::Completed { .. } | End::Abandoned { .. }) => {}
                _ => break,
            }
            next = run.parent.map(|parent| parent.run);
            call = run.parent.map_or(call, |parent| parent.call);
        }
        Ok(top)
    }
}
