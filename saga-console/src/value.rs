//! Renders JSON values as labelled fields and rows. Numbers keep their digits, and fields keep their order.

use maud::{Html, html};
use saga_operator::json;
use serde_json::value::RawValue;

/// The depth from which a value is shown as JSON.
const MAX_DEPTH: usize = 6;

/// The number of fields or items after which the rest is collapsed.
const SHOWN_ITEMS: usize = 20;

/// The size in bytes above which a value is shown only as JSON, because its fields would make the page too large.
const MAX_BYTES: usize = 64 * 1_024;

/// The number of characters after which a text is collapsed.
const MAX_CHARS: usize = 400;

/// Renders JSON text, a truncated value, or a placeholder such as `[redacted]`.
pub(crate) fn render(text: &str) -> Html {
    if text.len() > MAX_BYTES || serde_json::from_str::<&RawValue>(text).is_err() {
        return raw(text);
    }
    let text = text.trim();
    html! {
        @if is_composite(text) && !matches!(text, "{}" | "[]") {
            div.structured { (part(text, 0)) details.raw { summary { "JSON" } code.value { (text) } } }
        } @else { (part(text, 0)) }
    }
}

/// Renders the text of a value as it is.
pub(crate) fn raw(text: &str) -> Html {
    let words = text.strip_prefix('[').and_then(|text| text.strip_suffix(']'));
    if words.is_some_and(|words| words.starts_with(char::is_alphabetic)) && json::items(text).is_none() {
        return html! { span.placeholder { (text) } };
    }
    collapsed(text, |text| html! { code.value { (text) } })
}

fn is_composite(json: &str) -> bool {
    json.starts_with(['{', '['])
}

fn part(json: &str, depth: usize) -> Html {
    if depth >= MAX_DEPTH && is_composite(json) {
        return raw(json);
    }
    if let Some(fields) = json::fields(json) {
        return object(&fields, depth);
    }
    if let Some(items) = json::items(json) {
        return list(&items, depth);
    }
    match (serde_json::from_str::<String>(json).as_deref(), json) {
        (Ok(""), _) => html! { span.absent { "empty text" } },
        (Ok(mask @ "[redacted]"), _) => raw(mask),
        (Ok(text), _) => collapsed(text, |text| html! { span.value dir="auto" { (text) } }),
        (Err(_), "null") => html! { span.absent { "none" } },
        (Err(_), _) => raw(json),
    }
}

fn object(fields: &[(String, &str)], depth: usize) -> Html {
    let rows = |fields: &[(String, &str)]| {
        html! {
            dl.fields {
                @for (name, value) in fields { div.nested[is_composite(value)] { dt dir="auto" { (name) } dd { (part(value, depth + 1)) } } }
            }
        }
    };
    match fields {
        [] => html! { span.absent { "no fields" } },
        // Serde writes a variant with data as an object whose only field is the variant's name.
        [(variant, value)] if variant.starts_with(char::is_uppercase) => {
            html! { div.variant { b { (variant) } " " (part(value, depth + 1)) } }
        }
        _ => {
            let (shown, rest) = fields.split_at(fields.len().min(SHOWN_ITEMS));
            html! { (rows(shown)) @if !rest.is_empty() { details.rest { summary { (rest.len()) " more" } (rows(rest)) } } }
        }
    }
}

fn list(items: &[&str], depth: usize) -> Html {
    let rows = |items: &[&str], first: usize| {
        html! { ol.items start=(first) { @for item in items { li { (part(item, depth + 1)) } } } }
    };
    let (shown, rest) = items.split_at(items.len().min(SHOWN_ITEMS));
    html! {
        @if items.is_empty() { span.absent { "empty list" } } @else { (rows(shown, 1)) }
        @if !rest.is_empty() { details.rest { summary { (rest.len()) " more" } (rows(rest, SHOWN_ITEMS + 1)) } }
    }
}

fn collapsed(text: &str, render: impl Fn(&str) -> Html) -> Html {
    match text.char_indices().nth(MAX_CHARS).and_then(|(end, _)| text.get(..end)) {
        Some(start) => {
            html! { details.long { summary { (render(&format!("{start}\u{2026}"))) " " small { "show all" } } (render(text)) } }
        }
        None => render(text),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_keep_their_digits_and_fields_their_order() {
        let page = render(r#"{"sum":12.50,"a":1e400}"#).into_string();
        let fields = page.split("<details").next().unwrap();
        assert!(fields.find(">12.50<").unwrap() < fields.find(">1e400<").unwrap(), "{page}");
    }

    #[test]
    fn placeholders_and_truncated_values_are_not_taken_for_json() {
        assert_eq!(render("[not shown]").into_string(), r#"<span class="placeholder">[not shown]</span>"#);
        assert!(render("[true]").into_string().contains("<ol"));
        assert_eq!(
            render("[1,2\u{2026} (9 bytes)").into_string(),
            "<code class=\"value\">[1,2\u{2026} (9 bytes)</code>"
        );
    }

    #[test]
    fn deep_and_long_values_are_bounded() {
        let deep = render(&format!("{}{}", "[".repeat(20_000), "]".repeat(20_000))).into_string();
        assert_eq!(deep.matches("<ol").count(), MAX_DEPTH);
        assert!(render(&format!("{:?}", [7; 30])).into_string().contains("10 more"));
        assert!(!render(&format!("{:?}", vec![7; 30_000])).into_string().contains("<li"));
    }
}
