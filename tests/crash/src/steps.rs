//! One step of every class. Each calls the ledger in the way that its contract declares.
//!
//! After a kill, an undo or an empty check waits for the step's timeout. The steps that can wait thus have a short one,
//! which still outlasts the storm's pauses.
#![allow(missing_docs, reason = "the names and attributes of these steps describe them")]

use crate::ledger::{Remote, UndoTarget};
use crate::ledger_client::{LedgerClient, LedgerError};
use saga_core::{CheckResult, Done, StepCx, step};

#[step(compensable(undo = unreserve, retry(max_attempts = 8, initial_interval = "20ms")), idempotent(key), timeout = "3s")]
pub async fn reserve(cx: &StepCx<LedgerClient>, _item: &str) -> Result<u64, LedgerError> {
    cx.env().send(cx, "reserve", cx.key(), Remote::DropsDuplicates).await
}
pub async fn unreserve(cx: &StepCx<LedgerClient>, _item: &str, _output: Option<&u64>) -> Result<(), LedgerError> {
    cx.env().undo(cx, "reserve", cx.effect_key(), UndoTarget::ByKey).await
}

/// Naturally idempotent: marking an item twice has one effect, whichever call does it.
#[step(compensable(undo = unmark), idempotent, timeout = "3s")]
pub async fn mark(cx: &StepCx<LedgerClient>, item: &str) -> Result<u64, LedgerError> {
    cx.env().send(cx, "mark", item, Remote::DropsDuplicates).await
}
pub async fn unmark(cx: &StepCx<LedgerClient>, item: &str, _output: Option<&u64>) -> Result<(), LedgerError> {
    cx.env().undo(cx, "mark", item, UndoTarget::ByKey).await
}

#[step(
    compensable(undo = refund),
    verifiable(check = find_charge, settle = "50ms", retry(max_attempts = 50, initial_interval = "20ms", max_interval = "50ms")),
    not_idempotent,
    timeout = "3s"
)]
pub async fn charge(cx: &StepCx<LedgerClient>, _item: &str) -> Result<u64, LedgerError> {
    cx.env().send(cx, "charge", cx.key(), Remote::AppliesDuplicates).await
}
pub async fn refund(cx: &StepCx<LedgerClient>, _item: &str, _output: Option<&u64>) -> Result<(), LedgerError> {
    cx.env().undo(cx, "charge", cx.effect_key(), UndoTarget::ByKey).await
}
pub async fn find_charge(cx: &StepCx<LedgerClient>, _item: &str) -> Result<CheckResult<u64>, LedgerError> {
    cx.env().look_up(cx, "charge").await
}

#[step(compensable(undo = recall), not_idempotent, unknown = review, owner = "clerks", timeout = "20s")]
pub async fn post(cx: &StepCx<LedgerClient>, _item: &str) -> Result<u64, LedgerError> {
    cx.env().send(cx, "post", cx.key(), Remote::AppliesDuplicates).await
}
pub async fn recall(cx: &StepCx<LedgerClient>, _item: &str, _output: Option<&u64>) -> Result<(), LedgerError> {
    cx.env().undo(cx, "post", cx.effect_key(), UndoTarget::ByKey).await
}

/// The undo needs the number that the step returned, because nothing else identifies the effect.
#[step(
    compensable(undo = cancel_ticket, needs = output),
    verifiable(check = find_ticket, settle = "50ms", retry(max_attempts = 50, initial_interval = "20ms", max_interval = "50ms")),
    not_idempotent,
    timeout = "3s"
)]
pub async fn ticket(cx: &StepCx<LedgerClient>, _item: &str) -> Result<u64, LedgerError> {
    cx.env().send(cx, "ticket", cx.key(), Remote::AppliesDuplicates).await
}
pub async fn cancel_ticket(cx: &StepCx<LedgerClient>, _item: &str, number: &u64) -> Result<(), LedgerError> {
    cx.env().undo(cx, "ticket", cx.effect_key(), UndoTarget::ByNumber(*number)).await
}
pub async fn find_ticket(cx: &StepCx<LedgerClient>, _item: &str) -> Result<CheckResult<u64>, LedgerError> {
    cx.env().look_up(cx, "ticket").await
}

/// Has no undo, so the effect remains however the run ends.
#[step(
    verifiable(check = find_archived, settle = "50ms", retry(max_attempts = 50, initial_interval = "20ms", max_interval = "50ms")),
    not_idempotent,
    timeout = "3s"
)]
pub async fn archive(cx: &StepCx<LedgerClient>, _item: &str) -> Result<u64, LedgerError> {
    cx.env().send(cx, "archive", cx.key(), Remote::AppliesDuplicates).await
}
pub async fn find_archived(cx: &StepCx<LedgerClient>, _item: &str) -> Result<CheckResult<u64>, LedgerError> {
    cx.env().look_up(cx, "archive").await
}

#[step(read_only, idempotent, timeout = "20s")]
pub async fn read(cx: &StepCx<LedgerClient>, _item: &str) -> Result<u64, LedgerError> {
    cx.env().send(cx, "read", cx.key(), Remote::ReadOnly).await
}

#[step(irreversible, idempotent(key), timeout = "20s")]
pub async fn publish(cx: &StepCx<LedgerClient>, _slot: Done<reserve>) -> Result<u64, LedgerError> {
    cx.env().send(cx, "publish", cx.key(), Remote::DropsDuplicates).await
}

#[step(
    irreversible,
    verifiable(check = find_printed, settle = "50ms", retry(max_attempts = 50, initial_interval = "20ms", max_interval = "50ms")),
    not_idempotent,
    timeout = "3s"
)]
pub async fn print(cx: &StepCx<LedgerClient>, _slot: Done<reserve>) -> Result<u64, LedgerError> {
    cx.env().send(cx, "print", cx.key(), Remote::AppliesDuplicates).await
}
pub async fn find_printed(cx: &StepCx<LedgerClient>, _slot: Done<reserve>) -> Result<CheckResult<u64>, LedgerError> {
    cx.env().look_up(cx, "print").await
}

#[step(
    verifiable(check = find_delivered, settle = "50ms", retry(max_attempts = 50, initial_interval = "20ms", max_interval = "50ms")),
    not_idempotent,
    retriable,
    timeout = "3s"
)]
pub async fn deliver(cx: &StepCx<LedgerClient>, _item: &str) -> Result<u64, LedgerError> {
    cx.env().send(cx, "deliver", cx.key(), Remote::AppliesDuplicates).await
}
pub async fn find_delivered(cx: &StepCx<LedgerClient>, _item: &str) -> Result<CheckResult<u64>, LedgerError> {
    cx.env().look_up(cx, "deliver").await
}
