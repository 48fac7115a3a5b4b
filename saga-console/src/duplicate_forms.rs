//! Middleware that prevents duplicate form submissions.
//!
//! A double click, a reload or the back button can submit a form again. To detect this, each rendered form has a random
//! *one-time key* in its hidden field `once`. A *duplicate* has the same key and values as an earlier submission. It is
//! not executed, and its response reports the result of the first submission.
//!
//! If the back button reloads the page, the browser refills the form under a new key. Such a *repeat* has the same
//! values as a recent submission, but is not a duplicate. If it would have a second effect, as a second signal does,
//! the user is asked to confirm it.

use crate::components::form_key;
use crate::context::RequestContext;
use crate::error::PageError;
use crate::fields::Fields;
use crate::layout;
use crate::submissions::{FormDigest, MAX_CACHED_BYTES, Outcome, Submission, Submissions};
use axum::body::{Body, Bytes, to_bytes};
use axum::extract::{FromRequest, Request};
use axum::http::request::Parts;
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
    let form = SubmittedForm::parse(&context, &parts, &body);
    let request = Request::from_parts(parts, Body::from(body));
    if !form.has_key {
        return next.run(request).await;
    }

    let submissions = context.state.submissions.clone();
    let must_confirm_repeat = form.is_repeatable && !form.confirms_repeat;
    if must_confirm_repeat && let Some(first_at) = submissions.repeated(form.values_digest, form.digest) {
        return confirm_repeat(&context, form.values.iter(), first_at);
    }
    match submissions.register(form.digest) {
        Ok(sender) => run_first_submission(submissions, form, sender, request, next).await,
        Err(receiver) => answer_duplicate(&context, receiver).await,
    }
}

/// The properties of a POST request that determine whether it is a duplicate or a repeat.
struct SubmittedForm {
    /// All fields except `once` and `again`.
    values: Vec<(String, String)>,
    /// Identifies this submission, including its one-time key.
    digest: FormDigest,
    /// Identifies the same values under any key.
    values_digest: FormDigest,
    has_key: bool,
    /// Whether a repeat has a second effect. This is the case for sending a signal, and for asking for a run.
    is_repeatable: bool,
    /// Whether the form has the field `again`, which the button of [`confirm_repeat`] adds.
    confirms_repeat: bool,
}

impl SubmittedForm {
    fn parse(context: &RequestContext, request: &Parts, body: &[u8]) -> SubmittedForm {
        let fields = Fields::parse(body);
        let mut values: Vec<(String, String)> = form_urlencoded::parse(body).into_owned().collect();
        values.retain(|(name, _)| !matches!(name.as_str(), "once" | "again"));
        let sends_signal = request.uri.path().ends_with("/signal");
        let asks_for_run = values.iter().any(|(name, value)| name == "action" && value == "run");
        SubmittedForm {
            digest: form_digest(context, request, body),
            values_digest: form_digest(context, request, format!("{values:?}").as_bytes()),
            values,
            has_key: fields.get("once").is_some(),
            is_repeatable: sends_signal || asks_for_run,
            confirms_repeat: fields.has("again"),
        }
    }
}

/// Hashes `content` together with the user, their permissions and the URI.
fn form_digest(context: &RequestContext, request: &Parts, content: &[u8]) -> FormDigest {
    let principal = context.operator.principal();
    // The principal's origin is left out, because it changes with the user's network.
    let user = (&principal.actor, principal.role, principal.payloads, context.operator.access());
    let user_and_uri = format!("{user:?} {}\n", request.uri);
    Sha256::new().chain_update(user_and_uri).chain_update(content).finalize().into()
}

/// Runs the handler, and publishes its outcome to duplicates through `sender`.
async fn run_first_submission(
    submissions: Submissions,
    form: SubmittedForm,
    sender: watch::Sender<Option<Submission>>,
    request: Request,
    next: Next,
) -> Response {
    let SubmittedForm { digest, values_digest, is_repeatable, .. } = form;
    // Keep the values before the handler runs, because a user may reload and resend while the store is slow.
    if is_repeatable {
        submissions.keep_values(values_digest);
    }
    let cache = submissions.clone();
    // The handler gets a task of its own: a double click aborts the first request, but its outcome must be recorded.
    let handler = tokio::spawn(async move {
        let (response, should_cache) = record_outcome(next.run(request).await, &sender).await;
        // A redirect means success. After a server error, it is unknown whether the action took effect.
        let may_have_taken_effect = response.status().is_redirection() || response.status().is_server_error();
        if is_repeatable && !may_have_taken_effect {
            cache.forget_values(values_digest);
        }
        if !should_cache {
            cache.remove(digest);
        }
        response
    });
    handler.await.unwrap_or_else(|_| {
        submissions.remove(digest);
        let message = "Internal error. Check whether the action took effect.";
        PageError::new(StatusCode::INTERNAL_SERVER_ERROR, message).into_response()
    })
}

/// Waits for the outcome of the first submission, and reports it.
async fn answer_duplicate(context: &RequestContext, mut receiver: watch::Receiver<Option<Submission>>) -> Response {
    let first_submission = receiver.wait_for(Option::is_some).await.ok().and_then(|published| published.clone());
    match first_submission {
        Some(submission) => replay(context, submission),
        // The first handler ended without an outcome, for example because it panicked.
        None => {
            let message = "This form was already submitted. Check whether it took effect.";
            PageError::new(StatusCode::CONFLICT, message).into_response()
        }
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
