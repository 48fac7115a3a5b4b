//! Checks of a step: its signature, exactly one reversibility and one idempotency, and consistent properties.

use super::amounts;
use super::lints::key_usage::{self, Key};
use super::lints::{companions, shortened_keys, transactions, varying};
use crate::constant::{Condition, Number};
use crate::errors::Errors;
use crate::messages;
use crate::model::{Evidence, Passed, StepModel, arguments, names};
use crate::parse::Settings;
use crate::syntax::mentions;
use proc_macro2::{Span, TokenStream, TokenTree};
use quote::quote;
use syn::Ident;
use syn::spanned::Spanned;

pub(crate) fn check(step: &StepModel, errors: &mut Errors) {
    signature(step, errors);
    super::names(&step.item.signature.ident, &step.settings, &step.inputs, errors);
    if let Some((output, _)) = &step.result {
        super::map_keys(output, errors);
    }
    let name = &step.item.signature.ident;
    let settings = &step.settings;
    timing(settings, errors);
    let mut required_steps = settings.requirements("requires").into_iter().flatten().flatten();
    if let Some(itself) = required_steps.find(|path| path.is_ident(name)) {
        errors.at(itself, messages::requires_itself(name));
    }
    if let Some(itself) = settings.path("wraps").filter(|path| path.is_ident(name)) {
        errors.at(itself, messages::WRAPS_ITSELF);
    }
    // The code and the guarantees of a wrapper were checked where the wrapped step is declared.
    if settings.has("wraps") || settings.mentioned("wraps") {
        return amounts::check(step, errors);
    }
    reversibility(step, errors);
    companions::check(step, errors);
    idempotency(step, errors);
    if let Some((at, warning)) = shortened_keys::in_step(step) {
        errors.warn(at, warning);
    }
    amounts::check(step, errors);
    super::intent::check_step(step, errors);
    transaction(step, errors);
    for name in settings.names("redact").into_iter().flatten() {
        if name != "output" && !step.inputs.iter().any(|input| input.name == *name) {
            errors.at(name, messages::redacts_nothing(name));
        }
    }
}

/// Warns if a transactional step ignores its transaction, has an effect outside it, or ends it.
fn transaction(step: &StepModel, errors: &mut Errors) {
    if step.transaction.is_none() {
        return;
    }
    let Some(syn::FnArg::Typed(transaction)) = step.item.signature.inputs.iter().nth(1) else { return };
    let names = names(&transaction.pat);
    let is_used = names.iter().any(|name| mentions(step.item.body.clone(), name));
    if !is_used {
        errors.warn(transaction.pat.span(), messages::TRANSACTION_UNUSED);
    } else if let Some(name) = names.first()
        && let Ok(body) = syn::parse2::<syn::Block>(step.item.body.clone())
        && let Some(at) = transactions::effect_outside_transaction(&body, name)
    {
        errors.warn(at, messages::NOT_ROLLED_BACK);
    }
    if let Some(at) = end_of_a_transaction(step.item.body.clone()) {
        errors.warn(at, messages::TRANSACTION_ENDED);
    }
}

/// Finds an SQL literal that ends the transaction, as in `tx.execute_batch("COMMIT")`.
fn end_of_a_transaction(body: TokenStream) -> Option<Span> {
    body.into_iter().find_map(|tree| match tree {
        TokenTree::Group(group) => end_of_a_transaction(group.stream()),
        TokenTree::Literal(literal) => {
            let sql = literal.to_string().trim_start_matches(['r', '#', '"', ' ']).to_uppercase();
            let keyword = sql.split(|character: char| !character.is_alphanumeric() && character != '_').next();
            // `ROLLBACK TO` returns to a savepoint, and leaves the transaction open.
            let is_full_rollback = keyword == Some("ROLLBACK") && !sql.starts_with("ROLLBACK TO");
            if keyword == Some("COMMIT") || is_full_rollback { Some(literal.span()) } else { None }
        }
        _ => None,
    })
}

/// The `max_interval` of `saga_core::contract::Retry::DEFAULT`.
const DEFAULT_CAP_MICROS: u64 = 30_000_000;
/// A copy of `saga_core::contract::DEFAULT_TIMEOUT`. A test in `saga-tests` compares them.
const DEFAULT_TIMEOUT_MICROS: u64 = 30_000_000;

fn signature(step: &StepModel, errors: &mut Errors) {
    let signature = &step.item.signature;
    if signature.asyncness.is_none() {
        errors.at(signature.fn_token, messages::STEP_NOT_ASYNC);
    }
    if signature.generics.lifetimes().count() > 0 {
        errors.at(&signature.generics.params, messages::STEP_LIFETIMES);
    } else if !signature.generics.params.is_empty() {
        errors.at(&signature.generics.params, messages::STEP_GENERIC);
    }
    if let Some(clause) = &signature.generics.where_clause {
        errors.at(clause, messages::STEP_GENERIC);
    }
}

