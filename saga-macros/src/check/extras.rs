//! The rules of what a step or a saga declares for people: amounts, links, and `since`.

use crate::errors::Errors;
use crate::messages;
use crate::model::{SagaModel, StepModel, mentions};
use proc_macro2::TokenStream;
use quote::{ToTokens, quote};
use syn::spanned::Spanned;
use syn::{Expr, ExprLit, Lit};

pub(super) fn check_step(step: &StepModel, errors: &mut Errors) {
    let settings = &step.settings;
    if let (Some(at), Some(worth)) = (settings.get("worth"), settings.inside("worth")) {
        let values: Vec<&Expr> = ["amount", "currency"].into_iter().filter_map(|name| worth.expression(name)).collect();
        if settings.get("read_only").is_some() {
            errors.at(at, messages::READ_ONLY_WORTH);
        } else if values.len() < 2 && !worth.has_unread() {
            errors.at(at, messages::WORTH_INCOMPLETE);
        }
        if let Some(may_stay) = settings.get("may_stay") {
            errors.warn(may_stay.span(), messages::MONEY_MAY_STAY);
        }
        if let Some(Expr::Lit(ExprLit { lit, .. })) = worth.expression("currency")
            && !matches!(lit, Lit::Str(text) if !text.value().trim().is_empty())
        {
            errors.at(lit, messages::BAD_CURRENCY);
        }
        for name in settings.names("redact").into_iter().flatten().map(ToString::to_string) {
            if let Some(value) = values.iter().find(|value| mentions(value.to_token_stream(), &name)) {
                errors.at(value, messages::worth_is_redacted(&name));
            }
        }
    }
    if let Some(above) = settings.inside("approval").and_then(|approval| approval.get("above"))
        && settings.get("worth").is_none()
        && !settings.mentioned("worth")
    {
        errors.at(above, messages::ABOVE_WITHOUT_WORTH);
    }
    if let Some(link) = settings.text("link")
        && let Some(fault) = fault_of_link(&link.value())
    {
        errors.at(link, fault);
    }
}

fn fault_of_link(link: &str) -> Option<&'static str> {
    let rest = link.strip_prefix("https://").or_else(|| link.strip_prefix("http://")).unwrap_or_default();
    let (host, path) = rest.split_once(['/', '?', '#']).unwrap_or((rest, ""));
    if host.is_empty() || link.contains(|letter: char| letter.is_whitespace() || letter.is_control()) {
        Some(messages::BAD_LINK)
    } else if host.contains(['{', '}']) {
        // What the other side says must not choose the host.
        Some(messages::LINK_WITH_AN_OPEN_HOST)
    } else {
        let known = ["{key}", "{short_key}", "{uuid_key}", "{reference}"];
        known
            .iter()
            .fold(path.to_owned(), |path, name| path.replace(name, ""))
            .contains(['{', '}'])
            .then_some(messages::LINK_PLACEHOLDER)
    }
}

pub(super) fn check_since(saga: &SagaModel, errors: &mut Errors) {
    let (Some(&version), krate, name) = (saga.settings.number("version"), &saga.krate, &saga.item.signature.ident)
    else {
        return;
    };
    let Some(earlier) = saga.settings.path("continues") else {
        if !saga.settings.mentioned("continues") {
            saga.graph.since.iter().for_each(|(_, at)| errors.warn(*at, messages::SINCE_ALWAYS_TRUE));
        }
        return;
    };
    if !saga.graph.removing.is_empty() || !saga.parts().is_empty() {
        let saga = quote!(<#name as #krate::SagaType>);
        let is_moved = quote!(#saga::SINCE.removes_in(#version) && #saga::DEFINITION.appends_to(__EARLIER.0));
        errors.warn_of_flow(earlier.span(), &is_moved, &messages::moved_to_the_end(version));
    }
    let is_stale = |calls: TokenStream| quote!(#calls.has_a_stale_one(&<#name as #krate::SagaType>::SINCE, &__EARLIER.3, __EARLIER.0.version));
    for &(since, at) in &saga.graph.since {
        if !(2..=version).contains(&since) {
            errors.push(syn::Error::new(at, messages::SINCE_OUT_OF_RANGE));
        } else if since < version {
            let own = quote!((#krate::__private::notes::SinceCalls { own: &[#since], removing: &[], parts: &[] }));
            errors.warn_of_flow(at, &is_stale(own), &messages::stale_since(version));
        }
    }
    for part in saga.parts().iter().filter(|_| version > 2) {
        errors.warn_of_flow(
            part.span(),
            &is_stale(quote!(<#part as #krate::__private::Part>::SINCE)),
            &messages::stale_since(version),
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_has_a_fixed_host_and_known_placeholders() {
        for (link, fault) in [
            ("https://bank.example", None),
            ("https://bank.example?key={key}", None),
            ("https://bank.example/{short_key}/{uuid_key}", None),
            ("http://bank.example:8080/{reference}#{key}", None),
            ("", Some(messages::BAD_LINK)),
            ("javascript:alert(1)", Some(messages::BAD_LINK)),
            ("https:///{key}", Some(messages::BAD_LINK)),
            ("https://bank.example/a\nb", Some(messages::BAD_LINK)),
            ("https://bank.example{key}", Some(messages::LINK_WITH_AN_OPEN_HOST)),
            ("https://{reference}@bank.example/", Some(messages::LINK_WITH_AN_OPEN_HOST)),
            ("https://bank.example/{key", Some(messages::LINK_PLACEHOLDER)),
        ] {
            assert_eq!(fault_of_link(link), fault, "{link}");
        }
    }
}
