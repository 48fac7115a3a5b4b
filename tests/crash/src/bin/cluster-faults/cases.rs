//! The cluster faults, and the recovery that is expected after each.

use crate::setup::Setup;
use saga_cluster::{Cut, Program, Proxy};
use saga_core::store::conformance::requests;
use saga_core::store::{Store, Write};
use saga_core::time::seconds;
use saga_crash::acknowledged::now;
use saga_crash::load::Outcome;
use std::time::Duration;
use tokio::task::block_in_place;
use tokio::time::sleep;

const MACHINE: &[Program] = &[Program::Patroni, Program::Postgres, Program::Etcd];
const DATABASE: &[Program] = &[Program::Patroni, Program::Postgres];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Fault {
    /// The primary's machine is lost permanently, without closing its connections.
    Machine,
    /// The primary's machine is killed, and returns after a minute.
    Return,
    /// Only the primary's PostgreSQL server is killed.
    Postgres,
    /// Only the primary's Patroni is killed, so the old primary keeps running.
    Patroni,
    /// The primary is partitioned from etcd and the standbys, but not from the workers.
    CutOff,
    Standby,
    BothStandbys,
    Switchover,
    /// A commit is sent, its response is lost, and the primary is killed.
    Commit,
    /// Like `Machine`, and the new primary's clock is skewed by this many minutes.
    Clock(i32),
    /// Two of the three etcd members are killed.
    Etcd,
    /// Like `Machine`, shortly after replication has stalled.
    Lag,
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Case {
    pub(crate) name: &'static str,
    pub(crate) fault: Fault,
    /// Whether the case runs ten times instead of once.
    pub(crate) is_repeated: bool,
    /// The target time to the first commit, in seconds. It follows from Patroni's settings.
    pub(crate) goal: Option<u64>,
    /// Whether the recovery must lose no lease, repeat no attempt and open no review.
    pub(crate) is_seamless: bool,
    pub(crate) lease: Duration,
    pub(crate) runs: u64,
    pub(crate) is_synchronous: bool,
    pub(crate) has_haproxy: bool,
}

const fn once(name: &'static str, fault: Fault) -> Case {
    Case {
        name,
        fault,
        is_repeated: false,
        goal: None,
        is_seamless: false,
        lease: seconds(60),
        runs: 0,
        is_synchronous: true,
        has_haproxy: false,
    }
}

pub(crate) const CASES: &[Case] = &[
    Case { is_repeated: true, goal: Some(30), is_seamless: true, ..once("machine", Fault::Machine) },
    Case { is_repeated: true, ..once("machine-returns", Fault::Return) },
    Case { is_repeated: true, is_seamless: true, ..once("postgres", Fault::Postgres) },
    Case { is_repeated: true, goal: Some(45), ..once("patroni", Fault::Patroni) },
    Case { is_repeated: true, goal: Some(45), ..once("cut-off", Fault::CutOff) },
    once("standby", Fault::Standby),
    once("both-standbys", Fault::BothStandbys),
    Case { goal: Some(10), is_seamless: true, ..once("switchover", Fault::Switchover) },
    once("commit", Fault::Commit),
    once("clock-ahead", Fault::Clock(5)),
    once("clock-behind", Fault::Clock(-5)),
    once("etcd", Fault::Etcd),
    Case { lease: seconds(15), runs: 500, ..once("short-lease", Fault::Machine) },
    Case { has_haproxy: true, is_seamless: true, ..once("haproxy", Fault::Machine) },
    Case { is_synchronous: false, lease: seconds(15), ..once("asynchronous", Fault::Lag) },
];

impl Fault {
    /// Whether another server has to become the primary.
    pub(crate) fn changes_primary(self) -> bool {
        !matches!(self, Fault::Standby | Fault::BothStandbys | Fault::Etcd)
    }

    /// Injects the fault and returns the time at which it began. On return, the cluster is able to recover.
    pub(crate) async fn inject(self, setup: &mut Setup) -> Outcome<Duration> {
        let (primary, mut started_at) = (setup.primary, now());
        let others = [(primary + 1) % 3, (primary + 2) % 3];
        match self {
            Fault::Machine => setup.lose_machine(),
            Fault::Return => setup.kill(primary, MACHINE),
            Fault::Postgres => setup.kill(primary, &[Program::Postgres]),
            Fault::Patroni => setup.kill(primary, &[Program::Patroni]),
            Fault::CutOff => setup.cluster.nodes[primary].cut_off(),
            Fault::Standby => setup.kill(setup.standby()?, MACHINE),
            Fault::BothStandbys => {
                others.iter().for_each(|index| setup.kill(*index, DATABASE));
                setup.expect_no_commits(seconds(1), seconds(20)).await?;
                setup.cluster.revive(&others[..1])?;
            }
            Fault::Switchover => block_in_place(|| setup.cluster.switch_over())?,
            Fault::Commit => started_at = commit_in_doubt(setup).await?,
            Fault::Clock(minutes) => {
                setup.cluster.nodes[setup.standby()?].set_clock(minutes)?;
                setup.lose_machine();
            }
            Fault::Etcd => {
                others.iter().for_each(|index| setup.kill(*index, &[Program::Etcd]));
                // The primary may accept writes until its leader lock expires.
                setup.expect_no_commits(seconds(20), seconds(10)).await?;
                setup.cluster.revive(&others)?;
            }
            Fault::Lag => {
                setup.cluster.nodes[primary].replication.stall(seconds(86_400));
                sleep(seconds(1)).await;
                started_at = now();
                setup.lose_machine();
            }
        }
        Ok(started_at)
    }

    /// Runs the steps and checks that follow once the workers are committing again.
    pub(crate) async fn after_recovery(self, setup: &mut Setup, started_at: Duration) -> Outcome<()> {
        match self {
            Fault::Return => {
                sleep((started_at + seconds(60)).saturating_sub(now())).await;
                setup.cluster.revive(&[setup.primary])?;
                if block_in_place(|| setup.cluster.ready())? == setup.primary {
                    return Err("the old primary did not come back as a standby".into());
                }
            }
            Fault::Clock(minutes) => {
                let ahead = setup.store.now().await?.0 / 1_000_000 - i64::try_from(now().as_secs())?;
                if ahead.abs_diff(i64::from(minutes) * 60) > 30 {
                    return Err(format!("the new primary's clock is ahead by {ahead} seconds").into());
                }
                // If the clock has moved back, runs that were due have to wait until it catches up. Reset the clock, as
                // NTP would.
                if minutes < 0 {
                    setup.cluster.nodes.iter().try_for_each(|node| node.set_clock(0))?;
                }
            }
            _ => {}
        }
        Ok(())
    }
}

/// Drops the response to the commit of a signal, then kills the primary. The signal has no deduplication ID. To avoid a
/// duplicate, the store must look up whether the commit succeeded.
async fn commit_in_doubt(setup: &mut Setup) -> Outcome<Duration> {
    let proxies: Vec<Proxy> = setup.cluster.proxies()?;
    let store = saga_postgres::PgStore::open(&saga_cluster::Patroni::url(proxies.iter().map(Proxy::port))).await?;
    let new = requests::new_run("in doubt");
    let (run, proxy) = (new.run, &proxies[setup.primary]);
    store.commit(vec![Write::Create(new)]).await?;
    proxy.refuse_connections(true);
    proxy.cut_at("COMMIT\0", Cut::Answer);
    let posted = tokio::spawn(async move { store.commit(vec![Write::Post(requests::signal(run))]).await });
    while proxy.cuts() == 0 && !posted.is_finished() {
        sleep(Duration::from_millis(1)).await;
    }
    let started_at = now();
    setup.kill(setup.primary, MACHINE);
    let results = posted.await??;
    let arrived = setup.store.inbox(run, 0, 9).await?.len();
    if proxy.cuts() != 1 || arrived != 1 || !matches!(results[..], [Ok(_)]) {
        return Err(format!("after {} cuts the signal arrived {arrived} times: {results:?}", proxy.cuts()).into());
    }
    Ok(started_at)
}

impl Setup {
    fn kill(&mut self, index: usize, programs: &[Program]) {
        block_in_place(|| self.cluster.nodes[index].kill(programs));
    }

    fn lose_machine(&mut self) {
        self.proxies[self.primary].stall(seconds(86_400));
        self.cluster.nodes[self.primary].cut_off();
        self.kill(self.primary, MACHINE);
    }

    fn standby(&self) -> Outcome<usize> {
        Ok(self.cluster.synchronous_standby().ok_or("there is no synchronous standby")?)
    }

    /// Waits for `after`, then checks that nothing is acknowledged for `duration`.
    async fn expect_no_commits(&self, after: Duration, duration: Duration) -> Outcome<()> {
        sleep(after).await;
        let before = self.load.acknowledged()?.len();
        sleep(duration).await;
        match self.load.acknowledged()?.len() - before {
            0 => Ok(()),
            count => {
                Err(format!("{count} entries were acknowledged while the cluster could not replicate them").into())
            }
        }
    }
}
