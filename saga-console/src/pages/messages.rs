//! Outbox messages that could not be delivered, with forms to retry or skip them.

use crate::components::{self, FormError};
use crate::context::RequestContext;
use crate::display;
use crate::error::{PageError, PageResult};
use crate::fields::Fields;
use crate::query::pagination_only;
use maud::{Markup, html};
use saga_core::Timestamp;
use saga_core::operator::{OperatorAction, UndeliveredPlace};
use saga_core::store::UndeliveredRow;

pub(crate) async fn list(context: RequestContext) -> PageResult {
    page(&context, None).await
}

async fn page(context: &RequestContext, form_error: Option<FormError>) -> PageResult {
    let (operator, pagination) = (&context.operator, pagination_only(&context.query, parse_cursor)?);
    let by_cursor = |last, limit| operator.undelivered_after(last, limit);
    let mut messages = pagination.fetch(by_cursor, |page| operator.undelivered(page)).await?;
    let page_links = components::paginate(context, &mut messages, |message| {
        let UndeliveredPlace { dead_since, written, message } = UndeliveredPlace::of(message);
        format!("{}/{}/{message}", dead_since.map_or_else(String::new, |at| at.0.to_string()), written.0)
    });
    let now = context.operator.client().now().await?;
    let content = html! {
        div.title {
            h1 { "Messages" }
            p { "Outbox messages that a relay could not deliver." }
        }
        (components::form_error(form_error.as_ref()))
        section #messages data-live {
            @if messages.is_empty() { p.empty { "There are no undelivered messages." } }
            @else { table.lines {
                thead { tr { th { "Written" } th { "Topic" } th { "Message key" } th { "Attempts" } th { "Error" } th { "State" } th { "Decision" } } }
                tbody { @for message in &messages { (row(context, message, now)) } }
            } }
            (page_links)
        }
    };
    Ok(components::form_page(context, "Messages", &content, form_error))
}

/// Parses the pagination cursor: `dead_since/written/message`.
fn parse_cursor(text: &str) -> Option<UndeliveredPlace> {
    let mut parts = text.split('/');
    let dead_since = match parts.next()? {
        "" => None,
        at => Some(Timestamp(at.parse().ok()?)),
    };
    let written = Timestamp(parts.next()?.parse().ok()?);
    Some(UndeliveredPlace { dead_since, written, message: parts.next()?.parse().ok()? })
}

fn row(context: &RequestContext, message: &UndeliveredRow, now: Timestamp) -> Markup {
    html! {
        tr data-row {
            td.age data-label="Written" { (display::age(message.written, now)) }
            td.what title=(message.message) { (message.topic) }
            td data-label="Message key" { (message.key) }
            td.number data-label="Attempts" { (message.attempts) }
            td.long title=(message.error) { (message.error) }
            td { @match message.dead_since {
                None => { "Being retried" }
                Some(at) => {
                    span.state.review { "dead letter" } " for " (display::age(at, now))
                    @if message.holds_key { "; blocks later messages with its key" }
                }
            } }
            td data-label="Decision" { (decision_form(context, message)) }
        }
    }
}

fn decision_form(context: &RequestContext, message: &UndeliveredRow) -> Markup {
    if let Some(reason) = context.forbidden(&OperatorAction::RetryMessage { message: message.message }) {
        return html! { small { (reason) } };
    }
    html! {
        details {
            summary { "Retry or skip" }
            p { (message.error) }
            form method="post" action=(context.url("/messages")) {
                (components::form_key())
                input type="hidden" name="message" value=(message.message);
                (components::reason_field("Reason (required to skip)", false, None))
                button type="submit" name="action" value="retry" { "Retry" }
                " "
                button.danger type="submit" name="action" value="skip" { "Skip: never deliver it" }
            }
        }
    }
}

pub(crate) async fn settle(context: RequestContext, form: Fields) -> PageResult {
    let message = form.get("message").and_then(|message| message.parse().ok());
    let message = message.ok_or_else(|| PageError::invalid("Nothing was done: the form does not name a message."))?;
    let action = match form.get("action") {
        Some("retry") => OperatorAction::RetryMessage { message },
        Some("skip") => OperatorAction::SkipMessage { message },
        _ => {
            let error = FormError::invalid("Nothing was done: choose whether to retry or skip the message.", form);
            return page(&context, Some(error)).await;
        }
    };
    match components::submit(&context, &action, None, &form).await? {
        Ok(_) => Ok(components::redirect(&context.url("/messages"))),
        Err(refused) => page(&context, Some(refused)).await,
    }
}
