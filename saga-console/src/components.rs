//! Pieces that several pages show alike: filters, the way to the next page, what was answered, fields of a form.
//! Decides their looks alone.

use crate::context::RequestContext;
use crate::error::PageError;
use crate::fields::Fields;
use axum::http::StatusCode;
use maud::{Markup, html};
use saga_core::operator::{ActionOutcome, OperatorAction, Refusal};
use std::fmt::Display;
use uuid::Uuid;

/// How many lines a list has.
pub(crate) const LINES: u32 = 50;

/// What was answered to somebody who is shown the page again, and what they had written.
#[derive(Debug, Clone)]
pub(crate) struct FormError {
    pub(crate) status: StatusCode,
    pub(crate) words: String,
    pub(crate) typed: Fields,
}

impl FormError {
    pub(crate) fn refused(context: &RequestContext, refusal: &Refusal, typed: Fields) -> FormError {
        let status = if let Refusal::Forbidden { .. } = refusal { StatusCode::FORBIDDEN } else { StatusCode::CONFLICT };
        let words = match refusal {
            Refusal::AlreadyDone { by, at, what } => {
                // A decision that needed two people names both.
                let were = if by.contains(" and ") { "were" } else { "was" };
                let who = if context.operator.is_self(by) {
                    "you did this already".to_owned()
                } else {
                    format!("{by} {were} first")
                };
                format!("Nothing was done: {who} ({}, {}).", crate::display::plain(what), crate::display::instant(*at))
            }
            refusal => format!("Nothing was done: {refusal}."),
        };
        FormError { status, words, typed }
    }

    /// The form itself was not filled in as it must be.
    pub(crate) fn unready(words: impl Into<String>, typed: Fields) -> FormError {
        FormError { status: StatusCode::UNPROCESSABLE_ENTITY, words: words.into(), typed }
    }

    /// Somebody else was faster.
    pub(crate) fn late(words: impl Into<String>, typed: Fields) -> FormError {
        FormError { status: StatusCode::CONFLICT, words: words.into(), typed }
    }

    /// What [`confirm`] asks for was not typed.
    pub(crate) fn unconfirmed(word: &str, typed: Fields) -> FormError {
        FormError::unready(format!("Nothing was done: type \u{201c}{word}\u{201d} to confirm."), typed)
    }
}

/// Performs the action of a form, with the reason in its field `why`. `word` is the confirmation that the person must
/// have typed, if any.
pub(crate) async fn submit(
    context: &RequestContext,
    action: &OperatorAction,
    word: Option<&str>,
    form: &Fields,
) -> Result<Result<ActionOutcome, FormError>, PageError> {
    // A forbidden action needs no confirmation: it is refused and audited at once.
    if let Some(word) = word.filter(|word| context.forbidden(action).is_none() && !is_confirmed(form, word)) {
        return Ok(Err(FormError::unconfirmed(word, form.clone())));
    }
    let outcome = context.operator.perform(action, &form.written("why")).await?;
    Ok(outcome.map_err(|refusal| FormError::refused(context, &refusal, form.clone())))
}

/// What was answered, above everything else.
pub(crate) fn form_error(form_error: Option<&FormError>) -> Markup {
    html! { @if let Some(form_error) = form_error { p.notice.bad role="alert" { (form_error.words) } } }
}

/// The ways to the pages before and after this one. Takes the line off that was only asked for to know. `key` names a
/// line for [`Query::part`](crate::query::Query::part).
pub(crate) fn turn<T>(context: &RequestContext, lines: &mut Vec<T>, key: impl Fn(&T) -> String) -> Markup {
    let there_is_more = lines.len() > LINES as usize;
    lines.truncate(LINES as usize);
    let page = context.query.number("page").unwrap_or(1).max(1);
    let to = |page: u64, after: Option<&str>| {
        let fields = context.query.first_page().with("page", (page > 1).then(|| page.to_string()).as_deref());
        fields.with("after", after).link()
    };
    let last = lines.last().map(key);
    let here = context.to(if &*context.path == "/" { "/questions" } else { &context.path });
    html! {
        @if page > 1 || there_is_more {
            nav.turn aria-label="Further pages" {
                @if page > 1 { a rel="prev" href={ (here) (to(page - 1, None)) } { "Previous" } }
                span { "Page " (page) }
                @if there_is_more { a rel="next" href={ (here) (to(page + 1, last.as_deref())) } { "Next" } }
            }
        }
    }
}

/// A filter that the script folds away on a telephone, unless something is filled in.
pub(crate) fn folded(query: &Fields, filter: &Markup) -> Markup {
    let is_used = query.first_page().filled().any(|(name, _)| !matches!(name, "state" | "before" | "zone" | "by"));
    html! { details.filters open data-used[is_used] { summary { "Filter" } (filter) } }
}

/// A field of a filter.
pub(crate) fn field(query: &Fields, name: &str, label: &str) -> Markup {
    html! { label { span { (label) } input name=(name) value=[query.get(name)] autocomplete="off"; } }
}

/// A choice of a filter; nothing chosen means any.
pub(crate) fn choice<'a, T: Display>(
    query: &Fields,
    name: &str,
    label: &str,
    any: &str,
    of: impl IntoIterator<Item = (&'a str, T)>,
) -> Markup {
    let chosen = query.get(name);
    html! {
        label {
            span { (label) }
            select name=(name) {
                option value="" { (any) }
                @for (value, words) in of { option value=(value) selected[chosen == Some(value)] { (words) } }
            }
        }
    }
}

/// The key of a form, which is good once: see [`crate::duplicate_forms`].
pub(crate) fn once() -> Markup {
    html! { input type="hidden" name="once" value=(Uuid::new_v4()); }
}

/// So many letters of a text are shown before it is folded.
const FOLDED: usize = 400;

/// What somebody wrote, of any length. It stands apart from the words around it, in whatever direction it is read.
pub(crate) fn said(text: &str) -> Markup {
    let end = text.char_indices().nth(FOLDED).map(|(end, _)| end);
    html! {
        @match end.and_then(|end| text.get(..end)) {
            Some(start) => details.said { summary { q dir="auto" { (start) "\u{2026}" } " " small { "whole text" } } q dir="auto" { (text) } },
            None => q dir="auto" { (text) },
        }
    }
}

/// A value as JSON, or why it is not shown.
pub(crate) fn value(text: &str) -> Markup {
    html! {
        @match text {
            "[not shown]" => span.hint { "hidden: you may not read values" },
            text => code.value { (text) },
        }
    }
}

/// Where somebody says why.
pub(crate) fn why(label: &str, required: bool, typed: Option<&str>) -> Markup {
    html! {
        label.wide {
            span { (label) }
            textarea name="why" rows="2" required[required] { (typed.unwrap_or_default()) }
        }
    }
}

/// An action that is not offered, and why.
pub(crate) fn off(name: &str, why: &str) -> Markup {
    html! { div.offer.off aria-disabled="true" { b { (name) } small { (why) } } }
}

/// What must be typed before something that cannot be taken back.
pub(crate) fn confirm(word: &str) -> Markup {
    html! {
        label.wide {
            span { "Type " b { (word) } " to confirm" }
            input name="confirm" required autocomplete="off" autocapitalize="off" spellcheck="false";
        }
    }
}

/// Whether it was typed.
pub(crate) fn is_confirmed(form: &Fields, word: &str) -> bool {
    form.get("confirm").is_some_and(|typed| typed.eq_ignore_ascii_case(word))
}
