//! The frozen programs of release 61b135a, in one test binary.

// The programs import their helpers from two test crates of that commit.
extern crate self as saga_faults;
extern crate self as saga_tests;

#[path = "../tests/faults/src/people.rs"]
mod faults_people;
#[path = "../tests/faults/src/wait.rs"]
mod faults_wait;
#[path = "../tests/ui/support/prelude.rs"]
pub mod prelude;

pub use faults_people::person;

// The book's examples that use what is new since 3d57176.
#[path = "../book/snippets/examples/amounts.rs"]
pub mod amounts;
#[path = "../book/snippets/examples/beside.rs"]
pub mod beside;
#[path = "../book/snippets/examples/cluster.rs"]
pub mod cluster;
#[path = "../book/snippets/examples/contract.rs"]
pub mod contract;
#[path = "../book/snippets/examples/detached.rs"]
pub mod detached;
#[path = "../book/snippets/examples/endless.rs"]
pub mod endless;
#[path = "../book/snippets/examples/errors.rs"]
pub mod errors;
#[path = "../book/snippets/examples/first_of.rs"]
pub mod first_of;
#[path = "../book/snippets/examples/going_back.rs"]
pub mod going_back;
#[path = "../book/snippets/examples/labels.rs"]
pub mod labels;
#[path = "../book/snippets/examples/large.rs"]
pub mod large;
#[path = "../book/snippets/examples/old_runs.rs"]
pub mod old_runs;
#[path = "../book/snippets/examples/outbox.rs"]
pub mod outbox;
#[path = "../book/snippets/examples/own_transaction.rs"]
pub mod own_transaction;
#[path = "../book/snippets/examples/parts.rs"]
pub mod parts;
#[path = "../book/snippets/examples/people.rs"]
pub mod people;
#[path = "../book/snippets/examples/remote_limits.rs"]
pub mod remote_limits;
#[path = "../book/snippets/examples/requests.rs"]
pub mod requests;
#[path = "../book/snippets/examples/schedules.rs"]
pub mod schedules;

#[path = "../book/snippets/examples/recipes/dunning.rs"]
pub mod dunning;
#[path = "../book/snippets/examples/recipes/simulated.rs"]
pub mod simulated;
#[path = "../book/snippets/examples/recipes/subscription.rs"]
pub mod subscription;
#[path = "../book/snippets/examples/recipes/until.rs"]
pub mod until;
#[path = "../book/snippets/examples/recipes/votes.rs"]
pub mod votes;

#[path = "../saga-webhook/tests/formats.rs"]
mod webhook_formats;
#[path = "../saga-webhook/tests/receiving.rs"]
mod webhook_receiving;

/// Programs that the macros must keep accepting.
#[path = "../tests/tests/accepted"]
mod accepted {
    pub mod best_effort;
    pub mod endless;
    pub mod may_stay;
    pub mod named_by_a_macro;
    pub mod parts;
    pub mod people_and_money;
    pub mod requests;
    pub mod results_kept_for_later;
    pub mod results_of_branches;
    pub mod seen_to;
    pub mod turns;
    pub mod undone_on_the_way;
    pub mod undos_with_names;
    pub mod versions;
}
