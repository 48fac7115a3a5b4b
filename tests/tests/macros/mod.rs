//! Checks of the macros that need no compile-fail run: goldens, derives and the behaviour of generated code.

pub mod attribute_values;
pub mod constants;
pub mod derive_failure;
pub mod former_names;
pub mod generic_parts;
mod goldens;
pub mod named_inputs;
pub mod omitted_evidence;
pub mod omitted_output;
pub mod other_attributes;
pub mod rustdoc;
pub mod short_undos;
pub mod transactional_undos;
pub mod wrappers;
