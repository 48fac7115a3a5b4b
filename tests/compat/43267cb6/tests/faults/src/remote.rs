//! An in-memory fake of a remote service, with a ledger of effects by key and scripted behaviour for each step.
//!
//! By convention an undo is named after its step: `unreserve` undoes the effect of `reserve` in the same call.

use saga_core::{CheckResult, Failure};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::sync::watch;

/// A fake remote service. Clones share their state.
#[derive(Clone, Default)]
pub struct FakeRemote(Arc<Mutex<State>>);

impl std::fmt::Debug for FakeRemote {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("FakeRemote").field("sent", &self.sent()).finish_non_exhaustive()
    }
}

#[derive(Default)]
struct State {
    ledger: Vec<Effect>,
    sent: Vec<Sent>,
    script: BTreeMap<&'static str, Vec<Act>>,
    always: BTreeMap<&'static str, Act>,
    looks: BTreeMap<&'static str, Vec<Look>>,
    counts_every_send: BTreeSet<&'static str>,
    shows_after: BTreeMap<&'static str, Duration>,
    released: watch::Sender<BTreeSet<&'static str>>,
    barred: BTreeSet<String>,
    values: BTreeMap<String, String>,
    notes: Vec<String>,
}

struct Effect {
    step: String,
    key: String,
    at: Instant,
    undone: bool,
}

/// A request that reached the remote service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Sent {
    /// The name of the step or undo.
    pub step: &'static str,
    /// The idempotency key.
    pub key: String,
    /// The time at which the request arrived.
    pub began: Instant,
    /// The time of the response, or `None` if there has been none.
    pub ended: Option<Instant>,
}

/// How the remote service handles a request.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Act {
    /// Applies the request and responds.
    Apply,
    /// Fails with a transient error, without applying the request.
    Busy,
    /// Refuses the request.
    Refuse,
    /// Refuses the request because of a conflicting change.
    Conflict,
    /// Refuses the request because the caller is not authorized.
    Unauthorized,
    /// Applies the request, but the response is lost.
    LoseReply,
    /// Loses the request, so the caller does not know that it had no effect.
    LoseRequest,
    /// Applies the request and never responds.
    Hang,
    /// Applies the request, then panics in the calling step.
    Panic,
    /// Applies the request and responds after this delay.
    Slow(Duration),
    /// Applies the request and responds once the test calls [`FakeRemote::release`]. This keeps a step in flight.
    Hold,
    /// Fails at once with an unknown outcome, and applies the request after this delay.
    Late(Duration),
}

/// How the remote service responds to a lookup.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Look {
    /// Reports the state of the ledger.
    Truth,
    /// Reports that the effect does not exist.
    NotApplied,
    /// Reports that the request is still pending.
    Pending,
    /// Reports that the outcome cannot be determined.
    CannotTell,
    /// Fails with a transient error.
    Busy,
}

/// A failed request to the remote service.
#[derive(Debug, Clone, PartialEq, thiserror::Error, Serialize, Deserialize, Failure)]
pub enum RemoteError {
    /// The request was not applied, and may be retried.
    #[failure(transient)]
    #[error("busy")]
    Busy,
    /// The request was refused.
    #[failure(refused, code = "no")]
    #[error("refused")]
    Refused,
    /// The request conflicts with a later change.
    #[failure(refused, code = "conflict")]
    #[error("changed since")]
    Conflict,
    /// The caller is not authorized.
    #[failure(refused, code = "auth")]
    #[error("not authorized")]
    Unauthorized,
    /// There was no response, so the request may have been applied.
    #[failure(unknown)]
    #[error("no reply")]
    Lost,
    /// The request was refused with this message.
    #[failure(refused)]
    #[error("{0}")]
    Said(String),
}

/// The output of every successful request.
const OUTPUT: u64 = 7;

