//! The rules of what a step or a saga declares for people: amounts, links, and `since`.

use crate::errors::Errors;
use crate::messages;
use crate::model::{SagaModel, StepModel, mentions};
use quote::ToTokens;
use syn::visit::{self, Visit};
use syn::{Expr, ExprCall, ExprLit, Lit};

pub(super) fn check_step(step: &StepModel, errors: &mut Errors) {
    let settings = &step.settings;
    if let (Some(at), Some(worth)) = (settings.get("worth"), settings.inside("worth")) {
        let values: Vec<&Expr> = ["amount", "currency"].into_iter().filter_map(|name| worth.expression(name)).collect();
        if settings.get("read_only").is_some() {
            errors.at(at, messages::READ_ONLY_WORTH);
        } else if values.len() < 2 && !worth.has_unread() {
            errors.at(at, messages::WORTH_INCOMPLETE);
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
        path.replace("{key}", "").replace("{reference}", "").contains(['{', '}']).then_some(messages::LINK_PLACEHOLDER)
    }
}

pub(super) fn check_since(saga: &SagaModel, errors: &mut Errors) {
    let is_awaited = saga.graph.paths.iter().any(|path| path.segments.last().is_some_and(|last| last.ident == "since"));
    if let (true, Some(body), Some(version)) = (is_awaited, &saga.body, saga.settings.number("version")) {
        let continues = saga.settings.get("continues").is_some() || saga.settings.mentioned("continues");
        Since { version: *version, continues, errors }.visit_block(body);
    }
}

struct Since<'a> {
    version: u32,
    continues: bool,
    errors: &'a mut Errors,
}

impl Visit<'_> for Since<'_> {
    fn visit_expr_call(&mut self, call: &ExprCall) {
        // A step of the user's may have this name too, so only what looks like ours is judged.
        if matches!(&*call.func, Expr::Path(path) if path.path.segments.last().is_some_and(|last| last.ident == "since"))
            && let [_, Expr::Lit(ExprLit { lit: Lit::Int(number), .. })] = call.args.iter().collect::<Vec<&Expr>>()[..]
        {
            if !self.continues {
                self.errors.warn(number.span(), messages::SINCE_ALWAYS_TRUE);
            } else if !number.base10_parse().is_ok_and(|since: u32| (2..=self.version).contains(&since)) {
                self.errors.at(number, messages::SINCE_OUT_OF_RANGE);
            }
        }
        visit::visit_expr_call(self, call);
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
