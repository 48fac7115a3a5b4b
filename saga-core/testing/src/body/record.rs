//! The calls, undos, states and answers that a body test collects for its assertions.

use super::inputs::{RawInput, describe, split};
use super::target::Target;
use saga_model::journal::Run;
use saga_model::payload::Payload;
use std::collections::BTreeMap;

/// One line of the test's list of calls.
#[derive(Debug)]
pub(super) struct Line {
    pub(super) text: String,
    /// The call and its inputs, if the line is a step, a child, a detached start or a next turn.
    pub(super) call: Option<(String, Vec<RawInput>)>,
}

/// Everything that a test can inspect besides the outcome.
#[derive(Debug, Default)]
pub(super) struct Record {
    pub(super) lines: Vec<Line>,
    /// The types of the steps and children that the body has called, by name.
    pub(super) called: BTreeMap<&'static str, Target>,
    pub(super) undone: Vec<String>,
    /// The sagas that would start as independent runs.
    pub(super) started: Vec<String>,
    pub(super) shown: Vec<Payload>,
    /// The answers to requests, each with the name of its request.
    pub(super) answers: Vec<(String, Payload)>,
}

impl Record {
    pub(super) fn add(&mut self, text: String) {
        self.lines.push(Line { text, call: None });
    }

    pub(super) fn add_call(&mut self, prefix: &str, name: &str, inputs: Vec<RawInput>) {
        let text = format!("{prefix}{}", describe(name, &inputs));
        self.lines.push(Line { text, call: Some((name.to_owned(), inputs)) });
    }

    pub(super) fn add_start(&mut self, prefix: &str, run: &Run, saga: &str, inputs: &Payload) -> Result<(), String> {
        self.started.push(saga.to_owned());
        self.add_call(prefix, saga, split(run.id, inputs, &[])?);
        Ok(())
    }
}
