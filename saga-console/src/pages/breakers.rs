//! The circuit breakers, and the forms for their maintenance windows.

use super::{causes, runbooks};
use crate::components::{self, FormError};
use crate::context::RequestContext;
use crate::display;
use crate::error::PageResult;
use crate::fields::Fields;
use maud::{Html, html};
use saga_core::operator::{BreakerState, BreakerView, OperatorAction};
use saga_operator::text::parse_duration;
use std::time::Duration;

/// Describes the state of a breaker, and what happens next.
pub(crate) fn status(context: &RequestContext, breaker: &BreakerView) -> Html {
    html! {
        p.notice.bad[breaker.state == BreakerState::Open].warn[matches!(breaker.state, BreakerState::Recovering | BreakerState::Maintenance)] {
            "The circuit breaker " a href=(context.url("/breakers")) { (breaker.name) }
            @match (breaker.state, breaker.since, breaker.maintenance_until) {
                (_, _, Some(until)) => {
                    " is open for maintenance until " (display::time(until))
                    @if let Some(by) = &breaker.opened_by { ", set by " (by) } ". Its calls wait."
                }
                (BreakerState::Recovering, ..) => " is recovering: its service answers, and traffic is rising.",
                (_, Some(since), _) => {
                    " has been open since " (display::time(since)) @if let Some(code) = &breaker.code { ", after " code { (code) } }
                    ". Its calls wait, and continue by themselves when the service answers a probe."
                }
                _ => " is closed: its calls are sent as usual.",
            }
        }
    }
}

pub(crate) async fn list(context: RequestContext) -> PageResult {
    page(&context, None).await
}

async fn page(context: &RequestContext, form_error: Option<FormError>) -> PageResult {
    let breakers = context.operator.breakers().await?;
    let now = context.operator.client().now().await?;
    let is_any_open = breakers.iter().any(|breaker| breaker.state != BreakerState::Closed);
    let failing = if is_any_open { context.operator.causes(None, None).await? } else { Vec::new() };
    let content = html! {
        div.title { h1 { "Circuit breakers" } (runbooks::OUTAGE.link(context)) }
        (components::form_error(form_error.as_ref()))
        @if breakers.is_empty() { p.empty { "No worker has a circuit breaker." } }
        @for breaker in &breakers { section {
            @let submitted = form_error.as_ref().map(|error| &error.submitted).filter(|form| form.text("breaker") == breaker.name);
            h2 { (breaker.name) }
            (status(context, breaker))
            @if let Some(reason) = &breaker.reason { div.notice { "Reason: " (components::quote(reason)) } }
            @if let Some(at) = breaker.last_probe { p { "The last probe was sent " (display::ago(at, now)) "." } }
            @let waiting = Vec::from_iter(failing.iter().filter(|cause| cause.breaker.as_ref() == Some(&breaker.name)).cloned());
            @if !waiting.is_empty() { (causes::table(context, &waiting, None, now)) }
            (form(context, breaker, true, submitted))
            @if breaker.state != BreakerState::Closed { (form(context, breaker, false, submitted)) }
        } }
    };
    Ok(components::form_page(context, "Circuit breakers", &content, form_error))
}

fn form(context: &RequestContext, breaker: &BreakerView, opens: bool, submitted: Option<&Fields>) -> Html {
    let (path, name, effect) = match breaker.state {
        _ if opens => ("/breakers/open", "Open for maintenance", "No call is sent until the window ends"),
        BreakerState::Maintenance => ("/breakers/close", "End the maintenance", "Traffic rises if the service answers"),
        _ => ("/breakers/close", "Probe now", "Traffic rises if the service answers"),
    };
    if let Some(reason) =
        context.forbidden(&OperatorAction::SetMaintenance { breaker: breaker.name.clone(), duration: None })
    {
        return components::disabled_action(name, &reason);
    }
    let submitted = submitted.filter(|form| form.has("for") == opens);
    html! {
        details.offer open[submitted.is_some()] {
            summary { b { (name) } small { (effect) } }
            form method="post" action=(context.url(path)) {
                (components::form_key())
                input type="hidden" name="breaker" value=(breaker.name);
                @if opens { (components::text_field(submitted.unwrap_or(&Fields::default()), "for", "Duration, such as 30m or 2h")) }
                (components::reason_field("Reason", true, submitted.and_then(|form| form.get("why"))))
                button.danger[opens] type="submit" { (name) }
            }
        }
    }
}

pub(crate) async fn open(context: RequestContext, form: Fields) -> PageResult {
    match parse_duration(&form.text("for")) {
        Ok(duration) => set_maintenance(&context, &form, Some(duration)).await,
        Err(_) => page(&context, Some(FormError::invalid("expected a duration such as 30m or 2h", form))).await,
    }
}

pub(crate) async fn close(context: RequestContext, form: Fields) -> PageResult {
    set_maintenance(&context, &form, None).await
}

async fn set_maintenance(context: &RequestContext, form: &Fields, duration: Option<Duration>) -> PageResult {
    let action = OperatorAction::SetMaintenance { breaker: form.text("breaker"), duration };
    match components::submit(context, &action, None, form).await? {
        Ok(_) => Ok(components::redirect(&context.url("/breakers"))),
        Err(refused) => page(context, Some(refused)).await,
    }
}
