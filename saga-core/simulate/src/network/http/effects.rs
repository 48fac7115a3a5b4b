//! Infers from a mock's responses which effects exist, and records them in the world.
//!
//! A step's effect exists once the mock has given a response that the step reads as a success. A second such response
//! is the same effect if it describes the same thing. An undo removes the effect once the mock has accepted its
//! request. The *world* is the simulator's ledger of effects.

use super::exchange::{Exchange, excerpt, json, message, spellings};
use super::identity::{Evidence, is_another};
use super::items::are_separate;
use super::mocks::Traffic;
use crate::events::reports;
use crate::network::link::Link;
use http::Method;
use saga_model::contract::{Class, Idempotency};
use saga_model::decide::Outcome;
use saga_model::exchange::CheckResult;
use saga_model::journal::{Phase, Run};
use saga_model::payload::Payload;
use serde_json::Value;

pub(super) const UNSENT_KEY: &str = "a key that the step has not sent (use the same key format: long, short or UUID)";

/// Records a request of a step that has reached the mock. `reading` is the step's outcome for the mock's response, if
/// it is known. Returns a description of the mistake if the effect is duplicated.
pub(super) fn record_step(
    link: &Link,
    traffic: &Traffic,
    exchange: &Exchange,
    reading: Option<&Outcome>,
) -> Option<String> {
    let world = &link.context.world;
    let name = link.effect_name();
    let key = &link.cx.key;
    let output = match reading {
        Some(Outcome::Done(output)) => output,
        Some(Outcome::Failed(report, _) | Outcome::Deferred(report, ..)) if report.class != Class::Unknown => {
            return None;
        }
        _ => {
            traffic.with_history(key, |history| history.has_unclear_response = true);
            return None;
        }
    };
    let must_not_repeat = link.contract.idempotency == Idempotency::NotIdempotent;
    let is_replayed = link.contract.idempotency == Idempotency::ByKey;
    let evidence = |first: Option<&Payload>| Evidence { outputs_differ: first != Some(output), is_replayed };
    // Decide whether this response shows an additional effect. `None` means that no earlier request took effect.
    let is_new = match first_applied(link, traffic, exchange, Some(output)) {
        // The step reads a rejection such as "409 already exists" as a success, so the effect must exist. Add it unless
        // the world has it already.
        None if !exchange.was_accepted() => !world.has_effect(&name),
        // The service has seen the key before the undo, so this response is a replay.
        None if is_replayed && world.was_reverted(&name) && traffic.with_history(key, |known| known.is_uncertain()) => {
            false
        }
        None => must_not_repeat || !world.has_effect(&name),
        Some(_) if !exchange.was_accepted() => false,
        Some((first, _)) if are_separate(link, &first, exchange) => false,
        Some(_) if must_not_repeat => true,
        // A `PUT` that arrives after its undo creates the resource again.
        Some(_) if exchange.request().method() == Method::PUT && !is_replayed => !world.has_effect(&name),
        Some((first, first_output)) if is_another(&first, exchange, evidence(first_output.as_ref())) => {
            let fix = "Check that the service reads the key where the step sends it, and that the mock replays its \
                       first response. If the service cannot deduplicate, declare the step `not_idempotent`";
            return Some(duplicated(link, &first, exchange, fix));
        }
        Some(_) => false,
    };
    if is_new {
        world.add_inferred(&name);
    }
    if link.context.has_events {
        reports::note_request(&link.context, (link.cx.run, link.cx.call), &name, reading);
    }
    None
}

/// Believes a step or a check that finds the effect, if the mock's earlier response left open whether it exists.
pub(super) fn resolve_uncertainty(link: &Link, traffic: &Traffic, outcome: &Outcome) {
    let world = &link.context.world;
    let name = link.effect_name();
    let is_found = matches!(outcome, Outcome::Done(_) | Outcome::Found(CheckResult::Applied(_)));
    let is_uncertain = traffic.with_history(&link.cx.effect_key, |history| history.is_uncertain());
    // A late request gets the stored response, even if the effect has been undone since.
    let is_replay =
        link.phase == Phase::Forward && link.contract.idempotency == Idempotency::ByKey && world.was_reverted(&name);
    if is_found && is_uncertain && !is_replay && !world.has_effect(&name) {
        world.add_inferred(&name);
    }
}

/// Records the requests of one attempt of an undo. Returns a description of its mistake, if it has one.
pub(super) async fn record_undo(
    link: &Link,
    traffic: &Traffic,
    sent: &[Exchange],
    outcome: &Outcome,
) -> Option<String> {
    let world = &link.context.world;
    let name = link.effect_name();
    // The undo has read its responses, and knows better than their status: some services decline with `200 OK`.
    if let Outcome::Failed(report, _) | Outcome::Deferred(report, ..) = outcome
        && report.class != Class::Unknown
        && !link.is_disturbed()
    {
        return None;
    }
    let accepted: Vec<_> =
        sent.iter().filter(|exchange| exchange.outgoing.has_effect && exchange.was_accepted()).collect();
    let claims_success = matches!(outcome, Outcome::Undone) && !link.is_disturbed();
    let request = match accepted.first() {
        Some(request) => *request,
        None if claims_success => sent.last()?,
        None => return None,
    };
    for exchange in &accepted {
        let first = first_applied(link, traffic, exchange, None).map(|(first, _)| first);
        let is_repeat = |first: &Exchange| {
            first.has_same_target(exchange) && first.has_same_body(exchange) && !are_separate(link, first, exchange)
        };
        if let Some(first) = first.filter(|first| is_repeat(first) && is_another(first, exchange, Evidence::default()))
        {
            let fix = "An undo is retried after a lost reply, so let the service deduplicate by `cx.undo_key()`";
            return Some(duplicated(link, &first, exchange, fix));
        }
    }
    if world.has_effect(&name)
        && let Some(mistake) = wrong_key(link, traffic, sent).await
    {
        let subject = link.subject();
        let request = request.describe();
        return Some(format!("{subject} sends {request} with {mistake}, so the effect is left behind"));
    }
    if !accepted.is_empty() {
        world.revert_any_form(&name);
    }
    None
}

