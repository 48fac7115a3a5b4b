//! The steps' environment: a ledger client with kill points and configurable delays.

use crate::kill_points::{Boundary, KillPoints};
use crate::ledger::{Ledger, Remote, Request, Response, UndoTarget};
use saga_core::{CheckResult, Failure, StepCx};
use serde::{Deserialize, Serialize};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

/// A failed request to the ledger.
#[derive(Debug, Clone, PartialEq, thiserror::Error, Serialize, Deserialize, Failure)]
pub enum LedgerError {
    /// The ledger could not be reached.
    #[failure(unknown)]
    #[error("the ledger: {0}")]
    Ledger(String),
    /// The undo arrived before the effect.
    #[failure(refused)]
    #[error("barred: the undo arrived before the effect")]
    Barred,
    /// This worker lost the run.
    #[failure(transient)]
    #[error("superseded by a later worker")]
    Superseded,
}

/// The client through which steps call the ledger. Cheap to clone.
#[derive(Debug, Clone)]
pub struct LedgerClient {
    ledger: Arc<Mutex<Ledger>>,
    kill_points: KillPoints,
    /// Delays before a step's effect (`name`), after its effect (`after:name`), or before its undo (`undo:name`). The
    /// name `*` matches every step.
    slow: Arc<Vec<(String, Duration)>>,
    /// Steps whose undo does not reach the ledger.
    undo_down: Arc<Vec<String>>,
}

impl LedgerClient {
    /// Creates a client for `ledger`.
    pub fn new(
        ledger: Ledger,
        kill_points: KillPoints,
        slow: Vec<(String, Duration)>,
        undo_down: Vec<String>,
    ) -> LedgerClient {
        LedgerClient {
            ledger: Arc::new(Mutex::new(ledger)),
            kill_points,
            slow: Arc::new(slow),
            undo_down: Arc::new(undo_down),
        }
    }

    /// Applies the step's effect under `key`, and returns the effect's number.
    ///
    /// # Errors
    /// Returns an error if the key is barred, the fence is stale, or the ledger fails.
    pub async fn send(
        &self,
        cx: &StepCx<LedgerClient>,
        step: &'static str,
        key: &str,
        remote: Remote,
    ) -> Result<u64, LedgerError> {
        let request = request(cx, step, key);
        self.delay("", step).await;
        let response = self
            .call((Boundary::BeforeEffect, Boundary::AfterEffect), request, move |ledger, request| {
                ledger.apply(request, remote)
            })
            .await?;
        self.delay("after:", step).await;
        match response {
            Response::Effect(number) => Ok(number),
            Response::Barred => Err(LedgerError::Barred),
            Response::None | Response::Superseded => Err(LedgerError::Superseded),
        }
    }

    /// Undoes the step's effect.
    ///
    /// # Errors
    /// Returns an error if the fence is stale or the ledger fails.
    pub async fn undo(
        &self,
        cx: &StepCx<LedgerClient>,
        step: &'static str,
        key: &str,
        target: UndoTarget,
    ) -> Result<(), LedgerError> {
        let request = request(cx, step, key);
        self.delay("undo:", step).await;
        if self.undo_down.iter().any(|down| down == step) {
            return Err(LedgerError::Ledger("it cannot be reached".to_owned()));
        }
        match self
            .call((Boundary::BeforeUndo, Boundary::AfterUndo), request, move |ledger, request| {
                ledger.undo(request, target)
            })
            .await?
        {
            Response::Superseded => Err(LedgerError::Superseded),
            _ => Ok(()),
        }
    }

    /// Looks up the step's effect.
    ///
    /// # Errors
    /// Returns an error if the fence is stale or the ledger fails.
    pub async fn look_up(
        &self,
        cx: &StepCx<LedgerClient>,
        step: &'static str,
    ) -> Result<CheckResult<u64>, LedgerError> {
        let request = request(cx, step, cx.effect_key());
        match self
            .call((Boundary::BeforeCheck, Boundary::AfterCheck), request, |ledger, request| ledger.look_up(request))
            .await?
        {
            Response::Effect(number) => Ok(CheckResult::Applied(number)),
            Response::Superseded => Err(LedgerError::Superseded),
            _ => Ok(CheckResult::NotApplied),
        }
    }

    async fn call(
        &self,
        (before, after): (Boundary, Boundary),
        request: Request,
        operation: impl FnOnce(&mut Ledger, &Request) -> rusqlite::Result<Response> + Send + 'static,
    ) -> Result<Response, LedgerError> {
        let (ledger, kill_points) = (self.ledger.clone(), self.kill_points.clone());
        let task = tokio::task::spawn_blocking(move || {
            kill_points.reach(before, request.step);
            let response = operation(&mut ledger.lock().unwrap_or_else(PoisonError::into_inner), &request);
            kill_points.reach(after, request.step);
            response
        });
        let response = task.await.map_err(|error| LedgerError::Ledger(error.to_string()))?;
        response.map_err(|error| LedgerError::Ledger(error.to_string()))
    }

    async fn delay(&self, prefix: &str, step: &str) {
        let applies = |name: &str| name.strip_prefix(prefix).is_some_and(|name| name == step || name == "*");
        if let Some((_, time)) = self.slow.iter().find(|(name, _)| applies(name)) {
            tokio::time::sleep(*time).await;
        }
    }
}

fn request(cx: &StepCx<LedgerClient>, step: &'static str, key: &str) -> Request {
    Request { run: cx.run().to_string(), step, key: key.to_owned(), epoch: cx.fence().epoch }
}
