//! The conformance suite that every store, blob store and outbox must pass.
//!
//! This crate is internal: its API can change in any release. Use `typed-sagas`, which re-exports the stable part.

mod access;
mod batches;
mod bench;
pub mod blobs;
mod cancels;
mod claims;
mod conditional_posts;
mod creation;
mod decisions;
mod due;
mod extras;
mod features;
mod fencing;
mod format;
mod inbox;
mod leases;
mod limits;
mod lists;
mod minimal_store;
mod notices;
mod operator_state;
mod operators;
pub mod outbox;
mod pagination;
mod quarantine;
mod queue_position;
mod registers;
mod related_writes;
pub mod requests;
mod retention;
mod round_trips;
mod schedules;
mod search_terms;
mod tenants;
mod time;
mod workers;

pub use bench::Bench;
pub use minimal_store::MinimalStore;

use features::Feature;
use saga_model::run::Timestamp;
use saga_store::{ManualClock, OperatorStore, Store};
use std::pin::Pin;
use std::sync::Arc;

/// A new, empty store for one case.
#[derive(Clone)]
pub struct Fresh {
    store: Arc<dyn Store>,
    operators: Option<Arc<dyn OperatorStore>>,
    clock: Option<ManualClock>,
}

impl std::fmt::Debug for Fresh {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Fresh").field("clock", &self.clock).finish_non_exhaustive()
    }
}

impl Fresh {
    /// A suitable start time for a manual clock: 2026-03-12T03:11:13Z.
    pub const START: Timestamp = Timestamp(1_773_285_073_000_000);

    /// Wraps a store. The cases about operators are skipped.
    pub fn new(store: impl Store) -> Fresh {
        Fresh { store: Arc::new(store), operators: None, clock: None }
    }

    /// Wraps a store that supports operators, and includes the cases about them.
    pub fn with_operators(store: impl OperatorStore) -> Fresh {
        let store = Arc::new(store);
        Fresh { store: store.clone(), operators: Some(store), clock: None }
    }

    /// Tells the suite which manual clock the store uses. Without one, cases wait in real time, and the cases that must
    /// set the clock are skipped.
    #[must_use]
    pub fn with_clock(self, clock: ManualClock) -> Fresh {
        Fresh { clock: Some(clock), ..self }
    }
}

type CaseFuture<'a> = Pin<Box<dyn Future<Output = bench::Lines> + Send + 'a>>;

/// One case of the suite.
#[derive(Clone, Copy)]
pub struct Case {
    /// The behaviour that the case requires of a store.
    pub name: &'static str,
    /// The expected output, with one line per observation.
    pub expected: &'static [&'static str],
    /// Whether the case requires [`Fresh::with_clock`].
    pub moves_clock: bool,
    /// Whether the case requires [`Fresh::with_operators`].
    pub asks_operators: bool,
    /// The optional feature that the case tests, if any.
    feature: Option<Feature>,
    run: for<'a> fn(&'a Bench) -> CaseFuture<'a>,
}

impl std::fmt::Debug for Case {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name)
    }
}

impl Case {
    /// Runs the case on a new store, and returns the output to compare with [`Case::expected`].
    pub async fn answer(&self, fresh: Fresh) -> Vec<String> {
        (self.run)(&Bench::new(fresh)).await.unwrap_or_else(|error| vec![format!("the store failed: {error}")])
    }
}

