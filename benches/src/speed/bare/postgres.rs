//! Two PostgreSQL baselines: one connection per saga, and one writer with group commit.

use super::{LAST, PAYLOAD, Point};
use crate::Result;
use std::sync::Arc;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::sync::{Mutex, oneshot};
use tokio_postgres::{Client, NoTls, Statement};

type Job = (Point, oneshot::Sender<()>);

const START: &str = "INSERT INTO bare_runs VALUES ($1, 0, 0, $2)";
const STEP: &str = "WITH outcome AS (INSERT INTO bare_steps VALUES ($1, $2, $3)) UPDATE bare_runs SET cursor = $2, status = $4 WHERE id = $1";
const BATCH: &str = "
    WITH started AS (INSERT INTO bare_runs SELECT id, 0, 0, $4 FROM unnest($1::int8[]) id),
         outcomes AS (INSERT INTO bare_steps SELECT run, step, $4 FROM unnest($2::int8[], $3::int4[]) u (run, step))
    UPDATE bare_runs SET cursor = u.step, status = CASE WHEN u.step = 3 THEN 1 ELSE 0 END
    FROM unnest($2::int8[], $3::int4[]) u (run, step) WHERE bare_runs.id = u.run";

async fn connect(url: &str) -> Result<Client> {
    let (client, connection) = tokio_postgres::connect(url, NoTls).await?;
    tokio::spawn(connection);
    Ok(client)
}

/// Recreates the tables.
pub(crate) async fn prepare(url: &str) -> Result<()> {
    connect(url)
        .await?
        .batch_execute(
            "DROP TABLE IF EXISTS bare_runs, bare_steps;
             CREATE TABLE bare_runs (id int8 PRIMARY KEY, status int4 NOT NULL, cursor int4 NOT NULL, input bytea) WITH (fillfactor = 70);
             CREATE TABLE bare_steps (run int8 NOT NULL, step int4 NOT NULL, outcome bytea, PRIMARY KEY (run, step)); CHECKPOINT",
        )
        .await?;
    Ok(())
}

/// The baseline with one connection for each saga in flight.
#[derive(Clone)]
pub(crate) struct Direct(Arc<Vec<Mutex<(Client, Statement, Statement)>>>);

impl Direct {
    pub(crate) async fn open(url: &str, connections: usize) -> Result<Direct> {
        let mut all = Vec::new();
        for _ in 0..connections {
            let client = connect(url).await?;
            let (start, step) = (client.prepare(START).await?, client.prepare(STEP).await?);
            all.push(Mutex::new((client, start, step)));
        }
        Ok(Direct(Arc::new(all)))
    }

    pub(crate) async fn saga(self, saga: i64) -> Result<()> {
        // There are as many connections as sagas in flight, so one is free.
        let mut free = None;
        for connection in self.0.iter().cycle().skip(usize::try_from(saga)? % self.0.len()).take(self.0.len()) {
            free = connection.try_lock().ok();
            if free.is_some() {
                break;
            }
        }
        let free = match free {
            Some(free) => free,
            None => self.0[0].lock().await,
        };
        let (client, start, step) = &*free;
        client.execute(start, &[&saga, &PAYLOAD]).await?;
        for number in 1..=LAST {
            client.execute(step, &[&saga, &number, &PAYLOAD, &i32::from(number == LAST)]).await?;
        }
        Ok(())
    }
}

/// The baseline with a single writer that batches the writes of all sagas.
#[derive(Clone)]
pub(crate) struct Grouped(UnboundedSender<Job>);

impl Grouped {
    pub(crate) async fn open(url: &str) -> Result<Grouped> {
        let client = connect(url).await?;
        // Force index scans. Otherwise a plan that is cached while the table is small would keep scanning all of it.
        client.batch_execute("SET enable_hashjoin = off; SET enable_mergejoin = off; SET enable_seqscan = off").await?;
        let batch = client.prepare(BATCH).await?;
        let (sender, jobs) = unbounded_channel();
        tokio::spawn(write(client, batch, jobs));
        Ok(Grouped(sender))
    }

    pub(crate) async fn saga(self, saga: i64) -> Result<()> {
        for step in 0..=LAST {
            let (done, durable) = oneshot::channel();
            self.0.send((Point { saga, step }, done)).map_err(|_| "the writer has stopped")?;
            durable.await?;
        }
        Ok(())
    }
}

async fn write(client: Client, batch: Statement, mut jobs: UnboundedReceiver<Job>) -> Result<()> {
    let mut arrived: Vec<Job> = Vec::new();
    while jobs.recv_many(&mut arrived, 4_096).await > 0 {
        let (starts, steps): (Vec<&Job>, Vec<&Job>) = arrived.iter().partition(|(point, _)| point.step == 0);
        let started: Vec<i64> = starts.iter().map(|(point, _)| point.saga).collect();
        let (runs, numbers): (Vec<i64>, Vec<i32>) = steps.iter().map(|(point, _)| (point.saga, point.step)).unzip();
        client.execute(&batch, &[&started, &runs, &numbers, &PAYLOAD]).await?;
        for (_, done) in arrived.drain(..) {
            // The receiver may have been dropped.
            let _ = done.send(());
        }
    }
    Ok(())
}
