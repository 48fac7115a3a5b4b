//! The SQLite baseline: one writer with group commit, and the same durability settings as the library's store.

use super::{LAST, PAYLOAD, Point};
use crate::Result;
use std::path::Path;
use std::sync::mpsc::{Receiver, Sender, channel};
use tokio::sync::oneshot;

type Job = (Point, oneshot::Sender<()>);

/// A handle to the writer thread.
#[derive(Clone)]
pub(crate) struct Bare(Sender<Job>);

impl Bare {
    pub(crate) fn open(path: &Path) -> Result<Bare> {
        let connection = rusqlite::Connection::open(path)?;
        connection.execute_batch(
            "PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL;
             CREATE TABLE runs (id INTEGER PRIMARY KEY, status INTEGER NOT NULL, cursor INTEGER NOT NULL, input BLOB);
             CREATE TABLE steps (run INTEGER NOT NULL, step INTEGER NOT NULL, outcome BLOB, PRIMARY KEY (run, step)) WITHOUT ROWID;",
        )?;
        let (sender, jobs) = channel();
        std::thread::spawn(move || write(&connection, &jobs));
        Ok(Bare(sender))
    }

    pub(crate) async fn saga(self, saga: i64) -> Result<()> {
        for step in 0..=LAST {
            let (done, durable) = oneshot::channel();
            self.0.send((Point { saga, step }, done))?;
            durable.await?;
        }
        Ok(())
    }
}

fn write(connection: &rusqlite::Connection, jobs: &Receiver<Job>) -> rusqlite::Result<()> {
    let mut start = connection.prepare("INSERT INTO runs VALUES (?1, 0, 0, ?2)")?;
    let mut outcome = connection.prepare("INSERT INTO steps VALUES (?1, ?2, ?3)")?;
    let mut forward = connection.prepare("UPDATE runs SET cursor = ?2, status = ?3 WHERE id = ?1")?;
    while let Ok(first) = jobs.recv() {
        let batch: Vec<Job> = std::iter::once(first).chain(jobs.try_iter().take(4_095)).collect();
        connection.execute_batch("BEGIN IMMEDIATE")?;
        for (Point { saga, step }, _) in &batch {
            if *step == 0 {
                start.execute((saga, PAYLOAD))?;
            } else {
                outcome.execute((saga, step, PAYLOAD))?;
                forward.execute((saga, step, *step == LAST))?;
            }
        }
        connection.execute_batch("COMMIT")?;
        for (_, done) in batch {
            // The receiver may have been dropped.
            let _ = done.send(());
        }
    }
    Ok(())
}
