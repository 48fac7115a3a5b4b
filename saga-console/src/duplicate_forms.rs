//! Each form is good once. Decides what somebody is told whose form comes a second time, by a double click, a reload or
//! the way back: what the first one did. A form that was changed meanwhile is another one.

use crate::context::RequestContext;
use crate::error::PageError;
use crate::fields::Fields;
use crate::layout;
use crate::sent_forms::{Answered, Form, LONGEST, What};
use axum::Extension;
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

/// Lets each form through once.
pub(crate) async fn once(Extension(context): Extension<RequestContext>, request: Request, next: Next) -> Response {
    if *request.method() != Method::POST {
        return next.run(request).await;
    }
    let (parts, body) = request.into_parts();
    let body = match Bytes::from_request(Request::from_parts(parts.clone(), body), &()).await {
        Ok(body) => body,
        Err(rejection) => return rejection.into_response(),
    };
    let has_key = Fields::of(&body).get("once").is_some();
    let form: Form = Sha256::new()
        .chain_update(format!("{:?} {}\n", context.operator.principal(), parts.uri))
        .chain_update(&body)
        .finalize()
        .into();
    let request = Request::from_parts(parts, Body::from(body));
    if !has_key {
        return next.run(request).await;
    }
    let once = context.state.once.clone();
    match once.first(form) {
        // On its own: somebody who presses twice takes the first request back, and yet it may have been done.
        Ok(sender) => match tokio::spawn(async move { answered(next.run(request).await, &sender).await }).await {
            Ok((response, is_kept)) => {
                if !is_kept {
                    once.forget(form);
                }
                response
            }
            Err(_) => {
                once.forget(form);
                PageError::new(StatusCode::INTERNAL_SERVER_ERROR, "The console failed: look whether it was done.")
                    .into_response()
            }
        },
        Err(mut answer) => {
            let answer = answer.wait_for(Option::is_some).await.ok().and_then(|answer| answer.clone());
            match answer {
                Some(answer) => again(&context, answer),
                None => PageError::new(StatusCode::CONFLICT, "This was sent before: look whether it was done.")
                    .into_response(),
            }
        }
    }
}

/// Gives an answer on, and to whoever waits for it; and says whether it is good for longer. A store that did not answer
/// is asked again.
async fn answered(response: Response, sender: &watch::Sender<Option<Answered>>) -> (Response, bool) {
    let (parts, body) = response.into_parts();
    // Pages are made whole, so there is nothing that could fail.
    let page = to_bytes(body, usize::MAX).await.unwrap_or_default();
    let what = match parts.headers.get(header::LOCATION) {
        Some(to) => What::Done(to.clone()),
        None => What::Refused {
            status: parts.status,
            kind: parts.headers.get(header::CONTENT_TYPE).cloned(),
            page: page.clone(),
            error: parts.extensions.get::<PageError>().cloned(),
        },
    };
    sender.send_replace(Some(Answered { at: Instant::now(), what }));
    let is_kept = !parts.status.is_server_error() && page.len() <= LONGEST;
    (Response::from_parts(parts, Body::from(page)), is_kept)
}

fn again(context: &RequestContext, Answered { at, what }: Answered) -> Response {
    match what {
        What::Done(to) => {
            let ago = duration(at.elapsed());
            let content = html! {
                h1 { "Done already" }
                p.notice.warn role="alert" {
                    "You sent this " (ago) " ago, and it was done then. Nothing was done again. "
                    a href=(to.to_str().unwrap_or_default()) { "See what it did" }
                }
            };
            (StatusCode::CONFLICT, layout::page(context, "Done already", &content)).into_response()
        }
        What::Refused { status, kind, page, error } => {
            let mut response = (status, page).into_response();
            if let Some(kind) = kind {
                response.headers_mut().insert(header::CONTENT_TYPE, kind);
            }
            if let Some(error) = error {
                response.extensions_mut().insert(error);
            }
            response
        }
    }
}
