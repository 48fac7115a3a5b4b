//! The second pass: builds the model of a step or saga, including the control-flow graph of a body.
//!
//! It reports only code that cannot be modelled. The other rules are in `check`.

mod bindings;
mod branches;
mod calls;
mod conditional;
mod desugar;
mod failures;
mod graph;
mod hashes;
mod hoist;
mod inline_errors;
mod inputs;
mod jumps;
mod krate;
mod mutations;
mod parameters;
mod patterns;
mod saga;
mod step;
mod walk;

pub(crate) use bindings::{all_names, names};
pub(crate) use branches::{Branches, branch_blocks, is_first};
pub(crate) use calls::{answers_with_a_result, called, child_called, is_request, starts_a_run, step_called};
pub(crate) use failures::{names_a_failure, names_a_verdict};
pub(crate) use graph::{
    Extent, Fork, GivingUp, Graph, GraphNode, Kind, NextInput, On, Report, Returned, Site, Source, alias,
};
pub(crate) use hashes::{CallInputs, Inputs};
pub(crate) use krate::krate_span;
pub(crate) use parameters::{Borrowed, Evidence, Parameter, Passed, arguments, evidence_in};
pub(crate) use patterns::{cover, fit};
pub(crate) use saga::{PartFacts, SagaModel};
pub(crate) use step::StepModel;
