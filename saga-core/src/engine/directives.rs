//! Posts directives to a run, and reads the pauses that a run has or will have when it has read its inbox.

use super::{Client, ClientError, codec};
use crate::decide::State;
use crate::decide::directive::{DIRECTIVE, Directive};
use crate::journal::PauseCause;
use crate::run::RunId;
use crate::store::{InboxKind, InboxPost, RunRow, limits};

impl Client {
    pub(crate) fn directive_item(&self, run: RunId, directive: &Directive, by: &str) -> Result<InboxPost, ClientError> {
        self.item(run, InboxKind::Signal { name: DIRECTIVE.to_owned() }, directive.command()?, by, "")
    }

    /// The causes of the pauses that a run has, or will have when its worker has read its inbox.
    pub(crate) async fn pauses(&self, id: RunId) -> Result<Vec<PauseCause>, ClientError> {
        // The inbox first: an item that a worker takes in between is then seen twice, and not missed.
        let (mut pending, mut after) = (Vec::new(), 0);
        loop {
            let page = self.store.inbox(id, after, limits::LONGEST_BATCH).await?;
            let items = page.iter().filter_map(|stored| codec::item(stored, &self.seal).ok());
            pending.extend(items.filter_map(|item| Some((item.number, item.directive()?))));
            match page.last() {
                Some(last) if page.len() >= limits::LONGEST_BATCH as usize => after = last.number,
                _ => break,
            }
        }
        let run = self.inspect(id).await?;
        let mut active: Vec<PauseCause> = run.active_pauses().map(|pause| pause.cause).collect();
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

    /// If the run is unwinding and paused, returns the item with which a cancel ends the pause.
    pub(crate) async fn cancel_of_a_paused_unwind(
        &self,
        row: &RunRow,
        by: &str,
        reason: &str,
    ) -> Result<Option<InboxPost>, ClientError> {
        // A run in review may be unwinding too: only its journal tells. One that cannot be read is not paused.
        let is_paused_unwind = async {
            let is_unwinding = match row.state {
                State::Review => self.inspect(row.run).await?.cause.is_some(),
                state => state == State::Unwinding,
            };
            Ok(is_unwinding && !self.pauses(row.run).await?.is_empty())
        };
        match is_paused_unwind.await {
            Ok(true) => {
                let cancel = Directive::CancelPaused { by: by.to_owned(), reason: reason.to_owned() };
                let item = self.directive_item(row.run, &cancel, by)?;
                Ok(Some(InboxPost { note: reason.to_owned(), ..item }))
            }
            Err(error @ ClientError::Store(_)) => Err(error),
            _ => Ok(None),
        }
    }
}
