//! Says on the terminal what a run waits for, where no `tracing` subscriber would. Decides nothing about runs.

use saga_model::run::RunId;
use std::sync::atomic::{AtomicBool, Ordering};
use tracing::subscriber::NoSubscriber;

static IS_WANTED: AtomicBool = AtomicBool::new(false);

/// From now on, this program says it. For `#[typed_sagas::main]`: a first program that waited in silence would look stuck.
pub fn speak_up() {
    IS_WANTED.store(true, Ordering::Relaxed);
}

/// The run rests until somebody decides.
pub(crate) fn waits_for(who: &str, run: RunId, why: &str) {
    say(|| {
        format!(
            "run {run} waits until {who} decides: {why}\n  `saga review list` shows what can be decided; `run.outcome()` returns after that"
        )
    });
}

/// The run was started where nothing runs it.
pub(crate) fn waits_for_a_worker(saga: &str) {
    say(|| {
        format!(
            "this engine does not run `{saga}`: add `.saga::<{saga}>()` to it, or the run waits for a worker that does"
        )
    });
}

fn say(words: impl FnOnce() -> String) {
    let is_heard = || tracing::dispatcher::get_default(|subscriber| !subscriber.is::<NoSubscriber>());
    if IS_WANTED.load(Ordering::Relaxed) && !is_heard() {
        eprintln!("{}", words());
    }
}
