//! An import of records into three systems, one of which loses replies, and invoices that a payment provider collects: what their authors write, and
//! the systems around them.

pub mod billing;
pub mod import;
pub mod outside;
