//! Recoveries with an operator, in virtual time.

mod families;
mod late;
mod lookups;
mod operators;
mod reviews;
mod runs;
mod server_change;
mod site;
mod tables;
mod unaware;
mod unguarded;
