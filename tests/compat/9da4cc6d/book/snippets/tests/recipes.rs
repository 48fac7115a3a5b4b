//! The book's recipes, each with tests that run and simulate it.

#[path = "../examples/recipes/agent.rs"]
pub mod agent;
#[path = "../examples/recipes/dunning.rs"]
pub mod dunning;
#[path = "../examples/recipes/lock.rs"]
pub mod lock;
#[path = "../examples/recipes/shipments.rs"]
pub mod shipments;
#[path = "../examples/recipes/subscription.rs"]
pub mod subscription;
#[path = "../examples/recipes/until.rs"]
pub mod until;
#[path = "../examples/recipes/votes.rs"]
pub mod votes;
