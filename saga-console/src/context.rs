//! One request of a person who is logged in: who it is, and where the console is mounted. Decides nothing.

use crate::fields::Fields;
use crate::state::ConsoleState;
use axum::extract::OriginalUri;
use axum::http::request::Parts;
use saga_core::operator::{Operator, OperatorAction};
use saga_core::{ClientError, RunId};
use std::sync::Arc;

/// One request of somebody who is known.
#[derive(Clone)]
pub(crate) struct RequestContext {
    pub(crate) operator: Operator,
    pub(crate) state: ConsoleState,
    /// Where the console is mounted; nothing if at the top.
    pub(crate) home: Arc<str>,
    /// The path within the console.
    pub(crate) path: Arc<str>,
    pub(crate) query: Arc<Fields>,
}

impl RequestContext {
    /// A link within the console.
    pub(crate) fn to(&self, path: impl std::fmt::Display) -> String {
        format!("{}{path}", self.home)
    }

    pub(crate) fn run_url(&self, run: RunId) -> String {
        self.to(format_args!("/runs/{run}"))
    }

    /// Returns the reason why a button for this action is disabled, if it is.
    pub(crate) async fn refusal(&self, action: OperatorAction) -> Result<Option<String>, ClientError> {
        match self.operator.plan(action).await {
            Ok(plan) => Ok(plan.refusal.map(|refusal| refusal.to_string())),
            Err(error @ ClientError::Store(_)) => Err(error),
            // A damaged journal disables the button, not the page.
            Err(error) => Ok(Some(error.to_string())),
        }
    }

    /// Like [`RequestContext::refusal`], but checks only the role. For a form whose values are not known yet.
    pub(crate) fn forbidden(&self, action: &OperatorAction) -> Option<String> {
        self.operator.authorize(action).err().map(|refusal| refusal.to_string())
    }
}

/// Where the console is mounted: what the path of the request had before it was nested.
pub(crate) fn home(parts: &Parts) -> String {
    let inner = parts.uri.path();
    let whole = parts.extensions.get::<OriginalUri>().map_or(inner, |OriginalUri(uri)| uri.path());
    whole.strip_suffix(inner).unwrap_or(whole).trim_end_matches('/').to_owned()
}
