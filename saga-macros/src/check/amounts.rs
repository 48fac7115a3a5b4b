//! Checks of the step properties that are shown to operators: `amount`, `approval(above = ..)` and `link`.

use crate::errors::Errors;
use crate::messages;
use crate::model::StepModel;
use crate::parse::Settings;
use crate::syntax::mentions;
use syn::{Expr, ExprLit, Lit};

pub(super) fn check(step: &StepModel, errors: &mut Errors) {
    let settings = &step.settings;
    check_amount(settings, errors);
    if let Some(above) = settings.get_inside("approval", "above")
        && !settings.has("amount")
        && !settings.mentioned("amount")
    {
        errors.at(above, messages::ABOVE_WITHOUT_AMOUNT);
    }
    if let Some(link) = settings.text("link")
        && let Some(error) = link_error(&link.value())
    {
        errors.at(link, error);
    }
}

/// Checks `amount(value = .., currency = ..)`, if the step declares it.
fn check_amount(settings: &Settings, errors: &mut Errors) {
    let (Some(at), Some(amount)) = (settings.get("amount"), settings.inside("amount")) else { return };
    let values: Vec<&Expr> = ["value", "currency"].into_iter().filter_map(|name| amount.expression(name)).collect();
    if settings.has("read_only") {
        errors.at(at, messages::READ_ONLY_AMOUNT);
    } else if values.len() < 2 && !amount.has_unread() {
        errors.at(at, messages::AMOUNT_INCOMPLETE);
    }
    if let Some(no_undo) = settings.get("no_undo") {
        errors.warn(no_undo.span(), messages::MONEY_MAY_STAY);
    }
    if let Some(Expr::Lit(ExprLit { lit, .. })) = amount.expression("currency")
        && !matches!(lit, Lit::Str(text) if !text.value().trim().is_empty())
    {
        errors.at(lit, messages::BAD_CURRENCY);
    }
    // An amount is stored in clear text, so it must not be computed from a redacted input.
    for redacted in settings.names("redact").into_iter().flatten().map(ToString::to_string) {
        if let Some(value) = values.iter().find(|value| mentions(value, &redacted)) {
            errors.at(value, messages::amount_is_redacted(&redacted));
        }
    }
}

fn link_error(link: &str) -> Option<&'static str> {
    let rest = link.strip_prefix("https://").or_else(|| link.strip_prefix("http://")).unwrap_or_default();
    let (host, path) = rest.split_once(['/', '?', '#']).unwrap_or((rest, ""));
    if host.is_empty() || link.contains(|character: char| character.is_whitespace() || character.is_control()) {
        return Some(messages::BAD_LINK);
    }
    // `{reference}` comes from the remote service, which must not be able to choose the host.
    if host.contains(['{', '}']) {
        return Some(messages::LINK_WITH_VARIABLE_HOST);
    }
    let placeholders = ["{key}", "{short_key}", "{uuid_key}", "{reference}"];
    let without_placeholders = placeholders.iter().fold(path.to_owned(), |path, name| path.replace(name, ""));
    if without_placeholders.contains(['{', '}']) {
        return Some(messages::LINK_PLACEHOLDER);
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_has_a_fixed_host_and_known_placeholders() {
        for (link, error) in [
            ("https://bank.example", None),
            ("https://bank.example?key={key}", None),
            ("https://bank.example/{short_key}/{uuid_key}", None),
            ("http://bank.example:8080/{reference}#{key}", None),
            ("", Some(messages::BAD_LINK)),
            ("javascript:alert(1)", Some(messages::BAD_LINK)),
            ("https:///{key}", Some(messages::BAD_LINK)),
            ("https://bank.example/a\nb", Some(messages::BAD_LINK)),
            ("https://bank.example{key}", Some(messages::LINK_WITH_VARIABLE_HOST)),
            ("https://{reference}@bank.example/", Some(messages::LINK_WITH_VARIABLE_HOST)),
            ("https://bank.example/{key", Some(messages::LINK_PLACEHOLDER)),
        ] {
            assert_eq!(link_error(link), error, "{link}");
        }
    }
}
