//! Outbox messages that could not be delivered, with forms to retry or skip them.

use super::runbooks;
use crate::components::{self, FormError};
use crate::context::{FormPlan, RequestContext};
use crate::display;
use crate::error::{PageError, PageResult};
use crate::fields::Fields;
use crate::query::pagination_only;
use maud::{Html, html};
use saga_core::Timestamp;
use saga_core::operator::{MessageDetails, OperatorAction, UndeliveredPlace};
use saga_operator::text::message_state;

pub(crate) async fn list(context: RequestContext) -> PageResult {
    page(&context, None).await
}

async fn page(context: &RequestContext, form_error: Option<FormError>) -> PageResult {
    let operator = &context.operator;
    let pagination = pagination_only(&context.query, parse_cursor)?;
    let by_cursor = |last, limit| operator.undelivered_after(last, limit);
    let mut messages = pagination.fetch(by_cursor, |page| operator.undelivered(page)).await?;
    let page_links = components::paginate(context, &mut messages, |message| {
        let UndeliveredPlace { dead_since, written, message } = UndeliveredPlace::of(message);
        format!("{}/{}/{message}", dead_since.map_or_else(String::new, |at| at.0.to_string()), written.0)
    });
    let mut plans = Vec::new();
    for row in &messages {
        let skip = context.plan(OperatorAction::SkipMessage { message: row.message }).await?;
        let retry = context.plan(OperatorAction::RetryMessage { message: row.message }).await?;
        plans.push((retry, skip));
    }
    let messages = operator.message_details(messages).await?;
    let now = context.operator.client().now().await?;
    let content = html! {
        div.title {
            h1 { "Messages" }
            p { "Outbox messages that a relay could not deliver." }
            (runbooks::MESSAGE.link(context))
        }
        (components::form_error(form_error.as_ref()))
        section #messages data-live {
            @if messages.is_empty() { p.empty { "There are no undelivered messages." } }
            @else { table.lines {
                thead { tr { th { "Written" } th { "Topic" } th { "Message key" } th { "Run" } th { "Attempts" } th { "Error" } th { "State" } th { "Decision" } } }
                tbody { @for (message, plans) in messages.iter().zip(&plans) { (row(context, message, plans, now)) } }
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

fn row(context: &RequestContext, details: &MessageDetails, plans: &(FormPlan, FormPlan), now: Timestamp) -> Html {
    let message = &details.row;
    html! {
        tr data-row {
            td.age data-label="Written" { (display::ago(message.written, now)) }
            td.what title=(message.message) { (message.topic) }
            td.wrap data-label="Message key" { (message.key) }
            td.run data-label="Run" {
                @match (details.run, &details.run_key) {
                    (Some(run), Some(key)) => a href=(context.run_url(run)) { (key) },
                    (Some(_), None) => small { "purged" },
                    (None, _) => small { "unknown" },
                }
                (display::tenant(details.tenant.as_deref().unwrap_or_default()))
            }
            td.number data-label="Attempts" { (message.attempts) }
            td.long title=(message.error) { (message.error) }
            td.wrap { @if message.dead_since.is_some() { span.state.review { "dead letter" } " " } (message_state(message, now)) }
            td.wrap data-label="Decision" { (decision_forms(context, details, plans)) }
        }
    }
}

fn decision_forms(context: &RequestContext, details: &MessageDetails, (retry, skip): &(FormPlan, FormPlan)) -> Html {
    let hidden = |plan: &FormPlan| {
        html! {
            (components::form_key())
            (components::plan_field(&plan.token))
            input type="hidden" name="message" value=(details.row.message);
        }
    };
    html! {
        details {
            summary { @if retry.refusal.is_some() { "Show the message" } @else { "Retry or skip" } }
            p { (details.row.error) }
            div { (components::value(context, &details.body)) }
            @if let Some(reason) = &retry.refusal { small { (display::message(reason)) } } @else {
                form method="post" action=(context.url("/messages")) {
                    (hidden(retry))
                    button type="submit" name="action" value="retry" { "Retry" }
                }
                form method="post" action=(context.url("/messages")) {
                    (hidden(skip))
                    (components::reason_field("Reason for skipping it", true, None))
                    button.danger type="submit" name="action" value="skip" { "Skip: never deliver it" }
                }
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
