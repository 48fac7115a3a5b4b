//! Says on the terminal what a run waits for, where no `tracing` subscriber would. Decides nothing about runs.

use saga_model::run::RunId;
use std::sync::atomic::{AtomicBool, Ordering};
use tracing::subscriber::NoSubscriber;

static IS_ENABLED: AtomicBool = AtomicBool::new(false);

/// From now on, this program says it. For `#[typed_sagas::main]`: a first program that waited in silence would look stuck.
pub fn speak_up() {
    IS_ENABLED.store(true, Ordering::Relaxed);
}

/// The run rests until somebody decides.
pub(crate) fn print_review(who: &str, run: RunId, why: &str) {
    print_if_unlogged(|| {
        format!(
            "run {run} waits until {who} decides: {why}\n  `saga review list` shows what can be decided; `run.outcome()` returns after that"
        )
    });
}

/// The run was started where nothing runs it.
pub(crate) fn print_unregistered_saga(saga: &str) {
    print_if_unlogged(|| {
        format!(
            "this engine does not run `{saga}`: add `.saga::<{saga}>()` to it, or the run waits for a worker that does"
        )
    });
}

fn print_if_unlogged(words: impl FnOnce() -> String) {
    let is_heard = || tracing::dispatcher::get_default(|subscriber| !subscriber.is::<NoSubscriber>());
    if IS_ENABLED.load(Ordering::Relaxed) && !is_heard() {
        eprintln!("{}", words());
    }
}
