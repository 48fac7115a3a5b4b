//! Recoveries with an operator, in virtual time.

mod families;
mod operators;
mod runs;
mod site;
