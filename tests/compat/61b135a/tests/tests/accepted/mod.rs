//! What the macros accept: every case compiles, and where it says so, its definition is what was written.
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
    reason = "most cases are there to compile, and show what people write"
)]

pub mod approval;
pub mod best_effort;
pub mod branches;
pub mod children;
pub mod early_return;
pub mod endless;
pub mod every_input_form;
pub mod evidence;
pub mod if_let_on_a_step;
pub mod labelled_blocks;
pub mod let_else;
pub mod loops;
pub mod macros;
pub mod match_on_a_step;
pub mod may_stay;
pub mod methods_on_a_call;
pub mod named_by_a_macro;
pub mod names_like_macros;
pub mod names_of_generated_code;
pub mod own_now;
pub mod parts;
pub mod people_and_money;
pub mod private_steps;
pub mod renamed_crate;
pub mod renamed_imports;
pub mod requests;
pub mod required_steps;
pub mod result_in_a_variable;
pub mod results_kept_for_later;
pub mod results_of_branches;
pub mod saga_in_a_function;
pub mod seen_to;
pub mod several_environments;
pub mod side_by_side;
pub mod steps_of_another_crate;
pub mod turns;
pub mod twelve_inputs;
pub mod undone_on_the_way;
pub mod undos_that_take_less;
pub mod undos_with_names;
pub mod versions;
pub mod waits_and_values;
