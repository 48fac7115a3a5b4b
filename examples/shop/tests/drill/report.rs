//! Counts the runs that the loss has affected, and the reviews that they needed.

use super::deployment::{Deployment, select};
use saga_cluster::Cluster;
use std::collections::{BTreeMap, BTreeSet};

pub(super) const RUNS: &str = "SELECT run FROM saga.saga_runs";

/// The IDs of the affected runs.
pub(super) struct Loss {
    open: BTreeSet<String>,
    pub(super) missing: BTreeSet<String>,
}

/// How many runs needed a person.
#[derive(Debug)]
pub(super) struct People {
    /// The number of runs that were open in the backup.
    pub(super) open_runs: usize,
    pub(super) of_open_runs: usize,
    pub(super) of_new_runs: usize,
}

impl Loss {
    /// Compares the servers, before any worker uses the restored one.
    pub(super) fn between(old: &Cluster, restored: &Cluster) -> Loss {
        let stages =
            "SELECT concat_ws(' ', saga, state, step), count(*) FROM saga.saga_runs WHERE NOT ended GROUP BY 1";
        let stages = select(restored, stages);
        eprintln!("open runs by stage: {stages:#?}");
        for stage in ["authorize", "waiting", "capture", "buy_label", "dispatch", "unwinding"] {
            assert!(stages.iter().any(|row| row.contains(stage)), "the loss has found no run at `{stage}`");
        }
        let open = select(restored, &format!("{RUNS} WHERE NOT ended"));
        Loss { open, missing: &select(old, RUNS) - &select(restored, RUNS) }
    }

    /// Also prints the reviews of each group of runs.
    pub(super) fn count_people(&self, deployment: &Deployment) -> People {
        let runs = deployment.select(RUNS);
        let repeated = &self.missing & &runs;
        eprintln!("missing runs: {}, of which {} stay missing", self.missing.len(), (&self.missing - &runs).len());
        let new = &(&runs - &self.open) - &repeated;
        let reviews = deployment
            .select("SELECT run, last::json ->> 'code', review FROM saga.saga_reviews WHERE settled_by = 'anna'");
        let count = |name: &str, group: &BTreeSet<String>| {
            let (mut reviewed, mut codes) = (BTreeSet::new(), BTreeMap::<_, u32>::new());
            for row in reviews.iter().map(|row| Vec::from_iter(row.split('|'))).filter(|row| group.contains(row[0])) {
                reviewed.insert(row[0]);
                *codes.entry(row[1]).or_default() += 1;
            }
            let (all, reviewed) = (group.len(), reviewed.len());
            eprintln!("{name}: {all} runs, {} ended alone, {reviewed} needed a person: {codes:?}", all - reviewed);
            reviewed
        };
        count("started again", &repeated);
        People {
            open_runs: self.open.len(),
            of_open_runs: count("open at the loss", &self.open),
            of_new_runs: count("others", &new),
        }
    }
}
