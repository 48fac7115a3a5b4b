//! A size-limited cache of the drivers of suspended runs, so that they resume without rereading their journals.

use crate::driver::RunDriver;
use crate::sync::Mutex;
use saga_model::run::RunId;
use std::collections::HashMap;

pub(super) struct ParkedRuns {
    max_bytes: usize,
    cache: Mutex<Cache>,
}

/// The cached drivers, each with its size in bytes.
struct Cache {
    runs: HashMap<RunId, (Box<RunDriver>, usize)>,
    bytes: usize,
}

impl Cache {
    fn take(&mut self, run: RunId) -> Option<Box<RunDriver>> {
        let (driver, size) = self.runs.remove(&run)?;
        self.bytes -= size;
        Some(driver)
    }
}

impl ParkedRuns {
    pub(super) fn with_capacity(max_bytes: usize) -> ParkedRuns {
        ParkedRuns { max_bytes, cache: Mutex::new(Cache { runs: HashMap::new(), bytes: 0 }) }
    }

    pub(super) fn has(&self, run: RunId) -> bool {
        self.cache.lock().runs.contains_key(&run)
    }

    pub(super) fn take(&self, run: RunId) -> Option<Box<RunDriver>> {
        self.cache.lock().take(run)
    }

    pub(super) fn keep(&self, driver: Box<RunDriver>) {
        let run = driver.id();
        let size = driver.size();
        if size > self.max_bytes {
            return;
        }
        let mut cache = self.cache.lock();
        let mut evicted = Vec::from_iter(cache.take(run));
        while cache.bytes > self.max_bytes - size
            && let Some(any) = cache.runs.keys().next().copied()
        {
            evicted.extend(cache.take(any));
        }
        cache.bytes += size;
        cache.runs.insert(run, (driver, size));
        // Release the lock first, because dropping the user's values may be slow.
        drop(cache);
        drop(evicted);
    }
}
