//! The faults, and what each may cost.

use crate::scene::Scene;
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
    /// The primary's machine is gone for good, and closes no connection.
    Machine,
    /// It is killed, and back after a minute.
    Return,
    Postgres,
    /// The old primary runs on.
    Patroni,
    /// From etcd and the standbys, but not from the workers.
    CutOff,
    Standby,
    BothStandbys,
    Switchover,
    /// A commit is sent, its answer is cut, and the primary is killed.
    Commit,
    /// As `Machine`, and the new primary's clock is wrong by so many minutes.
    Clock(i32),
    /// Two of its three members are killed.
    Etcd,
    /// As `Machine`, a moment after the standbys have stopped hearing of commits.
    Lag,
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Case {
    pub(crate) name: &'static str,
    pub(crate) fault: Fault,
    /// Whether it is played ten times. The others are played once.
    pub(crate) is_repeated: bool,
    /// Seconds until the first commit, by Patroni's settings.
    pub(crate) goal: Option<u64>,
    /// Whether no lease may be lost, no attempt repeated and nobody asked.
    pub(crate) is_calm: bool,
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
        is_calm: false,
        lease: seconds(60),
        runs: 0,
        is_synchronous: true,
        has_haproxy: false,
    }
}

pub(crate) const CASES: &[Case] = &[
    Case { is_repeated: true, goal: Some(30), is_calm: true, ..once("machine", Fault::Machine) },
    Case { is_repeated: true, ..once("machine-returns", Fault::Return) },
    Case { is_repeated: true, is_calm: true, ..once("postgres", Fault::Postgres) },
    Case { is_repeated: true, goal: Some(45), ..once("patroni", Fault::Patroni) },
    Case { is_repeated: true, goal: Some(45), ..once("cut-off", Fault::CutOff) },
    once("standby", Fault::Standby),
    once("both-standbys", Fault::BothStandbys),
    Case { goal: Some(10), is_calm: true, ..once("switchover", Fault::Switchover) },
    once("commit", Fault::Commit),
    once("clock-ahead", Fault::Clock(5)),
    once("clock-behind", Fault::Clock(-5)),
    once("etcd", Fault::Etcd),
    Case { lease: seconds(15), runs: 500, ..once("short-lease", Fault::Machine) },
    Case { has_haproxy: true, is_calm: true, ..once("haproxy", Fault::Machine) },
    Case { is_synchronous: false, lease: seconds(15), ..once("asynchronous", Fault::Lag) },
];

impl Fault {
    /// Whether another server has to become the primary.
    pub(crate) fn moves_the_primary(self) -> bool {
        !matches!(self, Fault::Standby | Fault::BothStandbys | Fault::Etcd)
    }

    /// Lets it happen. Returns when, once the cluster is free to recover.
    pub(crate) async fn happen(self, scene: &mut Scene) -> Outcome<Duration> {
        let (primary, mut began) = (scene.primary, now());
        let others = [(primary + 1) % 3, (primary + 2) % 3];
        match self {
            Fault::Machine => scene.lose_machine(),
            Fault::Return => scene.kill(primary, MACHINE),
            Fault::Postgres => scene.kill(primary, &[Program::Postgres]),
            Fault::Patroni => scene.kill(primary, &[Program::Patroni]),
            Fault::CutOff => scene.cluster.nodes[primary].cut_off(),
            Fault::Standby => scene.kill(scene.standby()?, MACHINE),
            Fault::BothStandbys => {
                others.iter().for_each(|place| scene.kill(*place, DATABASE));
                scene.stands_still(seconds(1), seconds(20)).await?;
                scene.cluster.revive(&others[..1])?;
            }
            Fault::Switchover => block_in_place(|| scene.cluster.switch_over())?,
            Fault::Commit => began = commit_in_doubt(scene).await?,
            Fault::Clock(minutes) => {
                scene.cluster.nodes[scene.standby()?].set_clock(minutes)?;
                scene.lose_machine();
            }
            Fault::Etcd => {
                others.iter().for_each(|place| scene.kill(*place, &[Program::Etcd]));
                // The primary may take writes for as long as its lock lasts.
                scene.stands_still(seconds(20), seconds(10)).await?;
                scene.cluster.revive(&others)?;
            }
            Fault::Lag => {
                scene.cluster.nodes[primary].replication.stall(seconds(86_400));
                sleep(seconds(1)).await;
                began = now();
                scene.lose_machine();
            }
        }
        Ok(began)
    }

    /// What follows when the workers commit again.
    pub(crate) async fn afterwards(self, scene: &mut Scene, began: Duration) -> Outcome<()> {
        match self {
            Fault::Return => {
                sleep((began + seconds(60)).saturating_sub(now())).await;
                scene.cluster.revive(&[scene.primary])?;
                if block_in_place(|| scene.cluster.ready())? == scene.primary {
                    return Err("the old primary did not come back as a standby".into());
                }
            }
            Fault::Clock(minutes) => {
                let ahead = scene.store.now().await?.0 / 1_000_000 - i64::try_from(now().as_secs())?;
                if ahead.abs_diff(i64::from(minutes) * 60) > 30 {
                    return Err(format!("the new primary's clock is ahead by {ahead} seconds").into());
                }
                // Runs that were due wait until the clock has caught up. NTP does that here.
                if minutes < 0 {
                    scene.cluster.nodes.iter().try_for_each(|node| node.set_clock(0))?;
                }
            }
            _ => {}
        }
        Ok(())
    }
}

/// A signal without a key: only the store's look-up keeps it from arriving twice.
async fn commit_in_doubt(scene: &mut Scene) -> Outcome<Duration> {
    let wires: Vec<Proxy> = scene.cluster.proxies()?;
    let store = saga_postgres::PgStore::open(&saga_cluster::Patroni::url(wires.iter().map(Proxy::port))).await?;
    let new = requests::new_run("in doubt");
    let (run, wire) = (new.run, &wires[scene.primary]);
    store.commit(vec![Write::Create(new)]).await?;
    wire.refuse_connections(true);
    wire.cut_at("COMMIT\0", Cut::Answer);
    let posted = tokio::spawn(async move { store.commit(vec![Write::Post(requests::signal(run))]).await });
    while wire.cuts() == 0 && !posted.is_finished() {
        sleep(Duration::from_millis(1)).await;
    }
    let began = now();
    scene.kill(scene.primary, MACHINE);
    let answer = posted.await??;
    let arrived = scene.store.inbox(run, 0, 9).await?.len();
    if wire.cuts() != 1 || arrived != 1 || !matches!(answer[..], [Ok(_)]) {
        return Err(format!("after {} cuts the signal arrived {arrived} times: {answer:?}", wire.cuts()).into());
    }
    Ok(began)
}

impl Scene {
    fn kill(&mut self, place: usize, programs: &[Program]) {
        block_in_place(|| self.cluster.nodes[place].kill(programs));
    }

    fn lose_machine(&mut self) {
        self.wires[self.primary].stall(seconds(86_400));
        self.cluster.nodes[self.primary].cut_off();
        self.kill(self.primary, MACHINE);
    }

    fn standby(&self) -> Outcome<usize> {
        Ok(self.cluster.synchronous_standby().ok_or("there is no synchronous standby")?)
    }

    /// After a while, nothing may be acknowledged for so long.
    async fn stands_still(&self, after: Duration, length: Duration) -> Outcome<()> {
        sleep(after).await;
        let before = self.load.acknowledged()?.len();
        sleep(length).await;
        match self.load.acknowledged()?.len() - before {
            0 => Ok(()),
            count => Err(format!("{count} entries were acknowledged while the cluster could not keep them").into()),
        }
    }
}
