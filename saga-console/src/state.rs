//! The state shared by all requests.

use crate::batch_state::{BatchPreviews, RunningBatches};
use crate::submissions::Submissions;
use axum::http::request::Parts;
use saga_core::operator::{Access, Identity, OperatorClient};
use std::sync::Arc;

pub(crate) type Authenticate = dyn Fn(&Parts) -> Option<Identity> + Send + Sync;

/// Returns the ID and name of each user who can log in, as far as a user with this access may know them.
pub(crate) type Colleagues = dyn Fn(&Access) -> Vec<(String, String)> + Send + Sync;

/// The control that logs a user out.
#[derive(Clone)]
pub(crate) enum Logout {
    /// The standalone server's `/logout` route. That server has a `/login` page too.
    BuiltIn,
    /// A link to this URL of the host application.
    Link(Arc<str>),
    /// A button that posts to this URL of the host application.
    Post(Arc<str>),
}

#[derive(Clone)]
pub(crate) struct ConsoleState {
    pub(crate) client: OperatorClient,
    pub(crate) authenticate: Arc<Authenticate>,
    pub(crate) logout: Option<Logout>,
    pub(crate) previews: BatchPreviews,
    pub(crate) running: RunningBatches,
    pub(crate) submissions: Submissions,
    /// Returns nobody if the host application or an identity provider handles authentication.
    pub(crate) people: Arc<Colleagues>,
}
