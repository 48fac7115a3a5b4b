//! Deprecated names, and data that is stored as text in the audit log.

pub(crate) mod audit_details;
mod checks;
mod names;
mod run_page;
