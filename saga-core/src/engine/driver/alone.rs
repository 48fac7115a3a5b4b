//! One run at a time for a key: `#[saga(alone(..))]`.
//!
//! Decides who has a key, and who gets it next. One register names the run that has it, and one more stands for each run that waits, in the order of
//! their IDs. A run has its key until it ends, so no lease is needed, and whoever finds a register of an ended run removes it. A child takes a key in
//! the name of its first ancestor: it may be undone until that ends, and it must not wait for its own family.

use super::{RunDriver, Stop};
use crate::decide::directive::{DIRECTIVE, Directive};
use crate::engine::codec;
use crate::engine::shared::Shared;
use crate::exchange::unpanicked;
use crate::journal::{Entry, Reason};
use crate::payload::Payload;
use crate::run::RunId;
use crate::saga::InputReader;
use crate::store::{Due, InboxKind, InboxPost, LeaseAction, RegisterStore, StoreError, Write};
use std::time::Duration;

/// The run that ends wakes the next one. In case its worker is lost before that, the next one looks by itself after the first of these times, and all
/// others after the second.
const LOOK: (Duration, Duration) = (Duration::from_secs(2), Duration::from_secs(30));

/// The registers of one key.
struct Line<'a, P> {
    shared: &'a Shared<P>,
    registers: &'a dyn RegisterStore,
    key: String,
}

impl<P: Send + Sync + 'static> Line<'_, P> {
    fn place_of(&self, run: RunId) -> String {
        format!("{} {run}", self.key)
    }

    async fn swap(&self, name: &str, expected: Option<RunId>, value: Option<RunId>) -> Result<bool, StoreError> {
        self.registers.swap_register(name, expected.map(|run| run.to_string()), value.map(|run| run.to_string())).await
    }

    /// The open run that has the key, and the first open one that waits.
    async fn front(&self) -> Result<(Option<RunId>, Option<RunId>), StoreError> {
        loop {
            let found = self.registers.registers_from(&self.key, 2).await?;
            let ours = found.iter().filter(|(name, _)| name.starts_with(&self.key));
            let runs: Vec<(&String, RunId)> = ours.filter_map(|(name, run)| Some((name, run.parse().ok()?))).collect();
            let ended = self.shared.store.ended(runs.iter().map(|(_, run)| *run).collect()).await?;
            if ended.is_empty() {
                let first =
                    |has_it: bool| runs.iter().find(|(name, _)| (**name == self.key) == has_it).map(|(_, run)| *run);
                return Ok((first(true), first(false)));
            }
            for (name, run) in runs.iter().filter(|(_, run)| ended.contains(run)) {
                self.swap(name, Some(*run), None).await?;
            }
        }
    }

    /// Takes the key for `family`, or a place in the line. Returns the run to wait for, and whether `run` is the next.
    async fn take(&self, run: RunId, family: RunId) -> Result<Option<(RunId, bool)>, StoreError> {
        let mut has_a_place = false;
        loop {
            let (holder, next) = self.front().await?;
            let is_next = next.is_none_or(|next| next == run);
            if holder == Some(family) || holder.is_none() && is_next && self.swap(&self.key, None, Some(family)).await?
            {
                if next.is_some() {
                    self.swap(&self.place_of(run), Some(run), None).await?;
                }
                return Ok(None);
            }
            match holder.or(next.filter(|_| !is_next)) {
                Some(other) if has_a_place => return Ok(Some((other, is_next))),
                // It looks once more then: the other one may have ended without seeing this place.
                Some(_) => has_a_place = self.swap(&self.place_of(run), None, Some(run)).await.map(|_| true)?,
                None => {}
            }
        }
    }

    /// After the end of a run: frees what it had, and wakes the next.
    async fn pass_on(&self, run: RunId) -> Result<(), StoreError> {
        self.swap(&self.place_of(run), Some(run), None).await?;
        let (None, Some(next)) = self.front().await? else { return Ok(()) };
        let body = Directive::Wake.command().and_then(|mut wake| codec::post(&mut wake, &self.shared.seal));
        let body = body.map_err(|error| StoreError::Unavailable(error.to_string()))?;
        let kind = InboxKind::Signal { name: DIRECTIVE.to_owned() };
        let post = InboxPost { run: next, kind, body, by: format!("run {run}"), note: String::new(), once: None };
        // It is refused only if that run has ended, and then that one passes the key on.
        drop(self.shared.writer.write(Write::Post(post)).await?);
        self.shared.due.notify_one();
        Ok(())
    }
}

impl<P: Send + Sync + 'static> RunDriver<P> {
    /// A run that has made a call has its key. The simulator plays one run.
    pub(super) fn needs_its_turn(&self, shared: &Shared<P>) -> bool {
        self.registered.alone.is_some()
            && !self.has_its_turn
            && self.run.calls.is_empty()
            && !shared.random.is_counted()
    }

    fn line<'a>(&self, shared: &'a Shared<P>) -> Option<Line<'a, P>> {
        let (name, value) = self.registered.alone?;
        let value = unpanicked(|| value(&InputReader::new(self.id(), &self.run.inputs, &[])?))?.ok()?;
        let digest = Payload::written(&(&self.run.tenant, name, value)).ok()?.digest();
        Some(Line { shared, registers: shared.store.registers()?, key: format!("alone {digest}") })
    }

    async fn first_ancestor(&mut self, shared: &Shared<P>) -> Result<RunId, StoreError> {
        let (mut first, mut parent) = (self.id(), self.run.parent);
        while let Some(known) = parent {
            first = known.run;
            let started = shared.store.journal(first, 0, 1).await?;
            parent = match started.first().map(|entry| codec::decode(entry, &shared.seal.clone().lenient())) {
                Some(Ok(Entry::Started { parent, .. })) => parent,
                _ => None,
            };
        }
        // A child whose parent was abandoned goes on by itself.
        let is_orphan = first != self.id() && !shared.store.ended(vec![first]).await?.is_empty();
        Ok(if is_orphan { self.id() } else { first })
    }

    pub(super) async fn wait_for_its_turn(&mut self, shared: &Shared<P>) -> Result<(), Stop> {
        let Some((line, (name, _))) = self.line(shared).zip(self.registered.alone) else {
            let why = "the expression in `alone(..)` panicked, or cannot read the input";
            return Err(Stop::Broken(Reason::JournalBroken, why.to_owned()));
        };
        // Others take a run that the store does not have for one that has ended.
        self.persist(shared, LeaseAction::Keep, true).await?;
        let family = self.first_ancestor(shared).await?;
        let Some((other, is_next)) = line.take(self.id(), family).await? else {
            self.has_its_turn = true;
            return Ok(());
        };
        self.journal.held_up = Some(format!("waits for run {other}, which has the same `{name}`"));
        let look = shared.clock.now().plus(if is_next { LOOK.0 } else { LOOK.1 });
        let look = self.run.deadline.map_or(look, |deadline| deadline.min(look));
        self.persist(shared, LeaseAction::Release(Due::At(look)), true).await?;
        Err(Stop::Parked)
    }

    pub(super) async fn give_up_its_turn(&mut self, shared: &Shared<P>) {
        if let Some(line) = self.line(shared)
            && let Err(error) = line.pass_on(self.id()).await
        {
            tracing::warn!(run = %self.id(), %error, "could not wake the next run with the same key; it looks by itself");
        }
    }
}
