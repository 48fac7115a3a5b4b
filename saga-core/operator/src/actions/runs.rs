//! Cancelling a run, sending it a signal or a request, and adding a note.

use super::execution::{ActionResult, Execution, Stop, completed_at, refuse};
use super::plan::ActionOutcome;
use super::receipts::Accepted;
use crate::client::if_readable;
use crate::refusal::Checked;
use crate::views::request_id;
use crate::{Operator, Refusal, Right};
use saga_engine::ClientError;
use saga_engine::client::status::is_unwinding;
use saga_model::decide::Command;
use saga_model::payload::Payload;
use saga_model::run::RunId;
use saga_store::audit::ActorKind;
use saga_store::{Change, InboxKind, InboxPost, Refused, RunRow, StateChange};
use uuid::Uuid;

/// How often a client's cancel is tried while other runs are being paused.
const MAX_CANCEL_ATTEMPTS: u32 = 5;

impl Operator {
    /// Returns the run, or a refusal if it is missing or has ended. The refusal names an endless saga's current turn.
    pub(super) async fn require_open(&self, run: RunId) -> ActionResult<RunRow> {
        let Some(row) = self.client.store.run(run).await? else { return refuse(Refused::NoSuchRun(run)) };
        if !row.state.is_terminal() {
            return Ok(row);
        }
        let ended = Refused::AlreadyEnded { run, state: row.state };
        match self.client.current_turn(run).await? {
            Some(current) => refuse(Refusal::InvalidState(format!("{ended}, and its saga continues as run {current}"))),
            None => refuse(ended),
        }
    }

    /// Adds the effects of a run and of its descendants to the plan's token.
    pub(super) async fn cover_effects(&self, execution: &mut Execution<'_>, run: RunId) -> ActionResult<()> {
        if execution.needs_token() {
            execution.add_to_token(&if_readable(self.effect_tree(run).await)?);
        }
        Ok(())
    }

    /// Returns whether a run, one of its open descendants or one of its ancestors is paused.
    async fn has_pause_in_tree(&self, run: RunId) -> Result<bool, ClientError> {
        let top = self.engine().inspect(run).await?;
        for (_, member) in self.client.descendants(&top, |_| true).await?.members {
            if member.run.ended().is_none() && self.is_paused(member.run.id).await? {
                return Ok(true);
            }
        }
        // An ancestor's pause reaches this run only in a later commit.
        let whole = self.client.unrestricted();
        for parent in whole.ancestors(&top).await?.runs {
            if parent.ended().is_none() && !whole.client.pauses(parent.id).await?.is_empty() {
                return Ok(true);
            }
        }
        self.is_paused(run).await
    }

    /// Checks that the principal may cancel a paused run. An operator may have paused it to undo an effect by hand.
    /// A cancel ends the pause, and the run would then undo that effect as well.
    fn may_end_pauses(&self) -> Result<(), Refusal> {
        self.role().require(Right::Act, "cancel a run while it or one of its children is paused")
    }

    /// Refuses a client's cancel of a paused run. Returns the last audit record that the check covers, if one was needed.
    async fn check_pauses(&self, run: RunId) -> ActionResult<Option<u64>> {
        let Err(forbidden) = self.may_end_pauses() else { return Ok(None) };
        let checked = match self.receipts() {
            Ok(store) => store.last_audit_number(run).await?,
            Err(_) => None,
        };
        let is_paused = if_readable(Box::pin(self.has_pause_in_tree(run)).await)? == Some(true);
        if is_paused { refuse(forbidden) } else { Ok(checked) }
    }

    /// Posts a cancel on the condition that no run was paused after the audit record `checked`. Any run counts, because
    /// this one may have started children since the check.
    async fn cancel_unless_paused(&self, execution: &Execution<'_>, post: InboxPost, mut checked: u64) -> ActionResult {
        let record = execution.proceed()?;
        let receipt = match execution.key {
            Some(key) => Some(self.receipt(key, Accepted::Done).await?),
            None => None,
        };
        for _ in 0..MAX_CANCEL_ATTEMPTS {
            let state = StateChange::unless_recorded(receipt.clone(), "pause_run", checked);
            let written = self.receipts()?.act_with_state(Change::Post(post.clone()), state, record.clone()).await?;
            if !matches!(written, Err(Refused::StateChanged)) {
                return Ok(ActionOutcome::Done { at: completed_at(written).map_err(Stop::by_store)? });
            }
            if let Some(key) = execution.key
                && self.replay(key).await?.is_some()
            {
                break;
            }
            checked = self.check_pauses(post.run).await?.unwrap_or(checked);
        }
        Err(Stop::by_store(Refused::StateChanged))
    }

