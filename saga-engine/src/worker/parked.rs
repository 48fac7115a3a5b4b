//! Runs that rest, and stay in memory: when they go on, their journals need not be read again.
//!
//! Decides which of them are dropped where they are too large together.

use crate::driver::RunDriver;
use saga_model::run::RunId;
use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};

/// Up to so many bytes of them.
pub(super) struct ParkedRuns {
    most: usize,
    kept: Mutex<Kept>,
}

/// Each with its size.
struct Kept {
    runs: HashMap<RunId, (Box<RunDriver>, usize)>,
    bytes: usize,
}

impl Kept {
    fn take(&mut self, run: RunId) -> Option<Box<RunDriver>> {
        let (driver, size) = self.runs.remove(&run)?;
        self.bytes -= size;
        Some(driver)
    }
}

impl ParkedRuns {
    pub(super) fn up_to(most: usize) -> ParkedRuns {
        ParkedRuns { most, kept: Mutex::new(Kept { runs: HashMap::new(), bytes: 0 }) }
    }

    pub(super) fn take(&self, run: RunId) -> Option<Box<RunDriver>> {
        self.kept.lock().unwrap_or_else(PoisonError::into_inner).take(run)
    }

    pub(super) fn keep(&self, driver: Box<RunDriver>) {
        let (run, size) = (driver.id(), driver.size());
        if size > self.most {
            return;
        }
        let mut dropped = Vec::new();
        let mut kept = self.kept.lock().unwrap_or_else(PoisonError::into_inner);
        while kept.bytes > self.most - size
            && let Some(any) = kept.runs.keys().next().copied()
        {
            dropped.extend(kept.take(any));
        }
        kept.bytes += size;
        kept.runs.insert(run, (driver, size));
        // Values of the user's are dropped, which may take its time.
        drop(kept);
        drop(dropped);
    }
}
