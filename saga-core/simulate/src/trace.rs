//! A text that lists what the engine has decided in one execution.
//!
//! The invariants accept many behaviours: a needless review or a longer wait breaks none. The project's own tests
//! therefore compare these texts with a golden, so that every change of behaviour is deliberate.

use saga_model::decide::RunSummary;
use saga_model::run::{RunId, Timestamp};
use saga_store::{LeaseAction, NewEntry, NewRun, QuarantineRequest, RelatedWrite, Write};

/// The writes that the store has accepted from the workers, with one line for each fact.
#[derive(Debug, Clone, Default)]
pub(crate) struct Trace {
    pub(crate) lines: Vec<String>,
}

impl Trace {
    pub(crate) fn add_write(&mut self, now: Timestamp, write: &Write) {
        match write {
            Write::Create(new) => self.add_new_run(now, new),
            Write::Append(append) => {
                self.add_commit(now, append.run, &append.entries, &append.head, append.then);
                for relative in &append.relatives {
                    if let RelatedWrite::Begin(child) = relative {
                        self.add_new_run(now, child);
                    }
                }
            }
            // A message appears in the trace when its receiver takes it.
            Write::Post(_) => {}
        }
    }

    pub(crate) fn add_new_run(&mut self, now: Timestamp, new: &NewRun) {
        self.add_commit(now, new.run, &new.entries, &new.head, new.then);
    }

    pub(crate) fn add_quarantine(&mut self, now: Timestamp, request: &QuarantineRequest) {
        self.add(now, request.run, &format!("quarantined as {}: {}", request.reason.name(), request.cause));
    }

    fn add_commit(&mut self, now: Timestamp, run: RunId, entries: &[NewEntry], head: &RunSummary, then: LeaseAction) {
        for entry in entries {
            self.add(now, run, &String::from_utf8_lossy(&entry.body));
        }
        self.add(now, run, &format!("{}, {then:?}", head.state.name()));
    }

    fn add(&mut self, now: Timestamp, run: RunId, fact: &str) {
        self.lines.push(format!("{} {run} {fact}", now.0));
    }
}
