//! Builds directives (inbox items that pause, resume, rewind or wake a run), and predicts the effect of unread ones.

use super::Client;
use super::error::ClientError;
use crate::storage::codec;
use saga_model::decide::State;
use saga_model::decide::directive::Directive;
use saga_model::journal::{Entry, PauseCause};
use saga_model::recovery::LostPeriod;
use saga_model::run::RunId;
use saga_store::{InboxItem, InboxPost, RunFilter, RunPages, RunRow, limits};

impl Client {
    /// Returns the inbox post that delivers a directive to `run`.
    #[doc(hidden)]
    pub fn directive_item(&self, run: RunId, directive: &Directive, by: &str) -> Result<InboxPost, ClientError> {
        Ok(codec::directive_post(run, directive, by, self.encoding())?)
    }

    /// Posts a directive to the selected waiting runs. Each gets it once for this `cause`, however many workers post it.
    pub(crate) async fn wake_waiting(
        &self,
        filter: RunFilter,
        is_selected: impl Fn(&RunRow) -> bool,
        directive: &Directive,
        by: &str,
        cause: &str,
    ) -> Result<(), ClientError> {
        let mut runs = RunPages::new(RunFilter { states: vec![State::Waiting], ..filter });
        while let page = runs.next(&*self.store).await?
            && !page.is_empty()
        {
            for row in page.into_iter().filter(&is_selected) {
                let item = self.directive_item(row.run, directive, by)?;
                let once = Some(format!("run {} {cause}", row.run));
                match self.post(InboxPost { once, ..item }).await {
                    Ok(_) | Err(ClientError::Refused(_)) => {}
                    Err(error) => return Err(error),
                }
            }
        }
        Ok(())
    }

    /// Wakes the waiting runs that may have progressed during `lost`, the period whose commits a restore of the store
    /// has lost. Such a run may now wait for something that has already happened, without ever telling a person.
    #[doc(hidden)]
    pub async fn wake_changed_runs(&self, lost: LostPeriod) -> Result<(), ClientError> {
        let has_changed = |row: &RunRow| lost.may_have_continued(row.created, row.updated);
        let cause = format!("recovers from the loss until {}", lost.until);
        self.wake_waiting(RunFilter::default(), has_changed, &Directive::Recover, "a recovery", &cause).await
    }

    /// Returns the directives in a run's inbox, with their item numbers.
    #[doc(hidden)]
    pub async fn directives(&self, id: RunId) -> Result<Vec<(u64, Directive)>, ClientError> {
        Ok(self.inbox_items(id).await?.iter().filter_map(|stored| self.decode_directive(stored)).collect())
    }

    /// Returns the number of an inbox item and its directive, or `None` if it is unreadable or not a directive.
    fn decode_directive(&self, stored: &InboxItem) -> Option<(u64, Directive)> {
        let item = codec::decode_item(stored, self.encoding()).ok()?;
        Some((item.number, item.directive()?))
    }

    /// Returns the cause of every pause in a run's inbox, including pauses that a later item ends.
    pub(crate) async fn requested_pauses(&self, id: RunId) -> Result<Vec<PauseCause>, ClientError> {
        let cause = |(item, directive)| match directive {
            Directive::Pause { .. } => Some(PauseCause::Operator { run: id, item }),
            Directive::PauseWithFamily { cause, .. } => Some(cause),
            _ => None,
        };
        Ok(self.directives(id).await?.into_iter().filter_map(cause).collect())
    }

    /// Returns the causes of the pauses that will be active once the run's worker has read its inbox.
    #[doc(hidden)]
    pub async fn pauses(&self, id: RunId) -> Result<Vec<PauseCause>, ClientError> {
        // Read the inbox first, so that an item consumed in between is seen twice instead of missed.
        let pending = self.directives(id).await?;
        let run = self.inspect(id).await?;
        let mut active: Vec<PauseCause> = run.active_pauses().map(|pause| pause.cause).collect();
        // `known` also has the pauses that have ended, so that a late `PauseWithFamily` does not start one again.
        let mut known: Vec<PauseCause> = run.pauses().iter().map(|pause| pause.cause).collect();
        let is_pending = |item: &u64| run.ended().is_none() && !run.inbox_taken.contains(item);
        for (item, directive) in pending.into_iter().filter(|(item, _)| is_pending(item)) {
            match directive {
                Directive::Pause { .. } => active.push(PauseCause::Operator { run: id, item }),
                Directive::PauseWithFamily { cause, .. } if !known.contains(&cause) => {
                    known.push(cause);
                    active.push(cause);
                }
                Directive::Resume { .. } => active.retain(|cause| !cause.is_request_for(id)),
                Directive::EndPauses { causes, .. } => {
                    active.retain(|cause| !causes.contains(cause));
                    known.extend(causes);
                }
                Directive::CancelPaused { .. } => active.clear(),
                _ => {}
            }
        }
        Ok(active)
    }

    /// Returns whether the run has received the signal `item`, and a pending rewind will discard that signal.
    pub(crate) async fn is_about_to_be_rewound(&self, run: RunId, item: u64) -> Result<bool, ClientError> {
        let later = self.store.inbox(run, item, limits::LONGEST_BATCH).await?;
        let rewind_targets = later.iter().filter_map(|stored| match self.decode_directive(stored) {
            Some((_, Directive::Rewind { to, .. })) => Some(to),
            _ => None,
        });
        let Some(earliest_target) = rewind_targets.min() else { return Ok(false) };
        let rows = Vec::from_iter(self.store.run(run).await?);
        let journal = codec::journals(&*self.store, &rows).await?.pop().unwrap_or_default();
        let encoding = self.encoding().clone().lenient();
        for stored in &journal {
            let is_rewound = stored.call >= Some(earliest_target);
            if is_rewound
                && let Ok(Entry::SignalReceived { signal, .. }) = codec::decode(stored, &encoding)
                && signal == item
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the inbox item that cancels a paused, unwinding run by ending its pause. `None` for any other run.
    #[doc(hidden)]
    pub async fn cancel_for_paused_unwind(
        &self,
        row: &RunRow,
        by: &str,
        reason: &str,
    ) -> Result<Option<InboxPost>, ClientError> {
        match self.is_paused_unwind(row).await {
            Ok(true) => {
                let cancel = Directive::CancelPaused { by: by.to_owned(), reason: reason.to_owned() };
                let item = self.directive_item(row.run, &cancel, by)?;
                Ok(Some(InboxPost { note: reason.to_owned(), ..item }))
            }
            Err(error @ ClientError::Store(_)) => Err(error),
            // An unreadable run counts as not paused.
            Ok(false) | Err(_) => Ok(None),
        }
    }

    async fn is_paused_unwind(&self, row: &RunRow) -> Result<bool, ClientError> {
        let is_unwinding = match row.state {
            // Only the journal shows whether a run in review is unwinding.
            State::Review => self.inspect(row.run).await?.cause.is_some(),
            state => state == State::Unwinding,
        };
        Ok(is_unwinding && !self.pauses(row.run).await?.is_empty())
    }
}
