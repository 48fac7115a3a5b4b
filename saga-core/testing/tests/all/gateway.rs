//! A fake payment service with optional flaws, and the steps that call it.

use saga_core::{CheckResult, Done, Failure, StepCx, StepOutput, UndoCx, step, time::seconds};
use serde::{Deserialize, Serialize};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;
use tokio::time::Instant;

#[derive(Debug, Clone, PartialEq, thiserror::Error, Serialize, Deserialize, Failure)]
pub enum GatewayError {
    #[failure(refused)]
    #[error("declined")]
    Declined,
    #[failure(refused)]
    #[error("not found")]
    NotFound,
    #[failure(transient)]
    #[error("connection refused")]
    Down,
    #[failure(unknown)]
    #[error("no reply")]
    Lost,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Flaw {
    IgnoresKeys,
    LookupLags,
    LookupFindsNothing,
    LookupFindsAnyCharge,
    LookupFindsRefunded,
    LookupReturnsAnotherId,
    RefundsTwice,
    RefusesSecondRefund,
    RefundDoesNothing,
    RefundNeedsId,
    RefusesUnknownRefund,
    RefundsAnyCharge,
    AcceptsLateRequest,
    ForgetsRefundedKeys,
    Down,
}

#[derive(Debug)]
pub struct Charge {
    pub key: String,
    at: Instant,
    pub refunds: i64,
}

#[derive(Debug, Default)]
pub struct State {
    pub charges: Vec<Charge>,
    blocked: Vec<String>,
    /// The number of coming charges that fail with a transient error.
    pub outages: u32,
}

#[derive(Debug, Clone, Default)]
pub struct Gateway {
    flaws: Vec<Flaw>,
    state: Arc<Mutex<State>>,
}

impl Gateway {
    pub fn with(flaws: &[Flaw]) -> Gateway {
        Gateway { flaws: flaws.to_vec(), state: Arc::default() }
    }

    pub fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    fn has(&self, flaw: Flaw) -> bool {
        self.flaws.contains(&flaw)
    }

    pub async fn charges_minus_refunds(&self) -> Result<i64, GatewayError> {
        Ok(self.state().charges.iter().map(|charge| 1 - charge.refunds).sum())
    }

    pub fn charge(&self, key: &str, cents: u64) -> Result<usize, GatewayError> {
        let state = &mut *self.state();
        if self.has(Flaw::Down) || state.outages > 0 {
            state.outages = state.outages.saturating_sub(1);
            return Err(GatewayError::Down);
        }
        let is_remembered = |charge: &Charge| charge.refunds == 0 || !self.has(Flaw::ForgetsRefundedKeys);
        let known = state.charges.iter().position(|charge| charge.key == key && is_remembered(charge));
        if let Some(id) = known.filter(|_| !self.has(Flaw::IgnoresKeys)) {
            return Ok(id);
        }
        if cents > 10_000 || state.blocked.iter().any(|blocked| blocked == key) {
            return Err(GatewayError::Declined);
        }
        state.charges.push(Charge { key: key.to_owned(), at: Instant::now(), refunds: 0 });
        Ok(state.charges.len() - 1)
    }

    fn find(&self, key: &str) -> CheckResult<usize> {
        let lag = if self.has(Flaw::LookupLags) { seconds(2) } else { Duration::ZERO };
        let found = self.state().charges.iter().position(|charge| {
            (charge.key == key || self.has(Flaw::LookupFindsAnyCharge))
                && (charge.refunds == 0 || self.has(Flaw::LookupFindsRefunded))
                && charge.at.elapsed() >= lag
                && !self.has(Flaw::LookupFindsNothing)
        });
        found.map_or(CheckResult::NotApplied, |id| {
            CheckResult::Applied(id + usize::from(self.has(Flaw::LookupReturnsAnotherId)))
        })
    }

    fn refund(&self, key: &str, id: Option<usize>) -> Result<(), GatewayError> {
        let state = &mut *self.state();
        let is_match = |charge: &Charge| charge.key == key || self.has(Flaw::RefundsAnyCharge) && charge.refunds == 0;
        let Some(index) = id.or_else(|| state.charges.iter().rposition(is_match)) else {
            if !self.has(Flaw::AcceptsLateRequest) {
                state.blocked.push(key.to_owned());
            }
            return if self.has(Flaw::RefusesUnknownRefund) { Err(GatewayError::NotFound) } else { Ok(()) };
        };
        let Some(charge) = state.charges.get_mut(index) else { return Err(GatewayError::NotFound) };
        if charge.refunds > 0 && self.has(Flaw::RefusesSecondRefund) {
            return Err(GatewayError::NotFound);
        }
        let is_ignored = self.has(Flaw::RefundDoesNothing) || id.is_none() && self.has(Flaw::RefundNeedsId);
        if !is_ignored && (charge.refunds == 0 || self.has(Flaw::RefundsTwice)) {
            charge.refunds += 1;
        }
        Ok(())
    }
}

#[step(compensable(undo = refund), verifiable(check = find_charge), idempotent(key))]
pub async fn charge(cx: &StepCx<Gateway>, cents: u64) -> Result<usize, GatewayError> {
    cx.env().charge(cx.key(), cents)
}

pub async fn refund(cx: &UndoCx<Gateway>, _cents: u64, made: StepOutput<'_, usize>) -> Result<(), GatewayError> {
    cx.env().refund(cx.effect_key(), if let StepOutput::Known(id) = made { Some(*id) } else { None })
}

pub async fn find_charge(cx: &StepCx<Gateway>, _cents: u64) -> Result<CheckResult<usize>, GatewayError> {
    Ok(cx.env().find(cx.effect_key()))
}

#[step(
    compensable(undo = refund_by_id, needs = output),
    verifiable(check = find_charge, settle = "3s"),
    not_idempotent
)]
pub async fn authorize(cx: &StepCx<Gateway>, cents: u64) -> Result<usize, GatewayError> {
    cx.env().charge(cx.key(), cents)
}

pub async fn refund_by_id(cx: &UndoCx<Gateway>, _cents: u64, id: &usize) -> Result<(), GatewayError> {
    cx.env().refund(cx.effect_key(), Some(*id))
}

#[step(irreversible, idempotent(key))]
pub async fn capture(cx: &StepCx<Gateway>, authorization: Done<authorize>) -> Result<(), GatewayError> {
    if *authorization >= cx.env().state().charges.len() {
        return Err(GatewayError::NotFound);
    }
    cx.env().charge(cx.key(), 1).map(drop)
}

#[step(compensable(undo = remove_fee), idempotent(key))]
pub async fn add_fee(cx: &StepCx<Gateway>, _payment: &Done<authorize>) -> Result<(), GatewayError> {
    cx.env().charge(cx.key(), 1).map(drop)
}

pub async fn remove_fee(cx: &UndoCx<Gateway>, _: &Done<authorize>, _: StepOutput<'_, ()>) -> Result<(), GatewayError> {
    cx.env().refund(cx.effect_key(), None)
}
