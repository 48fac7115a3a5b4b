//! The order of undos, and the data that an undo receives.

use crate::harness::{START, on_all_stores, row, until_sent, until_state, with_manual_clock, with_three_workers};
use crate::registry::{Fault, elsewhere, here};
use crate::steps::*;
use saga_core::store::RunRow;
use saga_core::time::seconds;
use saga_core::{EngineBuilder, RunId, RunOutcome, Saga, Signal, StepCx, StepError, saga, signal, step};
use saga_faults::intercept::Interceptor;
use serde::{Deserialize, Serialize};
use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

pub(crate) const FAULTS: &[Fault] = &[
    Fault {
        number: 15,
        source: "apache/incubator-seata#5666",
        symptom: "Two updates of one row cannot be undone: the older one is undone first, and hits a conflict.",
        behaviour: "Undos run in reverse journal order, regardless of timestamps.",
        tests: &[here![undos_follow_journal_order_not_timestamps]],
        needs: None,
    },
    Fault {
        number: 16,
        source: "camunda/camunda#14920",
        symptom: "Compensation schedules all undos at once, and workers execute them in any order.",
        behaviour: "An undo starts only after the previous undo is recorded, even across workers and kills.",
        tests: &[here![undos_stay_sequential_when_their_worker_is_killed]],
        needs: None,
    },
    Fault {
        number: 17,
        source: "oxidecomputer/omicron#3894",
        symptom: "An undo reads the output of a step that is not part of its saga. The bug is noticed only during a \
                  real failure.",
        behaviour: "Such code does not compile. An undo receives the inputs and output of its own step, and evidence \
                    cannot be forged.",
        tests: &[
            here![failure_at_any_step_undoes_the_earlier_steps],
            elsewhere!["tests/tests/compile.rs": invalid_programs_fail_with_the_expected_errors],
        ],
        needs: None,
    },
    Fault {
        number: 18,
        source: "discovery-ukraine/saga-lara-flow#60",
        symptom: "The list of steps to undo is read from a lagging replica. It is incomplete, so some steps stay \
                  applied.",
        behaviour: "The engine decides what to undo only from the journal and the claim. It never uses a run listing \
                    or a run summary, which may be stale.",
        tests: &[here![unwind_ignores_a_stale_run_summary]],
        needs: None,
    },
];

#[derive(Debug, Clone, Serialize, Deserialize, Signal)]
pub struct Go;

/// Compares and swaps a value for the run. The undo fails if the value has changed since.
#[step(compensable(undo = restore, retry(max_attempts = 1)), idempotent, timeout = "20s")]
pub async fn set(cx: &StepCx<FakeRemote>, from: &str, to: &str) -> Result<u64, RemoteError> {
    cx.env().change(&cx.run().to_string(), (!from.is_empty()).then_some(from), to)?;
    Ok(0)
}
pub async fn restore(cx: &StepCx<FakeRemote>, from: &str, to: &str, _output: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().change(&cx.run().to_string(), Some(to), from)
}

#[saga(version = 1, owner = "support")]
pub async fn setting(cx: &mut Saga, item: String) -> Result<u64, Failed> {
    set(cx, "", "1").await?;
    set(cx, "1", "2").await?;
    let _ = signal::<Go>(cx).within(seconds(600)).await;
    set(cx, "2", "3").await?;
    Ok(close(cx, &item).await?.into_inner())
}

fn sagas(builder: EngineBuilder<FakeRemote>) -> EngineBuilder<FakeRemote> {
    builder.saga::<setting>()
}

/// apache/incubator-seata#5666. The clock is first stopped, and then moves backwards between two steps.
#[test]
pub(crate) fn undos_follow_journal_order_not_timestamps() {
    with_manual_clock(|store, remote| async move {
        remote.always("close", Act::Refuse);
        let _workers = store.workers(&remote, sagas).await;
        let client = store.client();
        for back in [Duration::ZERO, Duration::from_secs(5)] {
            let run = client.start(setting(item())).await.unwrap();
            until_state(&client, run.id(), "waiting").await;
            store.manual_clock().set(saga_core::Timestamp(START.0 - i64::try_from(back.as_micros()).unwrap()));
            run.send(Go).await.unwrap();
            let refused = RunOutcome::Refused(StepError::Failed(RemoteError::Refused));
            assert_eq!(run.outcome().await.unwrap(), refused);
            assert_eq!(remote.value(&run.id().to_string()).as_deref(), Some(""), "all changes were reverted");
        }
    });
}

