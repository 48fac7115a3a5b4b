//! The code and the features of a saga that the simulation skipped, so that a passing test does not overstate its coverage.

use super::events::competitors;
use super::names::{definitions_of, function_name};
use super::report::Summary;
use super::sagas::SagaSet;
use super::setup::Setup;
use saga_engine::Declarations;
use saga_model::definition::{ANSWERS, Definition, NodeKind};
use saga_model::journal::Phase;
use std::collections::{BTreeMap, BTreeSet};

/// Lists the skipped features that apply to the saga. `occurred` counts the events that occurred, by name.
/// `unchecked` names the steps that were undone, but whose checks no second run has called.
pub(crate) fn skipped(
    sagas: &SagaSet,
    setup: &Setup,
    occurred: &BTreeMap<&str, usize>,
    unchecked: &BTreeSet<String>,
) -> Vec<&'static str> {
    let any_saga = |has: &dyn Fn(&Declarations) -> bool| sagas.declarations.iter().any(has);

    // What the sagas use.
    let has_steps = any_saga(&|saga| !saga.definition.steps().is_empty());
    let has_effects = any_saga(&|saga| saga.definition.steps().iter().any(|step| !step.is_read_only()));
    let has_requests = any_saga(&|saga| saga.definition.nodes.iter().any(|node| node.kind == NodeKind::Value(ANSWERS)));
    let has_answers = any_saga(&|saga| !saga.asked.is_empty());
    let has_versions = !sagas.old_declarations.is_empty() || any_saga(&|saga| !saga.continues.is_empty());
    let has_more_runs = any_saga(&|saga| saga.definition.is_endless() || saga.definition.children().next().is_some());
    let has_limits = any_saga(&|saga| !saga.limits.is_empty());
    let has_exclusive_key = any_saga(&|saga| saga.exclusive.is_some());
    let has_breakers = any_saga(&|saga| !saga.breakers.is_empty());

    // What the test has configured.
    let is_sent = |name: &&str| setup.messages.iter().any(|message| message.name == *name);
    let lacks_a_signal = any_saga(&|saga| !Definition::signals(saga.definition).iter().all(is_sent));
    let events_are_off = setup.events.is_none();
    let searches_events = setup.events.is_some_and(|events| events > 0);
    let is_scheduled = !setup.starter.is_program();
    let restricts_adoption = !setup.mocks.is_empty() || setup.has_record_ids;

    // What has happened. `event` is a prefix: "report" also matches `report-applied`.
    let has_occurred = |event: &str| occurred.keys().any(|name| name.starts_with(event));
    // With `.events(0)`, only random schedules have events, so check whether this event actually occurred.
    let is_covered = |event: &str| searches_events || has_occurred(event);
    let lacks_adoption = !has_occurred("adopt") || restricts_adoption;
    let has_answered = has_answers && has_occurred("answer");

    let features = [
        ("provider reports", has_effects && !is_covered("report")),
        ("disputes", has_effects && !is_covered("dispute")),
        ("pauses", !is_covered("pause")),
        ("pauses of the saga", is_scheduled && is_covered("pause")),
        ("rewinds", has_steps && !is_covered("rewind")),
        ("review decisions", has_effects && events_are_off),
        ("answers by people", has_answers && !has_occurred("answer")),
        ("late answers", is_scheduled && has_answered),
        ("requests", has_requests && events_are_off),
        ("competition for limits", has_limits && !has_occurred("compete")),
        ("waiting at a wide limit", competitors::has_spare_capacity(sagas) && has_occurred("compete")),
        ("competition for `exclusive` keys", has_exclusive_key && !has_occurred("compete")),
        ("competition for `once` keys", sagas.has_once() && !has_occurred("compete")),
        ("circuit breakers", has_breakers && !has_occurred("outage")),
        ("deploys", has_versions && !has_occurred("deploy")),
        ("adoption", has_steps && lacks_adoption),
        ("archiving", has_more_runs && !is_covered("archive")),
        ("signals that the test does not send", lacks_a_signal),
        ("faults in single requests", setup.real_env.is_some() && !setup.executed.has_proxied_request()),
        ("checks that no second run reaches", !unchecked.is_empty()),
    ];
    features.into_iter().filter(|(_, is_skipped)| *is_skipped).map(|(feature, _)| feature).collect()
}

/// Lists the steps, then the undos and then the checks whose own code has not run.
pub(crate) fn list_untested(sagas: &SagaSet, setup: &Setup, summary: &mut Summary) {
    let family = definitions_of(sagas.definition());
    let steps = family.values().copied().flat_map(Definition::steps).filter(|step| !family.contains_key(step.name));
    let steps = BTreeMap::from_iter(steps.map(|step| ((step.name, step.function()), step)));
    for phase in [Phase::Forward, Phase::Undo, Phase::Check] {
        let mut untested = BTreeSet::new();
        let mut modelled = BTreeSet::new();
        for step in steps.values() {
            let exists = match phase {
                Phase::Forward => true,
                Phase::Undo => step.is_compensable(),
                Phase::Check => step.verification.is_some(),
            };
            if exists && !setup.executed.has(step.function(), phase) {
                untested.insert(function_name(step.name, phase));
                if setup.declared_output(step, sagas.definition()).is_some() {
                    modelled.insert(function_name(step.name, phase));
                }
            }
        }
        summary.untested.extend(untested);
        summary.modelled.extend(modelled);
    }
}
