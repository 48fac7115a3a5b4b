//! Path extractors. A run can be named by its ID or its key, and an invalid path gets a "not found" page.

use crate::context::RequestContext;
use crate::error::{PageError, PageResult};
use axum::extract::{FromRequestParts, Path};
use axum::http::StatusCode;
use axum::http::request::Parts;
use saga_core::RunId;
use saga_operator::text::parse_version;
use std::collections::HashMap;
use std::str::FromStr;
use uuid::Uuid;

/// The `{run}` path parameter, resolved to a run ID.
pub(crate) struct RunPath(pub(crate) RunId);

/// The `{run}` and `{review}` path parameters.
pub(crate) struct ReviewPath(pub(crate) RunId, pub(crate) u32);

/// The `{batch}` path parameter.
pub(crate) struct BatchPath(pub(crate) Uuid);

/// The `{saga}` and `{version}` path parameters.
pub(crate) struct SagaPath(pub(crate) String, pub(crate) u32);

type Params = HashMap<String, String>;

async fn path_params<S: Send + Sync>(parts: &mut Parts, state: &S) -> Params {
    Path::<Params>::from_request_parts(parts, state).await.map(|Path(params)| params).unwrap_or_default()
}

async fn resolve(parts: &Parts, params: &Params) -> PageResult<RunId> {
    let name = params.get("run").map(String::as_str).unwrap_or_default();
    let missing = || PageError::not_found(&format!("run: no run has the ID or key \u{201c}{name}\u{201d}"));
    let context = parts.extensions.get::<RequestContext>().ok_or_else(missing)?;
    if let Some(run) = context.operator.resolve_run(name).await? {
        return Ok(run);
    }
    let runs = context.operator.runs_with_key(name).await?;
    if runs.is_empty() {
        return Err(missing());
    }
    let tenants = Vec::from_iter(runs.iter().map(|run| run.tenant.as_str())).join(", ");
    let message = format!("No run without a tenant has the key \u{201c}{name}\u{201d}. It is in {tenants}.");
    let links = runs.iter().map(|run| (format!("{}/{}", run.tenant, run.key), context.run_url(run.run))).collect();
    Err(PageError { links, ..PageError::new(StatusCode::NOT_FOUND, message) })
}

fn parse_param<T: FromStr>(params: &Params, name: &str) -> PageResult<T> {
    params.get(name).and_then(|text| text.parse().ok()).ok_or_else(|| PageError::not_found(name))
}

impl<S: Send + Sync> FromRequestParts<S> for RunPath {
    type Rejection = PageError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> PageResult<RunPath> {
        let params = path_params(parts, state).await;
        Ok(RunPath(resolve(parts, &params).await?))
    }
}

impl<S: Send + Sync> FromRequestParts<S> for ReviewPath {
    type Rejection = PageError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> PageResult<ReviewPath> {
        let params = path_params(parts, state).await;
        Ok(ReviewPath(resolve(parts, &params).await?, parse_param(&params, "review")?))
    }
}

impl<S: Send + Sync> FromRequestParts<S> for BatchPath {
    type Rejection = PageError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> PageResult<BatchPath> {
        Ok(BatchPath(parse_param(&path_params(parts, state).await, "batch")?))
    }
}

impl<S: Send + Sync> FromRequestParts<S> for SagaPath {
    type Rejection = PageError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> PageResult<SagaPath> {
        let params = path_params(parts, state).await;
        let version = params
            .get("version")
            .and_then(|text| parse_version(text))
            .ok_or_else(|| PageError::not_found("version"))?;
        Ok(SagaPath(parse_param(&params, "saga")?, version))
    }
}
