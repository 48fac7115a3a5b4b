//! The state that the steps and the request handlers share.

use crate::shipping::Carrier;
use payments::Payments;
use sqlx::PgPool;
use std::sync::Arc;
use typed_sagas::prelude::*;
use typed_sagas::webhook::Signatures;

/// The steps' environment. A step that takes `StepCx<T>` gets the field of type `T`.
#[derive(Environment)]
pub struct Services {
    pub(crate) payments: Payments,
    pub(crate) carrier: Carrier,
    pub(crate) store: PgStore,
}

/// The state of the request handlers.
#[derive(Clone)]
pub(crate) struct App {
    pub(crate) engine: Arc<Engine<Services>>,
    pub(crate) store: PgStore,
    pub(crate) pool: PgPool,
    pub(crate) webhook_signatures: Signatures,
}
