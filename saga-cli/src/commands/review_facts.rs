//! The facts in the text of `saga review show`.

use crate::escape::quoted;
use saga_core::operator::RunDetails;
use saga_operator::{OnceKey, ReviewFacts, ReviewedStep};

/// Returns the lines for a review's facts. `payloads` says whether the user has asked for values.
pub(super) fn describe(details: &RunDetails, facts: &ReviewFacts, payloads: bool) -> String {
    let mut text = String::new();
    if let Some(input) = &facts.input {
        text.push_str(&line("input", input));
    }
    for key in &facts.once {
        text.push_str(&line("once key", &once_key(key)));
    }
    for signal in &facts.signals {
        let value = signal.value.as_deref().unwrap_or_default();
        text.push_str(&line("signal", &format!("{} at {}: {value}", signal.signal, signal.at)));
    }
    for step in &facts.steps {
        text.push_str(&describe_step(details, step));
    }
    if facts.has_more {
        text.push_str("    these are the latest steps and signals: `saga run journal` has all\n");
    }
    let has_values = facts.input.is_some() || facts.steps.iter().any(|step| !step.inputs.is_empty());
    if has_values && !payloads {
        text.push_str("    [not shown]: add `--payloads` to see inputs and results\n");
    }
    text
}

fn once_key(OnceKey { step, name, expression, value, .. }: &OnceKey) -> String {
    match value {
        Some(value) => format!("{name} = {value}, of `{step}`"),
        None => format!("{name} = `{expression}`, from the inputs of `{step}`"),
    }
}

fn describe_step(details: &RunDetails, step: &ReviewedStep) -> String {
    let mut text = line("step", &format!("{} {}: {}", step.call, step.step, step.state));
    for (name, value) in &step.inputs {
        let value = details.evidence(step.call, name).map_or_else(|| value.clone(), ToString::to_string);
        text.push_str(&line("  input", &format!("{name}: {value}")));
    }
    let amount = step.amount.as_ref().map(ToString::to_string);
    let facts = [
        ("  result", step.output.as_ref()),
        ("  key", Some(&step.key)),
        ("  amount", amount.as_ref()),
        ("  link", step.link.as_ref()),
        ("  check", step.check.as_ref()),
    ];
    for (name, value) in facts {
        text.extend(value.map(|value| line(name, value)));
    }
    text
}

fn line(name: &str, value: &str) -> String {
    format!("    {name:<12}{}\n", quoted(value))
}