/// Defines a module's cases, each as `"name", function => [expected lines];`. The function receives the [`Bench`],
/// followed by any arguments in parentheses. `#[clock]` marks a case that requires a manual clock.
macro_rules! cases {
    ($($(#[$needs:ident])? $name:literal, $run:ident $(($($argument:expr),*))? => [$($line:expr),* $(,)?];)*) => {
        pub(crate) fn cases() -> Vec<$crate::Case> {
            vec![$($crate::Case {
                name: $name,
                expected: &[$($line),*],
                asks_operators: false,
                feature: None,
                moves_clock: [$(stringify!($needs),)? ""][0] == "clock",
                run: |bench| Box::pin($run(bench $($(, $argument)*)?)),
            }),*]
        }
    };
}
use cases;

/// Returns all cases.
pub fn suite() -> Vec<Case> {
    let only_if = |feature: Feature, cases: Vec<Case>| -> Vec<Case> {
        cases.into_iter().map(|case| Case { feature: Some(feature), ..case }).collect()
    };
    let for_operators =
        |cases: Vec<Case>| cases.into_iter().map(|case| Case { asks_operators: true, ..case }).collect();
    [
        creation::cases(),
        fencing::cases(),
        claims::cases(),
        tenants::cases(),
        leases::cases(),
        inbox::cases(),
        due::cases(),
        cancels::cases(),
        decisions::cases(),
        quarantine::cases(),
        notices::cases(),
        related_writes::cases(),
        workers::cases(),
        round_trips::cases(),
        limits::cases(),
        time::cases(),
        lists::cases(),
        batches::cases(),
        only_if(Feature::Operations, extras::cases()),
        only_if(Feature::Operations, queue_position::cases()),
        only_if(Feature::ConditionalPosts, conditional_posts::cases()),
        only_if(Feature::Schedules, schedules::cases()),
        only_if(Feature::Registers, for_operators(registers::cases())),
        only_if(Feature::Deduplication, for_operators(retention::cases())),
        for_operators(operators::cases()),
        pagination::cases(),
        for_operators(search_terms::cases()),
        for_operators(access::cases()),
        only_if(Feature::OperatorState, for_operators(operator_state::cases())),
    ]
    .concat()
}

/// Runs every applicable case, and returns its name and output. `fresh` must create a new, empty store.
pub async fn answers<F: Future<Output = Fresh>>(fresh: impl Fn() -> F) -> Vec<(&'static str, Vec<String>)> {
    run_cases(suite(), fresh).await.into_iter().map(|(case, output)| (case.name, output)).collect()
}

async fn run_cases<F: Future<Output = Fresh>>(
    cases: impl IntoIterator<Item = Case>,
    fresh: impl Fn() -> F,
) -> Vec<(Case, Vec<String>)> {
    let mut outputs = Vec::new();
    for case in cases {
        let fresh = fresh().await;
        let has_operators = fresh.operators.is_some() || !case.asks_operators;
        let has_feature = match case.feature {
            Some(feature) => feature.is_offered_by(&fresh).await,
            None => true,
        };
        if has_operators && has_feature && (fresh.clock.is_some() || !case.moves_clock) {
            outputs.push((case, case.answer(fresh).await));
        }
    }
    outputs
}

/// Runs every applicable case. `fresh` must create a new, empty store.
///
/// # Panics
/// Panics if a case fails, with the expected and actual output of each failed case.
pub async fn run<F: Future<Output = Fresh>>(fresh: impl Fn() -> F) {
    run_part(0, 1, fresh).await;
}

/// Splits the suite into `parts` subsets, and runs the subset with the zero-based index `part`.
///
/// Without a manual clock, most cases wait for leases to expire, so running the subsets concurrently saves time.
///
/// # Panics
/// Panics like [`run`], and if `part` is not below `parts`.
#[allow(clippy::panic, reason = "a test fails by panicking")]
pub async fn run_part<F: Future<Output = Fresh>>(part: usize, parts: usize, fresh: impl Fn() -> F) {
    assert!(part < parts, "expected a zero-based part below {parts}, found {part}");
    let mut failed = Vec::new();
    for (case, output) in run_cases(suite().into_iter().skip(part).step_by(parts), fresh).await {
        if output != case.expected {
            let (expected, actual) = (case.expected.join("\n    "), output.join("\n    "));
            failed.push(format!("{}\n  expected\n    {expected}\n  actual\n    {actual}", case.name));
        }
    }
    if !failed.is_empty() {
        panic!("{} cases failed:\n\n{}", failed.len(), failed.join("\n\n"));
    }
}
