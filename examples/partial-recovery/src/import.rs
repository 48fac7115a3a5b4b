//! The saga that imports one record: it creates an order, registers the customer, and notifies them.
//!
//! The steps declare short retries and timeouts, so that the demo's reviews open at once. Under the defaults, the runs
//! would wait out the outages of the registry and the mail server by themselves.

use crate::services::{Record, ServiceError, Services};
use typed_sagas::{CheckResult, Done, Saga, StepCx, StepError, StepOutput, UndoCx, saga, step};

/// Creates the customer's order.
#[step(compensable(undo = cancel_order, retry(max_attempts = 2, initial_interval = "10ms")), idempotent, retry(max_attempts = 3, initial_interval = "10ms"), owner = "warehouse")]
pub async fn create_order(cx: &StepCx<Services>, record: &Record) -> Result<String, ServiceError> {
    // The warehouse deduplicates orders by record.
    cx.env().order(record)
}

/// Cancels the order.
///
/// # Errors
/// Fails if the order is already packed.
pub async fn cancel_order(
    cx: &UndoCx<Services>,
    record: &Record,
    _made: StepOutput<'_, String>,
) -> Result<(), ServiceError> {
    cx.env().cancel_order(record)
}

// ANCHOR: register
/// Registers the customer. The registry does not deduplicate requests, so the engine never retries an unknown outcome.
/// A false registration incurs a fine, so two operators must agree on an outcome that the check could not determine.
#[step(
    compensable(undo = deregister, needs = output),
    verifiable(check = find_registration, settle = "10ms", retry(max_attempts = 2, initial_interval = "10ms")),
    not_idempotent,
    timeout = "3s",
    once(registration = record.tax_number),
    approval = "two",
    owner = "registrations"
)]
pub async fn register(cx: &StepCx<Services>, record: &Record) -> Result<String, ServiceError> {
    cx.env().register(record)
}
// ANCHOR_END: register

/// Removes the registration.
///
/// # Errors
/// Returns the registry's error.
pub async fn deregister(cx: &StepCx<Services>, record: &Record, _made: &String) -> Result<(), ServiceError> {
    cx.env().deregister(record)
}

/// Checks whether the customer is registered.
///
/// # Errors
/// Fails while the registry's search is down.
pub async fn find_registration(cx: &StepCx<Services>, record: &Record) -> Result<CheckResult<String>, ServiceError> {
    Ok(cx.env().find_registration(record)?.map_or(CheckResult::NotApplied, CheckResult::Applied))
}

/// Notifies the customer. A sent message cannot be undone.
#[step(
    irreversible,
    idempotent(key),
    retriable,
    retry(max_attempts = 3, initial_interval = "10ms"),
    owner = "mail-room"
)]
pub async fn notify(
    cx: &StepCx<Services>,
    order: Done<create_order>,
    registration: Done<register>,
    record: &Record,
) -> Result<(), ServiceError> {
    let _ = (order, registration);
    cx.env().notify(cx.key(), record)
}

/// Imports one record.
#[saga(version = 1, owner = "imports")]
pub async fn import_record(cx: &mut Saga, record: Record) -> Result<(), StepError<ServiceError>> {
    let order = create_order(cx, &record).await?;
    let registration = register(cx, &record).await?;
    notify(cx, order, registration, &record).await?;
    Ok(())
}