/// Checks that the step declares one class of reversibility, and that its inputs and other properties fit that class.
fn reversibility(step: &StepModel, errors: &mut Errors) {
    let settings = &step.settings;
    const CLASSES: [&str; 4] = ["compensable", "irreversible", "no_undo", "read_only"];
    let declared: Vec<_> = CLASSES.into_iter().filter_map(|name| settings.get(name)).collect();
    // A class that was written but could not be parsed has its own error, so do not also report it as missing.
    let unread = CLASSES.into_iter().chain(["verifiable", "undo", "check"]).any(|name| settings.mentioned(name));
    match declared.as_slice() {
        [] if !settings.has("verifiable") && !unread => {
            errors.at(&step.item.signature.ident, messages::no_reversibility(&step.item.signature.ident));
        }
        [first, others @ ..] => others.iter().for_each(|other| errors.at(other, messages::contradiction(first, other))),
        [] => {}
    }
    consumed_evidence(step, &declared, errors);
    if settings.has("read_only") {
        reject(settings, "verifiable", messages::READ_ONLY_VERIFIABLE, errors);
        reject(settings, "approval", messages::READ_ONLY_APPROVAL, errors);
        reject(settings, "unknown", messages::READ_ONLY_UNKNOWN, errors);
    }
    for (outer, inner, message) in
        [("compensable", "undo", messages::NO_UNDO), ("verifiable", "check", messages::NO_CHECK)]
    {
        // A malformed or misplaced property has already been reported.
        let given = settings.inside(outer).is_some_and(|inside| inside.has(inner) || inside.has_unread())
            || settings.mentioned(inner);
        if !given {
            reject(settings, outer, message, errors);
        }
    }
    if let Some(needs) = settings.get_inside("compensable", "needs")
        && !["verifiable", "unknown", "transactional"].iter().any(|name| settings.has(name))
    {
        errors.at(needs, messages::NEEDS_OUTPUT);
    }
}

