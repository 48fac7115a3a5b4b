//! A worker process, which registers only the sagas of its own release.

use super::provider::Provider;
use super::rows::{ROWS, Release};
use crate::support::Worker;
use saga_core::time::seconds;
use saga_core::{Client, Defaults, Engine, Notice, Notifier, NotifyError, Settings};
use saga_crash::store::Address;
use saga_faults::kills::WORKER_STORE;
use saga_faults::wait_until;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};
use tokio::signal::unix::{SignalKind, signal};

const RELEASE: &str = "SAGA_WORKER_RELEASE";

/// The variable with the folder of the provider and the notices.
const FOLDER: &str = "SAGA_WORKER_FOLDER";

/// Records a notice as a file that is named after its saga.
struct Pager(PathBuf);

impl Notifier for Pager {
    async fn notify(&self, notice: &Notice) -> Result<(), NotifyError> {
        fs::write(self.0.join(&notice.saga), "")?;
        Ok(())
    }
}

pub fn was_paged(folder: &Path, saga: &str) -> bool {
    folder.join(saga).exists()
}

#[tokio::test]
#[ignore = "the worker process of the deploy test"]
async fn worker() {
    let Ok(url) = env::var(WORKER_STORE) else { return };
    let (name, folder) = (env::var(RELEASE).unwrap(), PathBuf::from(env::var_os(FOLDER).unwrap()));
    let release = [Release::Old, Release::New].into_iter().find(|release| format!("{release:?}") == name).unwrap();
    let mut terminate = signal(SignalKind::terminate()).unwrap();

    let mut settings = Settings::default();
    settings.name = name;
    [settings.missing_after, settings.lease, settings.renew] = [seconds(5), seconds(4), seconds(1)];
    let builder = Engine::builder(Address::new(url).open().await.unwrap(), Provider::open(&folder));
    let builder = ROWS.iter().fold(builder, |builder, row| (row.checkout(release).register)(builder));
    let engine = builder.defaults(Defaults::V1).settings(settings).notify(Pager(folder)).start().await.unwrap();

    terminate.recv().await;
    assert!(engine.stop(seconds(10)).await, "the worker stopped without releasing all leases");
}

/// Starts a worker, and waits until the store lists it.
pub async fn start(release: Release, client: &Client, url: &str, folder: &Path) -> Worker {
    let workers = async || Vec::from_iter(client.store().workers().await.unwrap().into_iter().map(|row| row.worker));
    let earlier = workers().await;
    let mut command = Command::new(env::current_exe().unwrap());
    command.args(["--exact", "deploy::process::worker", "--ignored", "--nocapture"]);
    command.env(WORKER_STORE, url).env(RELEASE, format!("{release:?}")).env(FOLDER, folder);
    let process = Worker::spawn(command);
    wait_until!(workers().await.iter().any(|id| !earlier.contains(id)), seconds = 60, "no {release:?} worker started");
    process
}

pub async fn stop_gracefully(mut process: Worker) {
    process.terminate();
    let status = process.ended_within(seconds(60)).await;
    assert!(status.is_some_and(|status| status.success()), "the stop was not graceful: {status:?}");
}