/// Returns the first request that took effect. If there is none yet, records this one and returns `None`.
fn first_applied(
    link: &Link,
    traffic: &Traffic,
    exchange: &Exchange,
    output: Option<&Payload>,
) -> Option<(Exchange, Option<Payload>)> {
    traffic.with_history(&link.cx.key, |history| {
        let first = history.applied.clone();
        history.applied.get_or_insert_with(|| (exchange.clone(), output.cloned()));
        first
    })
}

fn duplicated(link: &Link, first: &Exchange, second: &Exchange, fix: &str) -> String {
    format!(
        "{} took effect twice: the mock answered {} with `{}`, and its repetition with `{}`. {fix}",
        link.subject(),
        second.describe(),
        excerpt(first.response_body()),
        excerpt(second.response_body())
    )
}

/// Detects an undo that identifies the effect only by a key that the step has never sent. A service must accept the
/// undo of an unknown effect, so its response does not show the mistake.
async fn wrong_key(link: &Link, traffic: &Traffic, sent: &[Exchange]) -> Option<&'static str> {
    // A lookup may have found the effect's ID.
    let lookups = sent.iter().filter(|exchange| !exchange.outgoing.has_effect && exchange.was_accepted());
    let found: Vec<Value> = lookups.map(|lookup| message(lookup.response_body())).collect::<Option<_>>()?;
    let world = &link.context.world;
    let cx = &link.cx;
    let mut content = sent.iter().map(Exchange::content).collect::<Vec<_>>().join(" ");
    let mut mistake = None;
    // The undo's long key starts with the effect's, so remove it first.
    for key in spellings(world, &cx.key, cx.target()) {
        if content.contains(&key) {
            content = content.replace(&key, " ");
            mistake = Some("its own key (use `cx.effect_key()` to identify the effect)");
        }
    }
    let step_requests = traffic.with_history(&cx.effect_key, |history| history.sent.clone());
    for key in spellings(world, &cx.effect_key, cx.effect_target()) {
        if content.contains(&key) {
            if step_requests.iter().any(|request| request.mentions(&key)) {
                return None;
            }
            content = content.replace(&key, " ");
            mistake = Some(UNSENT_KEY);
        }
    }
    let mistake = mistake?;
    // The undo may still find the effect if it also sends the run's ID, or a value from the journal or from a lookup.
    let payloads = |run: &Run| -> Vec<Value> {
        let payloads = run.steps().flat_map(|(_, step)| [Some(&step.inputs), step.output()]).flatten();
        payloads.filter_map(|payload| json(payload.bytes())).collect()
    };
    let known = link.context.with_run(cx.run, payloads).await.ok()?;
    let has_other_id =
        content.contains(&cx.run.to_string()) || known.iter().chain(&found).any(|value| occurs_in(value, &content));
    if has_other_id { None } else { Some(mistake) }
}

/// Whether an undo is about to delete something that neither a key nor the step's output identifies, and a check can
/// tell whether that is the effect.
pub(super) fn is_unconfirmed_delete(link: &Link, traffic: &Traffic, request: &Exchange) -> bool {
    let world = &link.context.world;
    let cx = &link.cx;
    let is_checkable = link.contract.verification.is_some() && !world.is_used_by(link.contract.function());
    if link.phase != Phase::Undo || request.request().method() != Method::DELETE || !is_checkable {
        return false;
    }
    let content = request.content();
    let output = traffic.with_history(&cx.effect_key, |history| history.applied.as_ref()?.1.clone());
    let names_output =
        output.and_then(|output| json(output.bytes())).is_some_and(|output| occurs_in(&output, &content));
    let keys = [(&cx.effect_key, cx.effect_target()), (&cx.key, cx.target())];
    let mut keys = keys.into_iter().flat_map(|(key, target)| spellings(world, key, target));
    !names_output && !keys.any(|key| content.contains(&key))
}

/// Whether any string or number in `value` occurs in `text` as a whole word.
fn occurs_in(value: &Value, text: &str) -> bool {
    let word = match value {
        Value::String(word) => word.to_lowercase(),
        Value::Number(number) => number.to_string(),
        Value::Array(values) => return values.iter().any(|value| occurs_in(value, text)),
        Value::Object(fields) => return fields.values().any(|value| occurs_in(value, text)),
        Value::Null | Value::Bool(_) => return false,
    };
    let is_whole = |(start, _): (usize, &str)| {
        !text[..start].ends_with(char::is_alphanumeric)
            && !text[start + word.len()..].starts_with(char::is_alphanumeric)
    };
    !word.is_empty() && text.match_indices(&word).any(is_whole)
}
