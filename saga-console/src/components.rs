//! Markup and form handling shared by several pages: filters, pagination, form fields and form errors.

use crate::context::RequestContext;
use crate::display;
use crate::error::PageResult;
use crate::fields::Fields;
use crate::layout;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Redirect, Response};
use maud::{Html, html};
use saga_core::operator::{ActionOutcome, Conditions, OperatorAction, Refusal};
use saga_operator::is_joint_name;
use std::fmt::Display;
use uuid::Uuid;

/// The number of rows on one page of a list.
pub(crate) const PAGE_SIZE: u32 = 50;

/// A rejected form submission: the message to show, and the input with which to refill the form.
#[derive(Debug, Clone)]
pub(crate) struct FormError {
    pub(crate) status: StatusCode,
    /// Empty if nothing is wrong, and the user is still filling in the form.
    pub(crate) message: String,
    pub(crate) submitted: Fields,
}

impl FormError {
    pub(crate) fn refused(context: &RequestContext, refusal: &Refusal, submitted: Fields) -> FormError {
        let status = if matches!(refusal, Refusal::Forbidden { .. } | Refusal::OutsideAccess { .. }) {
            StatusCode::FORBIDDEN
        } else {
            StatusCode::CONFLICT
        };
        let message = match refusal {
            Refusal::AlreadyDone { by, at, what } => {
                let were = if is_joint_name(by) { "were" } else { "was" };
                let who = if context.operator.is_self(by) {
                    "you already did this".to_owned()
                } else {
                    format!("{by} {were} first")
                };
                format!("Nothing was done: {who} ({}, {}).", display::plain(what), display::instant(*at))
            }
            Refusal::AlreadyProposed { by, decision, .. } => {
                format!("Nothing was done: {by} has proposed: {decision}.")
            }
            refusal => format!("Nothing was done: {refusal}."),
        };
        FormError { status, message, submitted }
    }

    /// Creates the error for invalid or incomplete input.
    pub(crate) fn invalid(message: impl Into<String>, submitted: Fields) -> FormError {
        FormError { status: StatusCode::UNPROCESSABLE_ENTITY, message: message.into(), submitted }
    }

    /// Shows a form again that the user has not finished yet.
    pub(crate) fn unfinished(submitted: Fields) -> FormError {
        FormError { status: StatusCode::OK, message: String::new(), submitted }
    }

    /// Creates the error for a missing or mistyped confirmation. See [`confirmation_field`].
    pub(crate) fn unconfirmed(confirmation: &str, submitted: Fields) -> FormError {
        FormError::invalid(format!("Nothing was done: type \u{201c}{confirmation}\u{201d} to confirm."), submitted)
    }
}

/// Performs the action of a form, with the reason from its `why` field. `confirmation` is the text that the user
/// must have typed, if any. If the form has a [`plan_field`], nothing is done unless that plan still holds.
pub(crate) async fn submit(
    context: &RequestContext,
    action: &OperatorAction,
    confirmation: Option<&str>,
    form: &Fields,
) -> PageResult<Result<ActionOutcome, FormError>> {
    // A forbidden action needs no confirmation: it is refused and audited at once.
    if let Some(confirmation) = confirmation
        && context.forbidden(action).is_none()
        && !is_confirmed(form, confirmation)
    {
        return Ok(Err(FormError::unconfirmed(confirmation, form.clone())));
    }
    let mut conditions = Conditions::default();
    conditions.plan = form.get("plan").map(str::to_owned);
    let outcome = context.operator.perform_if(action, &form.text("why"), &conditions).await?;
    Ok(outcome.map_err(|refusal| FormError::refused(context, &refusal, form.clone())))
}

/// Responds with a page that has a form. After a rejected submission, the response has the status of the error.
pub(crate) fn form_page(context: &RequestContext, title: &str, content: &Html, error: Option<FormError>) -> Response {
    (error.map(|error| error.status).unwrap_or_default(), layout::page(context, title, content)).into_response()
}

pub(crate) fn redirect(url: &str) -> Response {
    Redirect::to(url).into_response()
}

/// Renders the error banner, if there is an error.
pub(crate) fn form_error(form_error: Option<&FormError>) -> Html {
    html! {
        @match form_error {
            Some(FormError { message, .. }) if message.is_empty() => span hidden data-posted {},
            Some(FormError { message, .. }) => p.notice.bad role="alert" { (display::message(message)) },
            None => {}
        }
    }
}

/// Truncates `rows` to one page and renders the links to the previous and the next page. The caller must fetch one
/// extra row, whose presence shows that a next page exists. `cursor` encodes a row for
/// [`Query::pagination`](crate::query::Query::pagination).
pub(crate) fn paginate<T>(context: &RequestContext, rows: &mut Vec<T>, cursor: impl Fn(&T) -> String) -> Html {
    let has_more = rows.len() > PAGE_SIZE as usize;
    rows.truncate(PAGE_SIZE as usize);
    let page = context.query.number("page").unwrap_or(1).max(1);
    let page_query = |page: u64, after: Option<&str>| {
        let mut fields = context.query.first_page();
        if page > 1 {
            fields = fields.with("page", Some(&page.to_string()));
        }
        fields.with("after", after).query_string()
    };
    let last = rows.last().map(cursor);
    let url = context.url(if &*context.path == "/" { "/reviews" } else { &context.path });
    html! {
        @if page > 1 || has_more {
            nav.pagination aria-label="Pagination" {
                @if page > 1 { a rel="prev" href={ (url) (page_query(page - 1, None)) } { "Previous" } }
                span { "Page " (page) }
                @if has_more { a rel="next" href={ (url) (page_query(page + 1, last.as_deref())) } { "Next" } }
            }
        }
    }
}