/// camunda/camunda#14920. The worker is killed in the middle of the second undo.
#[test]
pub(crate) fn undos_stay_sequential_when_their_worker_is_killed() {
    with_three_workers(|store, remote| async move {
        let store = store.short_leases();
        remote.always("close", Act::Refuse);
        remote.script("unship", &[Act::Slow(Duration::from_millis(400))]);
        remote.script("unpay", &[Act::Hang]);
        let mut workers = store.workers(&remote, common_sagas).await;
        let client = store.client();
        let run = client.start(four_steps(item())).await.unwrap();
        until_sent(&remote, "unpay", 1).await;
        let holder = row(&client, run.id()).await.worker.unwrap();
        let index = workers.iter().position(|worker| *worker.engine().worker() == holder).unwrap();
        workers.remove(index).kill();
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
        let undos: Vec<_> = remote.requests().into_iter().filter(|sent| sent.step.starts_with("un")).collect();
        let names: Vec<_> = undos.iter().map(|undo| undo.step).collect();
        assert_eq!(names, ["unship", "unpay", "unpay", "unbook"]);
        for pair in undos.windows(2) {
            assert!(pair[0].ended.is_none_or(|ended| ended <= pair[1].began), "{pair:?}");
        }
        assert!(remote.effects().is_empty());
    });
}

/// oxidecomputer/omicron#3894: a correct saga fails at each of its steps in turn.
#[test]
pub(crate) fn failure_at_any_step_undoes_the_earlier_steps() {
    on_all_stores(|store, _| async move {
        let steps = ["book", "pay", "ship", "close"];
        for (index, failing) in steps.into_iter().enumerate() {
            let remote = FakeRemote::default();
            remote.always(failing, Act::Refuse);
            let workers = store.workers(&remote, common_sagas).await;
            let run = store.client().start(four_steps(item())).await.unwrap();
            assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
            let mut expected: Vec<String> = steps[..=index].iter().map(|step| (*step).to_owned()).collect();
            expected.extend(steps[..index].iter().rev().map(|step| format!("un{step}")));
            assert_eq!(remote.sent(), expected);
            assert!(remote.effects().is_empty());
            crate::harness::stop_all(workers).await;
        }
    });
}

/// A lagging replica, which keeps returning the first summary that it read for each run.
#[derive(Default)]
struct Replica(Mutex<HashMap<RunId, RunRow>>);

impl Interceptor for Replica {
    fn run_summary(&self, row: Option<RunRow>) -> Option<RunRow> {
        row.map(|row| self.0.lock().unwrap().entry(row.run).or_insert(row).clone())
    }
}

/// discovery-ukraine/saga-lara-flow#60.
#[test]
pub(crate) fn unwind_ignores_a_stale_run_summary() {
    on_all_stores(|store, remote| async move {
        remote.always("close", Act::Refuse);
        let client = store.client();
        let run = client.start(four_steps(item())).await.unwrap();
        let lagging = store.clone().intercepted_by(&Arc::new(Replica::default()));
        // Read the run before it starts, so that the replica always returns that state.
        lagging.open().run(run.id()).await.unwrap();
        let _workers = lagging.workers(&remote, common_sagas).await;
        assert!(matches!(run.outcome().await.unwrap(), RunOutcome::Refused(_)));
        assert_eq!(remote.sent()[4..], ["unship", "unpay", "unbook"]);
        assert_eq!(
            lagging.client().run::<four_steps>(run.id()).await.unwrap().status().await.unwrap().state.name(),
            "running"
        );
    });
}
