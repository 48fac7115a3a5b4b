//! The second pass: builds the model of a step or saga, including the control-flow graph of a body.
//!
//! It reports only code that cannot be modelled. The other rules are in `check`.

mod bindings;
mod branches;
mod call_values;
mod calls;
mod companion;
mod conditional;
mod desugar;
mod graph;
mod hoist;
mod ignored_outputs;
mod inline_errors;
mod jumps;
mod krate;
mod mutations;
mod outer_results;
mod parameters;
mod patterns;
mod saga;
mod states;
mod step;
mod walk;

pub(crate) use bindings::{all_names, names};
pub(crate) use branches::{Branches, branch_blocks, is_first};
pub(crate) use calls::{answers_with_a_result, called, is_request, starts_a_turn, step_called};
pub(crate) use companion::{ArgumentValue, Companion};
pub(crate) use graph::{Extent, Fork, Graph, GraphNode, Kind, NextInput, On, Returned, Site, Source, alias};
pub(crate) use krate::krate_span;
pub(crate) use parameters::{Borrowed, Evidence, Parameter, Passed, arguments, evidence_in};
pub(crate) use patterns::cover;
pub(crate) use saga::{PartFacts, SagaModel};
pub(crate) use states::{Callee, FIXED, STARTING, Variant, Variants, snake_case};
pub(crate) use step::StepModel;