/// Returns the value of `aria-current` for a link. Only the current link has the attribute.
pub(crate) fn aria_current(is_current: bool) -> Option<&'static str> {
    if is_current { Some("true") } else { None }
}

/// Wraps a filter form in a section that `console.js` collapses on a phone, unless a field is set.
pub(crate) fn collapsible_filter(query: &Fields, filter: &Html) -> Html {
    let is_used = query.first_page().filled().any(|(name, _)| !matches!(name, "state" | "before" | "zone" | "by"));
    html! { details.filters open data-used[is_used] { summary { "Filter" } (filter) } }
}

/// Renders a text input with its current value from `query`.
pub(crate) fn text_field(query: &Fields, name: &str, label: &str) -> Html {
    html! { label { span { (label) } input name=(name) value=[query.get(name)] autocomplete="off"; } }
}

/// Renders a drop-down filter. `any` is the label of the empty option.
pub(crate) fn select<'a, T: Display>(
    query: &Fields,
    name: &str,
    label: &str,
    any: &str,
    options: impl IntoIterator<Item = (&'a str, T)>,
) -> Html {
    let chosen = query.get(name);
    html! {
        label {
            span { (label) }
            select name=(name) {
                option value="" { (any) }
                @for (value, text) in options { option value=(value) selected[chosen == Some(value)] { (text) } }
            }
        }
    }
}

/// Renders the one-time key that prevents duplicate submissions. See [`crate::duplicate_forms`].
pub(crate) fn form_key() -> Html {
    html! { input type="hidden" name="once" value=(Uuid::new_v4()); }
}

/// Renders the token of the plan that a form shows. [`submit`] refuses the form if the plan has changed since.
///
/// Get the token before loading the data that the page shows. If the run changes between the two reads, the token is
/// then the older of the two, and the form is refused. In the opposite order, the user would confirm an unseen plan.
pub(crate) fn plan_field(token: &str) -> Html {
    html! { input type="hidden" name="plan" value=(token); }
}

/// The number of characters after which a quotation is collapsed.
const MAX_QUOTE_CHARS: usize = 400;

/// Renders user text as a quotation, collapsed if it is long. Right-to-left text does not affect its surroundings.
pub(crate) fn quote(text: &str) -> Html {
    let end = text.char_indices().nth(MAX_QUOTE_CHARS).map(|(end, _)| end);
    html! {
        @match end.and_then(|end| text.get(..end)) {
            Some(start) => details.quote { summary { q dir="auto" { (start) "\u{2026}" } " " small { "show all" } } q dir="auto" { (text) } },
            None => q dir="auto" { (text) },
        }
    }
}

/// Renders a JSON value as fields, or a hint if the user may not read payloads.
pub(crate) fn value(context: &RequestContext, text: &str) -> Html {
    if context.operator.principal().payloads {
        crate::value::render(text)
    } else {
        html! { span.hint { "hidden: you may not read values" } }
    }
}

/// Renders the text area for the operator's reason.
pub(crate) fn reason_field(label: &str, required: bool, submitted: Option<&str>) -> Html {
    html! {
        label.wide {
            span { (label) }
            textarea name="why" rows="2" required[required] { (submitted.unwrap_or_default()) }
        }
    }
}

/// Renders an unavailable action with the reason why it is unavailable.
pub(crate) fn disabled_action(name: &str, reason: &str) -> Html {
    html! { div.offer.off aria-disabled="true" { b { (name) } small { (display::message(reason)) } } }
}

/// Renders a link to the form of an action, or the reason why the user's role forbids the action.
pub(crate) fn action_link(
    context: &RequestContext,
    action: &OperatorAction,
    url: &str,
    name: &str,
    hint: &str,
) -> Html {
    match context.forbidden(action) {
        Some(reason) => disabled_action(name, &reason),
        None => html! { a.offer href=(url) { b { (name) } small { (hint) } } },
    }
}

/// Renders the field in which the user types `confirmation` before an irreversible action.
pub(crate) fn confirmation_field(confirmation: &str) -> Html {
    html! {
        label.wide {
            span { "Type " b { (confirmation) } " to confirm" }
            input name="confirm" required autocomplete="off" autocapitalize="off" spellcheck="false";
        }
    }
}

/// Returns whether the user typed `confirmation`, ignoring ASCII case.
pub(crate) fn is_confirmed(form: &Fields, confirmation: &str) -> bool {
    form.get("confirm").is_some_and(|submitted| submitted.eq_ignore_ascii_case(confirmation))
}
