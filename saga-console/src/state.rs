//! The state shared by all requests.

use crate::batch_state::{BatchPreviews, RunningBatches};
use crate::submissions::Submissions;
use axum::http::request::Parts;
use saga_core::operator::{OperatorClient, Principal};
use std::sync::Arc;

pub(crate) type Authenticate = dyn Fn(&Parts) -> Option<Principal> + Send + Sync;

#[derive(Clone)]
pub(crate) struct ConsoleState {
    pub(crate) client: OperatorClient,
    pub(crate) authenticate: Arc<Authenticate>,
    /// Whether a `/logout` route is mounted next to the console.
    pub(crate) has_logout: bool,
    pub(crate) previews: BatchPreviews,
    pub(crate) running: RunningBatches,
    pub(crate) submissions: Submissions,
    /// The ID and name of each user who can log in. Empty if the host application handles authentication.
    pub(crate) people: Arc<[(String, String)]>,
}