impl FakeRemote {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Scripts the next requests of a step. After those, [`FakeRemote::always`] applies.
    pub fn script(&self, step: &'static str, acts: &[Act]) {
        self.state().script.insert(step, acts.iter().rev().copied().collect());
    }

    /// Sets how to handle a step's unscripted requests. The default is [`Act::Apply`].
    pub fn always(&self, step: &'static str, act: Act) {
        self.state().always.insert(step, act);
    }

    /// Ends [`Act::Hold`] for this step, also for later requests.
    pub fn release(&self, step: &'static str) {
        self.state().released.send_if_modified(|released| released.insert(step));
    }

    /// Scripts the next lookups of a step. The last response repeats.
    pub fn looks(&self, step: &'static str, looks: &[Look]) {
        self.state().looks.insert(step, looks.iter().rev().copied().collect());
    }

    /// Turns off deduplication for a step, so that every request has a new effect.
    pub fn counts_every_send(&self, step: &'static str) {
        self.state().counts_every_send.insert(step);
    }

    /// Hides each effect of a step from lookups until `lag` has passed.
    pub fn shows_after(&self, step: &'static str, lag: Duration) {
        self.state().shows_after.insert(step, lag);
    }

    /// Handles a request. If `effect` is positive, applies an effect under `key`. Otherwise undoes an effect, whose key
    /// is `key` without the `:undo` suffix.
    ///
    /// # Errors
    /// Returns the error that the step's [`Act`] specifies.
    ///
    /// # Panics
    /// Panics on [`Act::Panic`].
    pub async fn act(&self, step: &'static str, key: &str, effect: i32) -> Result<u64, RemoteError> {
        let (act, number) = self.receive(step, key);
        match act {
            Act::Apply | Act::LoseReply | Act::Hang | Act::Panic => self.apply(step, key, effect),
            Act::Slow(delay) => {
                tokio::time::sleep(delay).await;
                self.apply(step, key, effect);
            }
            Act::Hold => {
                let mut released = self.state().released.subscribe();
                drop(released.wait_for(|released| released.contains(step)).await);
                self.apply(step, key, effect);
            }
            Act::Late(delay) => {
                let (remote, key) = (self.clone(), key.to_owned());
                tokio::spawn(async move {
                    tokio::time::sleep(delay).await;
                    remote.apply(step, &key, effect);
                });
            }
            Act::Busy | Act::Refuse | Act::Conflict | Act::Unauthorized | Act::LoseRequest => {}
        }
        if act != Act::Hang {
            self.state().sent[number].ended = Some(Instant::now());
        }
        match act {
            Act::Apply | Act::Slow(_) | Act::Hold => Ok(OUTPUT),
            Act::Busy => Err(RemoteError::Busy),
            Act::Refuse => Err(RemoteError::Refused),
            Act::Conflict => Err(RemoteError::Conflict),
            Act::Unauthorized => Err(RemoteError::Unauthorized),
            Act::LoseReply | Act::LoseRequest | Act::Late(_) => Err(RemoteError::Lost),
            Act::Hang => std::future::pending().await,
            #[allow(clippy::panic, reason = "the test asked for a step that panics")]
            Act::Panic => panic!("the step's own fault"),
        }
    }

    fn receive(&self, step: &'static str, key: &str) -> (Act, usize) {
        let mut state = self.state();
        state.sent.push(Sent { step, key: key.to_owned(), began: Instant::now(), ended: None });
        let act = state.script.get_mut(step).and_then(Vec::pop);
        let act = act.or_else(|| state.always.get(step).copied()).unwrap_or(Act::Apply);
        (act, state.sent.len() - 1)
    }

    fn apply(&self, step: &'static str, key: &str, effect: i32) {
        let mut state = self.state();
        if effect <= 0 {
            let key = key.trim_end_matches(":undo");
            state.ledger.iter_mut().filter(|entry| entry.key == key).for_each(|entry| entry.undone = true);
            state.barred.insert(key.to_owned());
            return;
        }
        let known = state.ledger.iter().any(|entry| entry.key == key) || state.barred.contains(key);
        if !known || state.counts_every_send.contains(step) {
            state.ledger.push(Effect { step: step.to_owned(), key: key.to_owned(), at: Instant::now(), undone: false });
        }
    }

