//! Prints hints about stuck runs to stderr when no `tracing` subscriber is installed.

use saga_model::run::RunId;
use std::sync::atomic::{AtomicBool, Ordering};
use tracing::subscriber::NoSubscriber;

static IS_ENABLED: AtomicBool = AtomicBool::new(false);

/// Enables the hints. `#[typed_sagas::main]` calls it, because a first program that waits silently looks stuck.
pub fn speak_up() {
    IS_ENABLED.store(true, Ordering::Relaxed);
}

pub(crate) fn print_review(owner: &str, run: RunId, reason: &str) {
    print_if_unlogged(|| {
        format!(
            "run {run} waits until {owner} decides: {reason}\n  `saga review list` shows what can be decided; `run.outcome()` returns after that"
        )
    });
}

pub(crate) fn print_failing_step(saga: &str, step: &str) {
    print_if_unlogged(|| {
        format!(
            "`{saga}` keeps failing at its step `{step}`, and goes on retrying: see `saga run list --state retrying`"
        )
    });
}

pub(crate) fn print_unregistered_saga(saga: &str, in_code: &str) {
    print_if_unlogged(|| {
        format!(
            "this engine does not run `{saga}`: add `.saga::<{in_code}>()` to it, or the run waits for a worker that does"
        )
    });
}

fn print_if_unlogged(message: impl FnOnce() -> String) {
    let has_subscriber = || tracing::dispatcher::get_default(|subscriber| !subscriber.is::<NoSubscriber>());
    if IS_ENABLED.load(Ordering::Relaxed) && !has_subscriber() {
        eprintln!("{}", message());
    }
}
