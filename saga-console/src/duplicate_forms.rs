//! Middleware that prevents duplicate form submissions.
//!
//! A double click, a reload or the back button can submit a form again. The duplicate is not executed, and its response
//! reports the result of the first submission. A form with changed values is not a duplicate.
//!
//! If the back button reloads the page, the browser refills the form under a new one-time key. Forms whose repeat has
//! a second effect therefore ask for confirmation when only their key differs from a recent submission.

use crate::components::form_key;
use crate::context::RequestContext;
use crate::error::PageError;
use crate::fields::Fields;
use crate::layout;
use crate::submissions::{FormDigest, MAX_CACHED_BYTES, Outcome, Submission};
use axum::body::{Body, Bytes, to_bytes};
use axum::extract::{FromRequest, Request};
use axum::http::{Method, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use maud::html;
use saga_operator::text::duration;
use sha2::{Digest, Sha256};
use std::time::Instant;
use tokio::sync::watch;

/// Runs the handler for the first submission of a form, and replays its outcome for duplicates.
pub(crate) async fn deduplicate(context: RequestContext, request: Request, next: Next) -> Response {
    if *request.method() != Method::POST {
        return next.run(request).await;
    }
    let (parts, body) = request.into_parts();
    let body = match Bytes::from_request(Request::from_parts(parts.clone(), body), &()).await {
        Ok(body) => body,
        Err(rejection) => return rejection.into_response(),
    };
    // The field `once` is the one-time key. The field `again` is set when the user confirms a repeat.
    let has_key = Fields::parse(&body).get("once").is_some();
    let digest_of = |body: &[u8]| -> FormDigest {
        // Not the whole principal: its origin changes with the user's network.
        let (principal, access) = (context.operator.principal(), context.operator.access());
        let sender = format!("{:?} {}\n", (&principal.actor, principal.role, principal.payloads, access), parts.uri);
        Sha256::new().chain_update(sender).chain_update(body).finalize().into()
    };
    let fields = Vec::from_iter(form_urlencoded::parse(&body).into_owned());
    let values = fields.iter().filter(|(name, _)| !matches!(name.as_str(), "once" | "again"));
    // `digest` identifies this submission, and `of_values` the same values under any key.
    let (digest, of_values) = (digest_of(&body), digest_of(format!("{:?}", Vec::from_iter(values.clone())).as_bytes()));
    // Sending a signal twice, or asking for a run twice, has a second effect, so the user must confirm it.
    let is_repeatable = parts.uri.path().ends_with("/signal") || fields.contains(&("action".into(), "run".into()));
    let submissions = context.state.submissions.clone();
    if has_key
        && is_repeatable
        && !Fields::parse(&body).has("again")
        && let Some(first) = submissions.repeated(of_values, digest)
    {
        return confirm_repeat(&context, values, first);
    }
    let request = Request::from_parts(parts, Body::from(body));
    if !has_key {
        return next.run(request).await;
    }
    match submissions.register(digest) {
        // Spawn the handler: a double click aborts the first request, but its outcome must still be recorded.
        Ok(sender) => {
            // Keep the values from the start, because a user may reload and resend while the store is slow.
            if is_repeatable {
                submissions.keep_values(of_values);
            }
            let cache = submissions.clone();
            let handled = tokio::spawn(async move {
                let (response, should_cache) = record_outcome(next.run(request).await, &sender).await;
                // After a server error, the action may have taken effect.
                if is_repeatable && !response.status().is_redirection() && !response.status().is_server_error() {
                    cache.forget_values(of_values);
                }
                if !should_cache {
                    cache.remove(digest);
                }
                response
            });
            handled.await.unwrap_or_else(|_| {
                submissions.remove(digest);
                let message = "Internal error. Check whether the action took effect.";
                PageError::new(StatusCode::INTERNAL_SERVER_ERROR, message).into_response()
            })
        }
        // This is a duplicate: wait for the outcome of the first submission.
        Err(mut first) => match first.wait_for(Option::is_some).await.ok().and_then(|first| first.clone()) {
            Some(submission) => replay(&context, submission),
            None => {
                let message = "This form was already submitted. Check whether it took effect.";
                PageError::new(StatusCode::CONFLICT, message).into_response()
            }
        },
    }
}

/// Publishes the outcome to waiting duplicates. Returns the response, and whether the outcome should stay cached.
/// Server errors are not cached, so that the user can retry after a store outage.
async fn record_outcome(response: Response, sender: &watch::Sender<Option<Submission>>) -> (Response, bool) {
    let (parts, body) = response.into_parts();
    // Pages are rendered in memory, so reading the body cannot fail.
    let page = to_bytes(body, usize::MAX).await.unwrap_or_default();
    let outcome = match parts.headers.get(header::LOCATION) {
        Some(location) => Outcome::Done(location.clone()),
        None => Outcome::Refused {
            status: parts.status,
            content_type: parts.headers.get(header::CONTENT_TYPE).cloned(),
            page: page.clone(),
            error: parts.extensions.get::<PageError>().cloned(),
        },
    };
    sender.send_replace(Some(Submission { at: Instant::now(), outcome }));
    let should_cache = !parts.status.is_server_error() && page.len() <= MAX_CACHED_BYTES;
    (Response::from_parts(parts, Body::from(page)), should_cache)
}

fn confirm_repeat<'a>(
    context: &RequestContext,
    fields: impl Iterator<Item = &'a (String, String)>,
    first: Instant,
) -> Response {
    let content = html! {
        h1 { "Submit it again?" }
        p.notice.warn role="alert" {
            "Nothing was done yet. You submitted the same values " (duration(first.elapsed())) " ago. "
            "Submitting them again can repeat the effect."
        }
        form method="post" {
            (form_key())
            @for (name, value) in fields { input type="hidden" name=(name) value=(value); }
            button.danger type="submit" name="again" value="yes" { "Submit it again" }
        }
    };
    (StatusCode::CONFLICT, layout::page(context, "Submit it again?", &content)).into_response()
}

fn replay(context: &RequestContext, Submission { at, outcome }: Submission) -> Response {
    match outcome {
        Outcome::Done(location) => {
            let ago = duration(at.elapsed());
            let content = html! {
                h1 { "Already done" }
                p.notice.warn role="alert" {
                    "You submitted this form " (ago) " ago, and it succeeded. It was not repeated. "
                    a href=(location.to_str().unwrap_or_default()) { "See the result" }
                }
            };
            (StatusCode::CONFLICT, layout::page(context, "Already done", &content)).into_response()
        }
        Outcome::Refused { status, content_type, page, error } => {
            let mut response = (status, page).into_response();
            if let Some(content_type) = content_type {
                response.headers_mut().insert(header::CONTENT_TYPE, content_type);
            }
            if let Some(error) = error {
                response.extensions_mut().insert(error);
            }
            response
        }
    }
}
