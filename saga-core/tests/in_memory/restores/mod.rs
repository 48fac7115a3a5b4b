//! Recoveries with an operator, in virtual time.

mod operators;
mod runs;
mod site;
