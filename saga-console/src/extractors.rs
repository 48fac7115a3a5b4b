//! What the path of a page names. Decides that a run may be named by its key as well, and that whatever is not there
//! has a page that says so.

use crate::context::RequestContext;
use crate::error::PageError;
use crate::query::version;
use axum::extract::{FromRequestParts, Path};
use axum::http::request::Parts;
use saga_core::RunId;
use std::collections::HashMap;
use std::str::FromStr;
use uuid::Uuid;

/// A run.
pub(crate) struct OfRun(pub(crate) RunId);

/// A review of a run.
pub(crate) struct OfReview(pub(crate) RunId, pub(crate) u32);

/// A batch.
pub(crate) struct OfBatch(pub(crate) Uuid);

/// A version of a saga.
pub(crate) struct OfSaga(pub(crate) String, pub(crate) u32);

type Names = HashMap<String, String>;

async fn names<S: Send + Sync>(parts: &mut Parts, state: &S) -> Names {
    Path::<Names>::from_request_parts(parts, state).await.map(|Path(names)| names).unwrap_or_default()
}

async fn run(parts: &Parts, names: &Names) -> Result<RunId, PageError> {
    let name = names.get("run").map(String::as_str).unwrap_or_default();
    let found = match parts.extensions.get::<RequestContext>() {
        Some(context) => context.operator.resolve_run(name).await?,
        None => None,
    };
    found.ok_or_else(|| PageError::missing(&format!("run: none has the ID or the key \u{201c}{name}\u{201d}")))
}

fn read<T: FromStr>(names: &Names, name: &str) -> Result<T, PageError> {
    names.get(name).and_then(|text| text.parse().ok()).ok_or_else(|| PageError::missing(name))
}

impl<S: Send + Sync> FromRequestParts<S> for OfRun {
    type Rejection = PageError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<OfRun, PageError> {
        let names = names(parts, state).await;
        Ok(OfRun(run(parts, &names).await?))
    }
}

impl<S: Send + Sync> FromRequestParts<S> for OfReview {
    type Rejection = PageError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<OfReview, PageError> {
        let names = names(parts, state).await;
        Ok(OfReview(run(parts, &names).await?, read(&names, "review")?))
    }
}

impl<S: Send + Sync> FromRequestParts<S> for OfBatch {
    type Rejection = PageError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<OfBatch, PageError> {
        Ok(OfBatch(read(&names(parts, state).await, "batch")?))
    }
}

impl<S: Send + Sync> FromRequestParts<S> for OfSaga {
    type Rejection = PageError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<OfSaga, PageError> {
        let names = names(parts, state).await;
        let version =
            names.get("version").and_then(|text| version(text)).ok_or_else(|| PageError::missing("version"))?;
        Ok(OfSaga(read(&names, "saga")?, version))
    }
}