    pub(super) async fn cancel_run(&self, execution: &mut Execution<'_>, run: RunId) -> ActionResult {
        let row = self.require_open(run).await?;
        self.cover_effects(execution, run).await?;
        let reason = execution.reason();
        let end_of_pause = self.engine().cancel_for_paused_unwind(&row, &self.id(), reason).await?;
        if let Some(post) = end_of_pause {
            self.may_end_pauses()?;
            return self.finish(execution, Change::Post(post)).await;
        }
        let checked = self.check_pauses(run).await?;
        if row.cancel_requested {
            let first = self.client.accepted_records(run, "cancel").await?.into_iter().next();
            let (by, at) = first.map_or(("somebody".to_owned(), row.updated), |first| (first.deed.actor.id, first.at));
            return refuse(Refusal::AlreadyDone { by, at, what: "cancel".to_owned() });
        }
        if is_unwinding(&*self.client.store, &row).await? {
            return refuse(Refused::AlreadyUnwinding(run));
        }
        if row.past_pivot {
            return refuse(Refused::PastPivot(run));
        }
        let command = Command::Cancel { by: self.id(), reason: reason.to_owned() };
        let post = self.inbox_post(execution, run, InboxKind::Cancel, command, reason)?;
        match checked {
            Some(checked) => Box::pin(self.cancel_unless_paused(execution, post, checked)).await,
            None => self.finish(execution, Change::Post(post)).await,
        }
    }

    /// Checks a signal, and returns the JSON to store.
    pub(crate) async fn check_signal(&self, run: RunId, signal: &str, value: &str) -> Checked<String> {
        let Some(row) = self.client.store.run(run).await? else { return Ok(Err(Refused::NoSuchRun(run).into())) };
        let values = self.client.values(&row.definition).await?.unwrap_or_default();
        let signals = values.signals.unwrap_or_default();
        let Some(shape) = signals.get(signal) else {
            let known = match Vec::from_iter(signals.keys().map(String::as_str)).join(", ") {
                names if names.is_empty() => "no worker has registered any".to_owned(),
                names => format!("there are {names}"),
            };
            return Ok(Err(Refusal::NotFound(format!(
                "`{}` waits for no signal of that name: {known}",
                row.definition.saga
            ))));
        };
        Ok(if row.state.is_terminal() {
            Err(Refused::AlreadyEnded { run, state: row.state }.into())
        } else if values.signal_notes.get(signal).is_some_and(|notes| notes.two_people) {
            Err(Refusal::InvalidState(format!("`{signal}` needs two people: answer the review that asks for it")))
        } else if self.client.lacks_codec(run).await? {
            Err(Refusal::CodecRequired)
        } else {
            self.client.check_value(shape, value.as_bytes(), "the signal")
        })
    }

    pub(super) async fn send_signal(
        &self,
        execution: &Execution<'_>,
        run: RunId,
        signal: &str,
        value: &str,
    ) -> ActionResult {
        let value = self.check_signal(run, signal, value).await??;
        self.finish(execution, Change::Post(self.signal_post(execution, run, signal, &value)?)).await
    }

    pub(super) async fn send_request(
        &self,
        execution: &Execution<'_>,
        run: RunId,
        name: &str,
        value: &str,
    ) -> ActionResult {
        let value = self.check_signal(run, name, value).await??;
        if !self.client.values_of(run).await?.signal_notes.get(name).is_some_and(|notes| notes.is_request) {
            return refuse(Refusal::NotFound(format!(
                "no worker has registered `{name}` as a request: if it is one, restart an up-to-date worker"
            )));
        }
        if self.client.store.deduplication().is_none() {
            return refuse(Refusal::InvalidState("this store cannot look up a request by its ID".to_owned()));
        }
        let request = Uuid::now_v7();
        let post = InboxPost { once: Some(request_id(request)), ..self.signal_post(execution, run, name, &value)? };
        let written =
            self.write_decisive(execution, Change::Post(post), execution.proceed()?, Accepted::Asked(request)).await?;
        Ok(ActionOutcome::Asked { request, at: written.map_err(Stop::by_store)? })
    }

    fn signal_post(
        &self,
        execution: &Execution<'_>,
        run: RunId,
        signal: &str,
        value: &str,
    ) -> Result<InboxPost, ClientError> {
        let command =
            Command::Signal { name: signal.to_owned(), payload: Payload::from_bytes(value.trim().as_bytes()) };
        // A worker discards an unreadable signal only if it has a note. A program's signal must stay in the inbox,
        // because nobody would see the discard, and newer code may be able to read it.
        let note = if self.principal.actor.kind == ActorKind::Person { execution.reason() } else { "" };
        self.inbox_post(execution, run, InboxKind::Signal { name: signal.to_owned() }, command, note)
    }

    pub(super) async fn add_note(&self, execution: &Execution<'_>, run: RunId) -> ActionResult {
        if self.client.store.run(run).await?.is_none() {
            return refuse(Refused::NoSuchRun(run));
        }
        self.finish(execution, Change::Record).await
    }
}
