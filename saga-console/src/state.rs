//! What all requests share: the operator client, the function that names the person behind a request, and what is remembered between two of them.

use crate::batch_state::{InHand, Prepared};
use crate::sent_forms::SentForms;
use axum::http::request::Parts;
use saga_core::operator::{OperatorClient, Principal};
use std::sync::Arc;

pub(crate) type Asked = dyn Fn(&Parts) -> Option<Principal> + Send + Sync;

#[derive(Clone)]
pub(crate) struct ConsoleState {
    pub(crate) client: OperatorClient,
    pub(crate) who: Arc<Asked>,
    /// Whether there is a `/logout` beside these pages.
    pub(crate) logs_out: bool,
    pub(crate) prepared: Prepared,
    pub(crate) in_hand: InHand,
    pub(crate) once: SentForms,
    /// Who can log in, by ID and name; nobody where that is not known.
    pub(crate) people: Arc<[(String, String)]>,
}
