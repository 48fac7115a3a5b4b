//! The context of an authenticated request.

use crate::fields::Fields;
use crate::state::ConsoleState;
use axum::Extension;
use axum::extract::rejection::ExtensionRejection;
use axum::extract::{FromRequestParts, OriginalUri};
use axum::http::request::Parts;
use saga_core::operator::{Operator, OperatorAction};
use saga_core::{ClientError, RunId};
use std::sync::Arc;

/// The operator, the shared state and the URL of a request. The middleware adds it as an extension.
#[derive(Clone)]
pub(crate) struct RequestContext {
    pub(crate) operator: Operator,
    pub(crate) state: ConsoleState,
    /// The path at which the console is mounted. Empty at the root.
    pub(crate) base_path: Arc<str>,
    /// The request path, relative to `base_path`.
    pub(crate) path: Arc<str>,
    pub(crate) query: Arc<Fields>,
}

/// The plan of the action that a form offers.
#[derive(Debug, Clone, Default)]
pub(crate) struct FormPlan {
    /// The reason why the form is disabled, if it is.
    pub(crate) refusal: Option<String>,
    /// The value for [`plan_field`](crate::components::plan_field).
    pub(crate) token: String,
}

impl<S: Send + Sync> FromRequestParts<S> for RequestContext {
    type Rejection = ExtensionRejection;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<RequestContext, ExtensionRejection> {
        Extension::from_request_parts(parts, state).await.map(|Extension(context)| context)
    }
}

impl RequestContext {
    /// Returns the URL of a console path, including the mount point.
    pub(crate) fn url(&self, path: impl std::fmt::Display) -> String {
        format!("{}{path}", self.base_path)
    }

    pub(crate) fn run_url(&self, run: RunId) -> String {
        self.url(format_args!("/runs/{run}"))
    }

    pub(crate) fn reviews_url(&self) -> String {
        self.url("/reviews")
    }

    pub(crate) fn review_url(&self, run: RunId, review: u32) -> String {
        self.url(format_args!("/runs/{run}/reviews/{review}"))
    }

    /// Returns the ID and name of each user whom a review can be assigned to, or nothing if the users are unknown.
    pub(crate) fn people(&self) -> Vec<(String, String)> {
        (self.state.people)(self.operator.access())
    }

    /// Plans the action of a form.
    pub(crate) async fn plan(&self, action: OperatorAction) -> Result<FormPlan, ClientError> {
        match self.operator.plan(action).await {
            Ok(plan) => Ok(FormPlan { refusal: plan.refusal.map(|refusal| refusal.to_string()), token: plan.token }),
            Err(error @ ClientError::Store(_)) => Err(error),
            // If the journal is damaged, disable the button instead of failing the whole page.
            Err(error) => Ok(FormPlan { refusal: Some(error.to_string()), token: String::new() }),
        }
    }

    /// Returns the reason why the role forbids an action. Use it when a form's values are not known yet.
    pub(crate) fn forbidden(&self, action: &OperatorAction) -> Option<String> {
        self.operator.authorize(action).err().map(|refusal| refusal.to_string())
    }
}

/// Returns the path at which the console is mounted: the prefix that nesting removed from the request path.
pub(crate) fn base_path(parts: &Parts) -> String {
    let inner = parts.uri.path();
    let full = parts.extensions.get::<OriginalUri>().map_or(inner, |OriginalUri(uri)| uri.path());
    full.strip_suffix(inner).unwrap_or(full).trim_end_matches('/').to_owned()
}
