//! Correct programs that the macros must accept. Each compiles without a warning, and some also test the generated
//! definition.
#![deny(deprecated)]
#![allow(
    dead_code,
    unused_qualifications,
    clippy::bind_instead_of_map,
    clippy::borrowed_box,
    clippy::dbg_macro,
    clippy::drop_non_drop,
    clippy::print_stdout,
    clippy::ptr_arg,
    clippy::redundant_pattern_matching,
    clippy::too_many_arguments,
    clippy::unit_arg,
    reason = "most cases only need to compile, and they imitate user code"
)]

pub mod allowed_warnings;
pub mod alternatives_for_items;
pub mod approval;
pub mod best_effort;
pub mod borrowed_lists;
pub mod changed_evidence_lists;
pub mod children;
pub mod closures_from_blocks;
pub mod concurrent_branches;
pub mod conditionals;
pub mod discarded_values;
pub mod early_return;
pub mod endless;
pub mod every_input_form;
pub mod evidence;
mod evidence_across_parts;
pub mod evidence_in_structs;
pub mod explicit_undo;
pub mod failures_in_ok;
pub mod handled_effects;
pub mod if_let_on_a_step;
pub mod inference;
pub mod kept_for_each_item;
pub mod labelled_blocks;
pub mod largest;
mod let_else;
pub mod loops;
pub mod macros;
pub mod match_on_a_step;
pub mod methods_on_a_call;
pub mod named_by_a_macro;
pub mod names_like_macros;
pub mod names_of_generated_code;
pub mod names_of_types;
pub mod no_false_warnings;
pub mod no_undo;
pub mod nonempty_loops;
pub mod ordinary_code;
pub mod outer_variables;
pub mod parallel_pivots;
pub mod parts;
pub mod people_and_money;
pub mod private_steps;
pub mod provisional;
pub mod rebuilt_results;
pub mod released_shapes;
pub mod renamed_crate;
pub mod renamed_imports;
pub mod requests;
pub mod required_steps;
pub mod result_in_a_variable;
pub mod results_of_branches;
pub mod saga_in_a_function;
pub mod same_inputs;
pub mod several_environments;
pub mod short_keys;
pub mod steps_of_another_crate;
pub mod stored_results;
pub mod twelve_inputs;
pub mod undo_coercions;
pub mod undo_context;
pub mod undo_on_error;
pub mod undone_consumers;
pub mod unread_changes;
pub mod user_defined_now;
pub mod versions;
pub mod waits_and_values;
pub mod wrapped_steps;