    /// Looks up the effect with this key.
    ///
    /// # Errors
    /// Returns [`RemoteError::Busy`] on [`Look::Busy`].
    pub async fn look(&self, step: &'static str, key: &str) -> Result<CheckResult<u64>, RemoteError> {
        let mut state = self.state();
        let lag = state.shows_after.get(step).copied().unwrap_or_default();
        let looks = state.looks.entry(step).or_default();
        let look = if looks.len() > 1 { looks.pop() } else { looks.last().copied() };
        let is_visible =
            state.ledger.iter().any(|entry| entry.key == key && !entry.undone && entry.at.elapsed() >= lag);
        match look.unwrap_or(Look::Truth) {
            Look::Truth if is_visible => Ok(CheckResult::Applied(OUTPUT)),
            Look::Truth | Look::NotApplied => Ok(CheckResult::NotApplied),
            Look::Pending => Ok(CheckResult::Pending),
            Look::CannotTell => Ok(CheckResult::CannotTell),
            Look::Busy => Err(RemoteError::Busy),
        }
    }

    /// Returns the names of the steps and undos that were sent, in order.
    pub fn sent(&self) -> Vec<String> {
        self.state().sent.iter().map(|sent| sent.step.to_owned()).collect()
    }

    /// Returns all requests, in order.
    pub fn requests(&self) -> Vec<Sent> {
        self.state().sent.clone()
    }

    /// Returns the key of each request of a step or undo, in order.
    pub fn keys(&self, step: &str) -> Vec<String> {
        self.state().sent.iter().filter(|sent| sent.step == step).map(|sent| sent.key.clone()).collect()
    }

    /// Counts the requests of a step or undo.
    pub fn count(&self, step: &str) -> usize {
        self.keys(step).len()
    }

    /// Counts the effects of a step, including those that were undone.
    pub fn made(&self, step: &str) -> usize {
        self.state().ledger.iter().filter(|entry| entry.step == step).count()
    }

    /// Counts the effects of a step that were not undone.
    pub fn standing(&self, step: &str) -> usize {
        self.state().ledger.iter().filter(|entry| entry.step == step && !entry.undone).count()
    }

    /// Returns the sorted names of the steps that have an effect which was not undone.
    pub fn effects(&self) -> Vec<String> {
        let state = self.state();
        let steps: BTreeSet<_> = state.ledger.iter().filter(|entry| !entry.undone).map(|entry| &entry.step).collect();
        steps.into_iter().cloned().collect()
    }

    /// Counts the effects of a run that were not undone.
    pub fn left(&self, run: saga_core::RunId) -> usize {
        let prefix = format!("{run}:");
        self.state().ledger.iter().filter(|entry| !entry.undone && entry.key.starts_with(&prefix)).count()
    }

    /// Compares and swaps a named value.
    ///
    /// # Errors
    /// Returns [`RemoteError::Conflict`] if the current value is not `from`.
    pub fn change(&self, name: &str, from: Option<&str>, to: &str) -> Result<(), RemoteError> {
        let mut state = self.state();
        if state.values.get(name).map(String::as_str) != from {
            return Err(RemoteError::Conflict);
        }
        state.values.insert(name.to_owned(), to.to_owned());
        Ok(())
    }

    /// Returns a value that was set with [`FakeRemote::change`].
    pub fn value(&self, name: &str) -> Option<String> {
        self.state().values.get(name).cloned()
    }

    /// Records a note for the test to read.
    pub fn note(&self, text: impl Into<String>) {
        self.state().notes.push(text.into());
    }

    /// Returns the recorded notes, in order.
    pub fn notes(&self) -> Vec<String> {
        self.state().notes.clone()
    }
}
