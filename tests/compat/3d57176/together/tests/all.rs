//! The tests and the cases that compile of commit 3d57176, as one program. Decides nothing: it names the files.
#![allow(dead_code, reason = "a case is there to compile")]
#![allow(unreachable_pub, reason = "each file was the root of a crate")]

/// `renamed_crate` names it from the root.
mod inner {
    pub use saga_core as sagas;
}

#[path = "../../tests/tests/adoption.rs"]
mod adoption;
#[path = "../../tests/tests/aside.rs"]
mod aside;
#[path = "../../tests/tests/bad_input.rs"]
mod bad_input;
#[path = "../../tests/tests/beside.rs"]
mod beside;
#[path = "../../saga-cli/tests/command.rs"]
mod cli_command;
#[path = "../../saga-console/tests/checks.rs"]
mod console_checks;
#[path = "../../saga-console/tests/login.rs"]
mod console_login;
#[path = "../../tests/tests/engine.rs"]
mod engine;
#[path = "../../saga-nats/tests/delivery.rs"]
mod nats_delivery;
#[path = "../../tests/tests/notifying.rs"]
mod notifying;
#[path = "../../tests/tests/operators.rs"]
mod operators;
#[path = "../../saga-postgres/tests/incident.rs"]
mod postgres_incident;
#[path = "../../saga-postgres/tests/outbox.rs"]
mod postgres_outbox;
#[path = "../../saga-postgres/tests/participant.rs"]
mod postgres_participant;
#[path = "../../saga-postgres/tests/restore.rs"]
mod postgres_restore;
#[path = "../../saga-postgres/tests/transactional.rs"]
mod postgres_transactional;
#[path = "../../tests/tests/sealed.rs"]
mod sealed;
#[path = "../../tests/tests/secrets.rs"]
mod secrets;
#[path = "../../saga-core/tests/simulate/main.rs"]
mod simulate;
#[path = "../../saga-sqlite/tests/incident.rs"]
mod sqlite_incident;
#[path = "../../saga-sqlite/tests/opening.rs"]
mod sqlite_opening;
#[path = "../../saga-sqlite/tests/outbox.rs"]
mod sqlite_outbox;
#[path = "../../saga-sqlite/tests/transactional.rs"]
mod sqlite_transactional;
#[path = "../../tests/tests/telemetry.rs"]
mod telemetry;
#[path = "../../tests/tests/tenants.rs"]
mod tenants;
#[path = "../../tests/tests/versions.rs"]
mod versions;
#[path = "../../saga-webhook/tests/telling.rs"]
mod webhook_telling;
#[path = "../../tests/tests/world/mod.rs"]
mod world;

// Programs that had to compile, and have to.
#[path = "../../tests/ui/pass/approval.rs"]
mod pass_approval;
#[path = "../../tests/ui/pass/branches.rs"]
mod pass_branches;
#[allow(unused_qualifications, reason = "trybuild compiled it without the lints of the workspace")]
#[path = "../../tests/ui/pass/children.rs"]
mod pass_children;
#[path = "../../tests/ui/pass/early_return.rs"]
mod pass_early_return;
#[path = "../../tests/ui/pass/every_input_form.rs"]
mod pass_every_input_form;
#[path = "../../tests/ui/pass/evidence.rs"]
mod pass_evidence;
#[path = "../../tests/ui/pass/if_let_on_a_step.rs"]
mod pass_if_let_on_a_step;
#[path = "../../tests/ui/pass/labelled_blocks.rs"]
mod pass_labelled_blocks;
#[path = "../../tests/ui/pass/let_else.rs"]
mod pass_let_else;
#[path = "../../tests/ui/pass/loops.rs"]
mod pass_loops;
#[path = "../../tests/ui/pass/macros.rs"]
mod pass_macros;
#[path = "../../tests/ui/pass/match_on_a_step.rs"]
mod pass_match_on_a_step;
#[path = "../../tests/ui/pass/methods_on_a_call.rs"]
mod pass_methods_on_a_call;
#[path = "../../tests/ui/pass/names_like_macros.rs"]
mod pass_names_like_macros;
#[path = "../../tests/ui/pass/names_of_generated_code.rs"]
mod pass_names_of_generated_code;
#[path = "../../tests/ui/pass/own_now.rs"]
mod pass_own_now;
#[path = "../../tests/ui/pass/private_steps.rs"]
mod pass_private_steps;
#[path = "../../tests/ui/pass/renamed_crate.rs"]
mod pass_renamed_crate;
#[path = "../../tests/ui/pass/renamed_imports.rs"]
mod pass_renamed_imports;
#[path = "../../tests/ui/pass/required_steps.rs"]
mod pass_required_steps;
#[path = "../../tests/ui/pass/result_in_a_variable.rs"]
mod pass_result_in_a_variable;
#[path = "../../tests/ui/pass/saga_in_a_function.rs"]
mod pass_saga_in_a_function;
#[path = "../../tests/ui/pass/several_environments.rs"]
mod pass_several_environments;
#[path = "../../tests/ui/pass/side_by_side.rs"]
mod pass_side_by_side;
#[path = "../../tests/ui/pass/steps_of_another_crate.rs"]
mod pass_steps_of_another_crate;
#[path = "../../tests/ui/pass/twelve_inputs.rs"]
mod pass_twelve_inputs;
#[path = "../../tests/ui/pass/undos_that_take_less.rs"]
mod pass_undos_that_take_less;
#[path = "../../tests/ui/pass/waits_and_values.rs"]
mod pass_waits_and_values;
