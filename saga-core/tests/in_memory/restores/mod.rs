//! Recoveries with an operator, in virtual time.

mod families;
mod late;
mod lookups;
mod operators;
mod questions;
mod runs;
mod server_change;
mod site;
mod unaware;
mod unguarded;
