//! Messages of the outbox that could not be delivered: people retry or skip them here. Decides nothing about their
//! order.

use crate::components::{self, FormError};
use crate::context::RequestContext;
use crate::error::PageError;
use crate::fields::Fields;
use crate::query::only_part;
use crate::{display, layout};
use axum::Extension;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Redirect, Response};
use maud::{Markup, html};
use saga_core::Timestamp;
use saga_core::operator::{OperatorAction, UndeliveredPlace};
use saga_core::store::UndeliveredRow;

pub(crate) async fn list(Extension(context): Extension<RequestContext>) -> Result<Response, PageError> {
    page(&context, None).await
}

async fn page(context: &RequestContext, form_error: Option<FormError>) -> Result<Response, PageError> {
    let (operator, part) = (&context.operator, only_part(&context.query, place)?);
    let behind = |last, limit| operator.undelivered_after(last, limit);
    let mut messages = part.read(behind, |page| operator.undelivered(page)).await?;
    let turn = components::turn(context, &mut messages, |message| {
        let UndeliveredPlace { dead_since, written, message } = UndeliveredPlace::of(message);
        format!("{}/{}/{message}", dead_since.map_or_else(String::new, |at| at.0.to_string()), written.0)
    });
    let now = context.operator.client().now().await?;
    let content = html! {
        div.title {
            h1 { "Messages" }
            p { "What steps have written for others, and a relay could not deliver." }
        }
        (components::form_error(form_error.as_ref()))
        section #messages data-live {
            @if messages.is_empty() { p.empty { "No message waits to be retried or skipped." } }
            @else { table.lines {
                thead { tr { th { "Written" } th { "Topic" } th { "Key" } th { "Attempts" } th { "Why" } th { "State" } th { "Decision" } } }
                tbody { @for message in &messages { (line(context, message, now)) } }
            } }
            (turn)
        }
    };
    Ok((
        form_error.map(|form_error| form_error.status).unwrap_or_default(),
        layout::page(context, "Messages", &content),
    )
        .into_response())
}

/// The place of a message, as a link has it.
fn place(text: &str) -> Option<UndeliveredPlace> {
    let mut parts = text.split('/');
    let dead_since = match parts.next()? {
        "" => None,
        at => Some(Timestamp(at.parse().ok()?)),
    };
    let written = Timestamp(parts.next()?.parse().ok()?);
    Some(UndeliveredPlace { dead_since, written, message: parts.next()?.parse().ok()? })
}

fn line(context: &RequestContext, message: &UndeliveredRow, now: Timestamp) -> Markup {
    html! {
        tr data-row {
            td.age data-label="Written" { (display::age(message.written, now)) }
            td.what title=(message.message) { (message.topic) }
            td data-label="Key" { (message.key) }
            td.number data-label="Attempts" { (message.attempts) }
            td.long title=(message.error) { (message.error) }
            td { @match message.dead_since {
                None => { "A relay tries again" }
                Some(at) => {
                    span.state.review { "dead" } " for " (display::age(at, now))
                    @if message.holds_key { ", and its key waits" }
                }
            } }
            td data-label="Decision" { (decision(context, message)) }
        }
    }
}

fn decision(context: &RequestContext, message: &UndeliveredRow) -> Markup {
    if let Some(why) = context.forbidden(&OperatorAction::RetryMessage { message: message.message }) {
        return html! { small { (why) } };
    }
    html! {
        details {
            summary { "Retry or skip" }
            p { (message.error) }
            form method="post" action=(context.to("/messages")) {
                (components::once())
                input type="hidden" name="message" value=(message.message);
                (components::why("Reason, needed to skip it", false, None))
                button type="submit" name="action" value="retry" { "Send it again" }
                " "
                button.grave type="submit" name="action" value="skip" { "Skip it: nobody gets it" }
            }
        }
    }
}

pub(crate) async fn settle(Extension(context): Extension<RequestContext>, form: Fields) -> Result<Response, PageError> {
    let Some(message) = form.get("message").and_then(|message| message.parse().ok()) else {
        return Err(PageError::new(
            StatusCode::UNPROCESSABLE_ENTITY,
            "Nothing was done: the form does not name a message.",
        ));
    };
    let action = match form.get("action") {
        Some("retry") => OperatorAction::RetryMessage { message },
        Some("skip") => OperatorAction::SkipMessage { message },
        _ => {
            return page(&context, Some(FormError::unready("Nothing was done: choose to retry or to skip it.", form)))
                .await;
        }
    };
    match components::submit(&context, &action, None, &form).await? {
        Ok(_) => Ok(Redirect::to(&context.to("/messages")).into_response()),
        Err(refused) => page(&context, Some(refused)).await,
    }
}