/// Checks a step that takes a `Done<..>` by value, after which the earlier step can no longer be undone by itself.
/// `classes` are the classes of reversibility that the step declares.
fn consumed_evidence(step: &StepModel, classes: &[&Ident], errors: &mut Errors) {
    let settings = &step.settings;
    let consumed = step.inputs.iter().find(|input| matches!(input.passed, Passed::Evidence(Evidence::Consumed)));
    let Some(input) = consumed else { return };
    // A `no_undo` step may consume evidence only if it is also `verifiable`.
    let unverified_no_undo = if settings.has("verifiable") { None } else { settings.get("no_undo") };
    if let Some(class) = settings.get("read_only").or(unverified_no_undo) {
        errors.at(&input.ty, messages::consumes_evidence(class, &input.ty));
    }
    let is_only_verifiable = classes.is_empty() && settings.has("verifiable");
    if is_only_verifiable && let Some([earlier_step]) = arguments(&input.ty, "Done").as_deref() {
        let krate = &step.krate;
        let can_be_undone = quote!(<#earlier_step as #krate::Step>::CONTRACT.is_compensable());
        errors.warn_if(input.ty.span(), &can_be_undone, messages::consumes_without_undo(&input.ty));
    }
}

/// Reports an error at the property, if it was given.
fn reject(settings: &Settings, name: &str, message: &str, errors: &mut Errors) {
    if let Some(at) = settings.get(name) {
        errors.at(at, message);
    }
}

fn idempotency(step: &StepModel, errors: &mut Errors) {
    let settings = &step.settings;
    if let Some(at) = settings.get("transactional") {
        for other in ["idempotent", "not_idempotent"].into_iter().filter_map(|name| settings.get(name)) {
            errors.at(other, messages::contradiction(at, other));
        }
        reject(settings, "verifiable", messages::TRANSACTIONAL_VERIFIABLE, errors);
        reject(settings, "unknown", messages::TRANSACTIONAL_UNKNOWN, errors);
        reject(settings, "read_only", messages::TRANSACTIONAL_READ_ONLY, errors);
        reject(settings, "heartbeat", messages::TRANSACTIONAL_LONG, errors);
        reject(settings, "checkpoint", messages::TRANSACTIONAL_LONG, errors);
        return;
    }
    // As in `reversibility`, a property that could not be parsed does not count as missing.
    let unread = ["idempotent", "not_idempotent", "transactional"].map(|name| settings.mentioned(name));
    match (settings.get("idempotent"), settings.get("not_idempotent")) {
        (None, None) if !unread.contains(&true) => {
            errors.at(&step.item.signature.ident, messages::no_idempotency(&step.item.signature.ident));
        }
        (Some(first), Some(other)) => errors.at(other, messages::contradiction(first, other)),
        (None, Some(at)) => {
            // A read can safely be sent again.
            let is_verified = settings.has("verifiable") || settings.has("read_only");
            let resolves_unknown_outcome = is_verified || settings.has("unknown");
            if !resolves_unknown_outcome {
                // The outcome of a `no_undo` step does not have to be known.
                if !settings.has("no_undo") {
                    errors.at(at, messages::NOT_IDEMPOTENT_UNVERIFIED);
                } else if let Some(retriable) = settings.get("retriable") {
                    errors.at(retriable, messages::NO_UNDO_RETRIABLE);
                }
            }
        }
        _ => {}
    }
    let is_idempotent_without_key = settings.has("idempotent") && !step.sends_its_key();
    if is_idempotent_without_key
        && !settings.has("read_only")
        && let Some(at) = step.context.as_ref().and_then(|context| varying::varying_name(&step.item.body, context))
    {
        errors.warn(at, messages::VALUE_VARIES);
    }
    idempotency_key(step, errors);
}

/// Checks that a step that declares `idempotent(key)` sends its key, and that only such a step declares `ttl`.
fn idempotency_key(step: &StepModel, errors: &mut Errors) {
    let settings = &step.settings;
    let Some(key) = settings.get_inside("idempotent", "key") else {
        if let Some(at) = settings.get_inside("idempotent", "ttl") {
            errors.at(at, messages::TTL_WITHOUT_KEY);
        }
        return;
    };
    if !step.callable {
        // The key's use cannot be analysed while the signature is invalid.
        return;
    }
    match step.context.as_ref().map_or(Key::NotSent, |context| key_usage::analyse(&step.item.body, context)) {
        Key::Sent => {}
        Key::NotSent => errors.at(key, messages::key_unused(step.context.as_ref())),
        Key::Discarded(at) => errors.warn(at, messages::KEY_DISCARDED),
        Key::VariesByAttempt(at) => errors.warn(at, messages::KEY_VARIES),
        Key::MissingOnAPath { with, without } => {
            errors.warn(without, messages::KEY_ON_ONE_PATH.with_place("another path sends the key", with))
        }
    }
}

/// Checks that the timeouts, the heartbeat and the retry delays of a step fit each other.
fn timing(settings: &Settings, errors: &mut Errors) {
    let groups = ["compensable", "verifiable"].into_iter().filter_map(|group| settings.inside(group));
    retry_policy(settings, errors);
    groups.for_each(|group| retry_policy(group, errors));
    let total = settings.get("total_timeout").zip(settings.number("total_timeout"));
    // A wrapper may inherit either timeout, so the library compares them.
    if let Some((at, total)) = &total
        && !settings.has("wraps")
    {
        let (timeout, message) = match settings.number("timeout") {
            Some(timeout) => (timeout, messages::WITHIN_SHORTER_THAN_TIMEOUT),
            None => (Number::Now(DEFAULT_TIMEOUT_MICROS), messages::WITHIN_SHORTER_THAN_DEFAULT_TIMEOUT),
        };
        errors.at_if(at.span(), &total.is_below(&timeout), message);
    }
    if let Some((at, heartbeat)) = settings.get("heartbeat").zip(settings.number("heartbeat")) {
        let timeout = settings.number("timeout").unwrap_or(Number::Now(DEFAULT_TIMEOUT_MICROS));
        errors.at_if(at.span(), &heartbeat.is_below(&timeout).negated(), messages::HEARTBEAT_NOT_BELOW_TIMEOUT);
    }
    let Some(retry) = settings.inside("retry") else { return };
    let Some((at, first)) = retry.get("initial_interval").zip(retry.number("initial_interval")) else { return };
    let retries = is_single_attempt(retry).negated();
    if !retry.has("max_interval") {
        let is_capped = Number::Now(DEFAULT_CAP_MICROS).is_below(&first);
        errors.warn_when(at.span(), &is_capped.and(&retries), messages::BASE_ABOVE_DEFAULT_CAP);
    }
    if let Some((at, total)) = total {
        let is_too_late = first.is_below(&total).negated();
        errors.warn_when(at.span(), &is_too_late.and(&retries), messages::NO_TIME_FOR_A_SECOND_ATTEMPT);
    }
}

fn is_single_attempt(retry: &Settings) -> Condition {
    retry.number("max_attempts").map_or(Condition::Now(false), |attempts| attempts.is_below(&Number::Now(2)))
}

/// Checks the `retry(..)` in `settings`, which are those of a step, of its undo or of its check.
fn retry_policy(settings: &Settings, errors: &mut Errors) {
    let Some(retry) = settings.inside("retry") else { return };
    if let (Some(at), Some(first), Some(longest)) =
        (retry.get("max_interval"), retry.number("initial_interval"), retry.number("max_interval"))
    {
        errors.at_if(at.span(), &longest.is_below(&first), messages::CAP_BELOW_BASE);
    }
    if let Some(at) =
        ["initial_interval", "factor", "max_interval", "jitter"].into_iter().find_map(|name| retry.get(name))
    {
        errors.warn_when(at.span(), &is_single_attempt(retry), messages::DELAY_OF_ONE_ATTEMPT);
    }
}

#[cfg(test)]
mod tests {
    use super::end_of_a_transaction;
    use quote::quote;

    #[test]
    fn only_a_whole_keyword_ends_a_transaction() {
        for body in [quote!(run("COMMIT")), quote!(run(r#" commit;"#)), quote!(run("Rollback work"))] {
            assert!(end_of_a_transaction(body.clone()).is_some(), "{body}");
        }
        for body in [quote!(set("committed")), quote!(get("commit_id")), quote!(run("ROLLBACK TO point"))] {
            assert!(end_of_a_transaction(body.clone()).is_none(), "{body}");
        }
    }
}
