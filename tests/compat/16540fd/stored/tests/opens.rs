//! The test of 3d57176 on the data of 16540fd, at a time when the idempotency keys of its runs have not expired.

#[path = "../../../3d57176/stored/tests/opens.rs"]
mod opens;

use saga_core::Timestamp;
use saga_core::store::Clock;
use saga_postgres::PgOptions;
use saga_sqlite::SqliteOptions;
use std::time::{Duration, Instant};
use stored_runs::place::{Opened, Place};

/// A clock that was set to a time, and has run since.
#[derive(Debug)]
struct SetClock(Timestamp, Instant);

impl Clock for SetClock {
    fn now(&self) -> Timestamp {
        self.0.plus(self.1.elapsed())
    }
}

async fn open_an_hour_after(place: &Place, written: Timestamp) -> Opened {
    let clock = SetClock(written.plus(Duration::from_secs(3_600)), Instant::now());
    match place {
        Place::File(path) => Opened::File(SqliteOptions::file(path).clock(clock).open().unwrap()),
        Place::Server(address) => Opened::Server(PgOptions::url(address).clock(clock).open().await.unwrap()),
    }
}
