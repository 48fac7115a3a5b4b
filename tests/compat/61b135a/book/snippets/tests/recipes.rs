//! The recipes of the book, each with the tests that run it and explore it.
#![allow(missing_docs, reason = "they are written as their readers would write them")]

#[path = "../examples/recipes/dunning.rs"]
pub mod dunning;
#[path = "../examples/recipes/simulated.rs"]
pub mod simulated;
#[path = "../examples/recipes/subscription.rs"]
pub mod subscription;
#[path = "../examples/recipes/until.rs"]
pub mod until;
#[path = "../examples/recipes/votes.rs"]
pub mod votes;
