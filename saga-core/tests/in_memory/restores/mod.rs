//! Recoveries with an operator, in virtual time.

mod families;
mod late;
mod operators;
mod runs;
mod site;
mod unaware;
mod unguarded;
