//! Ordinary events of production, such as timeouts, deploys, kills and outages, with each kind of client.
//!
//! The tests run real engines in virtual time, and judge them by the books of a fake `provider`. No effect may be
//! doubled or left behind, and no person may be asked while the engine has something safe left to try.

mod clients;
mod in_progress;
mod interrupted_requests;
mod lab;
mod late_requests;
mod logs;
mod outages;
mod precision;
mod provider;
mod sagas;
mod soak;
mod stored_errors;

use std::fmt::Debug;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::thread;

/// Runs a test for each input, on its own thread and in its own virtual time, and returns the results in order.
///
/// Each thread is named after its input, so the output of a failed test shows all the inputs that have failed.
fn for_each<I: Debug + Send, T: Send>(
    inputs: impl IntoIterator<Item = I>,
    test: impl AsyncFn(I) -> T + Sync,
) -> Vec<T> {
    let run = |input| {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
        runtime.block_on(test(input))
    };
    thread::scope(|scope| {
        let mut threads = Vec::new();
        for input in inputs {
            let thread = thread::Builder::new().name(format!("{input:?}"));
            threads.push(thread.spawn_scoped(scope, move || run(input)).unwrap());
        }
        let total = threads.len();
        assert!(total > 0, "the test has no inputs");
        let results: Vec<T> = threads.into_iter().filter_map(|thread| thread.join().ok()).collect();
        assert!(results.len() == total, "{} of {total} inputs have failed", total - results.len());
        results
    })
}

/// Returns a pseudorandom number below `bound`, which depends only on `subject`.
///
/// The engine's jitter changes the order of requests from one execution to the next. A sequence of random numbers
/// would then give its faults to other requests each time.
fn draw(subject: impl Hash, bound: u64) -> u64 {
    let mut hasher = DefaultHasher::new();
    subject.hash(&mut hasher);
    hasher.finish() % bound
}
