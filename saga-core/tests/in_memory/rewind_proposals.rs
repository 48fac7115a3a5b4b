//! Rewind proposals in both stored forms: operator state, and the audit records that earlier releases wrote.

use crate::custom_store::CustomStore;
use crate::{Go, admin, let_workers_run};
use saga_core::operator::{Answer, Operator, OperatorAction, RewindPreview};
use saga_core::shards::{ShardTable, Shards};
use saga_core::store::audit::AuditFilter;
use saga_core::store::{MemoryStore, OperatorStore, ReviewFilter};
use saga_core::{CallNumber, Engine, PlainFailure, RunId, Saga, StepCx, StepOutput, UndoCx, saga, signal, step};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

#[step(compensable(undo = refund), idempotent, approval = "two")]
pub async fn charge(_cx: &StepCx) -> Result<(), PlainFailure> {
    Ok(())
}

pub async fn refund(_cx: &UndoCx, _made: StepOutput<'_, ()>) -> Result<(), PlainFailure> {
    Ok(())
}

#[saga(version = 1, owner = "shop")]
pub async fn order(cx: &mut Saga) -> Result<(), PlainFailure> {
    charge(cx).await?;
    signal::<Go>(cx).forever().await;
    Ok(())
}

async fn start_orders(store: Arc<dyn OperatorStore>, count: usize) -> (Engine, Vec<RunId>) {
    let (engine, mut runs) = (Engine::builder(store, ()).saga::<order>().start().await.unwrap(), Vec::new());
    for _ in 0..count {
        runs.push(engine.start(order()).tenant("acme").await.unwrap().id());
    }
    let_workers_run().await;
    (engine, runs)
}

async fn preview(operator: &Operator, run: RunId) -> RewindPreview {
    let (call, _) = operator.rewind_targets(run).await.unwrap()[0];
    operator.preview_rewind(run, call).await.unwrap()
}

async fn rewind(operator: &Operator, run: RunId) -> Answer {
    operator.rewind(&preview(operator, run).await, "wrong card").await.unwrap()
}

async fn propose(operator: &Operator, run: RunId) {
    let answer = rewind(operator, run).await;
    let proposal = preview(operator, run).await.proposed.unwrap();
    assert_eq!((answer, proposal.why.as_str()), (Answer::Proposed { at: proposal.at }, "wrong card"));
}

async fn withdraw(operator: &Operator, run: RunId) {
    let to: CallNumber = preview(operator, run).await.to;
    operator
        .perform(&OperatorAction::WithdrawRewind { run, to, seen_proposal: None }, "a mistake")
        .await
        .unwrap()
        .unwrap();
}

async fn listed(operator: &Operator) -> Vec<RunId> {
    let rewinds = operator.rewinds_awaiting_approval(&ReviewFilter::default()).await.unwrap();
    rewinds.into_iter().map(|(row, _)| row.run).collect()
}

async fn stored(store: &MemoryStore) -> Vec<(String, String)> {
    store.operator_state().unwrap().states_from("", 1_000).await.unwrap()
}

async fn complete(engine: &Engine, run: RunId) {
    engine.run::<order>(run).await.unwrap().send(Go).await.unwrap();
    let_workers_run().await;
}

/// Returns an operator that writes only audit records, as earlier releases do.
fn without_state(store: &Arc<MemoryStore>, name: &str) -> Operator {
    admin(Arc::new(CustomStore(store.clone())), name)
}

#[tokio::test(start_paused = true)]
async fn a_proposal_is_stored_until_it_is_withdrawn_or_approved() {
    let store = Arc::new(MemoryStore::new());
    let (_engine, runs) = start_orders(store.clone(), 1).await;
    let (anna, bert, run) = (admin(store.clone(), "anna"), admin(store.clone(), "bert"), runs[0]);
    propose(&anna, run).await;
    let proposal = preview(&bert, run).await;
    let (to, calls, at) = (proposal.to, proposal.calls, proposal.proposed.unwrap().at);
    let json =
        format!(r#"{{"to":{to},"step":"charge","calls":{calls},"by":"anna","at":"{at}","reason":"wrong card"}}"#);
    let expected =
        (format!("operator-state run {run}"), format!(r#"{{"run":"{run}","states":{{"rewind_proposals":[{json}]}}}}"#));
    assert_eq!(stored(&store).await, [expected]);
    assert_eq!((listed(&anna).await, listed(&bert).await), (vec![], vec![run]));

    withdraw(&anna, run).await;
    assert_eq!((stored(&store).await, listed(&bert).await), (vec![], vec![]));
    propose(&anna, run).await;
    assert!(matches!(rewind(&bert, run).await, Answer::Done { .. }));
    assert_eq!((stored(&store).await, listed(&bert).await), (vec![], vec![]));

    let entries = store.audit(AuditFilter::default(), 0, 9).await.unwrap();
    let log: Vec<_> =
        entries.into_iter().map(|entry| (entry.recorded.deed.action, entry.recorded.deed.detail)).collect();
    let actions = ["propose_going_back", "withdraw_going_back", "propose_going_back", "go_back"];
    assert_eq!(log, actions.map(|action| (action.to_owned(), format!("to call {to} (charge), of {calls} calls"))));
}

#[tokio::test(start_paused = true)]
async fn both_forms_can_be_listed_approved_and_withdrawn_by_both_clients() {
    for (proposer_has_state, decider_has_state) in [(false, false), (false, true), (true, false)] {
        let store = Arc::new(MemoryStore::new());
        let (_engine, runs) = start_orders(store.clone(), 2).await;
        let person = |name, has_state| if has_state { admin(store.clone(), name) } else { without_state(&store, name) };
        let (anna, bert) = (person("anna", proposer_has_state), person("bert", decider_has_state));
        propose(&anna, runs[0]).await;
        propose(&anna, runs[1]).await;
        assert_eq!(listed(&bert).await, [runs[1], runs[0]]);
        withdraw(&bert, runs[0]).await;
        assert!(matches!(rewind(&bert, runs[1]).await, Answer::Done { .. }));
        assert_eq!(listed(&person("carl", true)).await, []);
    }
}

#[tokio::test(start_paused = true)]
async fn a_proposal_that_an_earlier_release_replaced_still_needs_two_people() {
    let store = Arc::new(MemoryStore::new());
    let (_engine, runs) = start_orders(store.clone(), 1).await;
    propose(&admin(store.clone(), "anna"), runs[0]).await;
    withdraw(&without_state(&store, "anna"), runs[0]).await;
    propose(&without_state(&store, "bert"), runs[0]).await;
    assert!(!rewind(&admin(store.clone(), "bert"), runs[0]).await.is_accepted());
}

#[tokio::test(start_paused = true)]
async fn more_than_100_proposals_are_listed() {
    let store = Arc::new(MemoryStore::new());
    let ((_engine, runs), anna) = (start_orders(store.clone(), 101).await, admin(store.clone(), "anna"));
    for run in runs {
        propose(&anna, run).await;
    }
    assert_eq!(listed(&admin(store, "bert")).await.len(), 101);
}

#[tokio::test(start_paused = true)]
async fn proposals_of_ended_runs_are_removed_through_shards() {
    let table = r#"{"shards": [{"name": "a", "address": "a"}, {"name": "b", "address": "b", "tenants": ["acme"]}]}"#;
    let open = async |_: &str| Ok::<_, Infallible>(MemoryStore::new());
    let shards: Shards<MemoryStore> = ShardTable::from_json(table).unwrap().open(open).await.unwrap();
    let (shard, person) = (shards.of("acme"), |name| admin(Arc::new(shards.view()), name));
    let (engine, runs) = start_orders(Arc::new(shard.clone()), 3).await;
    propose(&person("anna"), runs[0]).await;
    complete(&engine, runs[0]).await;
    assert_eq!((stored(shard).await.len(), listed(&person("bert")).await), (1, vec![]));

    propose(&person("anna"), runs[1]).await;
    propose(&person("anna"), runs[2]).await;
    assert_eq!((stored(shard).await.len(), listed(&person("bert")).await), (2, vec![runs[2], runs[1]]));
    assert!(matches!(rewind(&person("bert"), runs[2]).await, Answer::Done { .. }));
    complete(&engine, runs[1]).await;
    person("anna").perform(&OperatorAction::Purge { ended_for: Duration::ZERO }, "retention").await.unwrap().unwrap();
    assert_eq!(stored(shard).await, []);
}

#[tokio::test(start_paused = true)]
async fn refused_attempts_do_not_hide_accepted_records() {
    let store = Arc::new(MemoryStore::new());
    let (_engine, runs) = start_orders(store.clone(), 1).await;
    let (anna, bert, run) = (admin(store.clone(), "anna"), admin(store.clone(), "bert"), runs[0]);
    let to = preview(&anna, run).await.to;
    propose(&anna, run).await;
    withdraw(&anna, run).await;
    for _ in 0..100 {
        assert!(!anna.withdraw_rewind(run, to, "").await.unwrap().is_accepted());
    }
    assert_eq!((preview(&bert, run).await.proposed, listed(&bert).await), (None, vec![]));
    assert!(matches!(rewind(&bert, run).await, Answer::Proposed { .. }));

    for _ in 0..1_000 {
        anna.start_again(run, "{}", None, "").await.unwrap().unwrap_err();
    }
    anna.start_again(run, "{}", None, "other card").await.unwrap().unwrap();
    assert_eq!(anna.restarts(run).await.unwrap().len(), 1);
    assert_eq!(anna.run(run, false).await.unwrap().deeds.last().unwrap().deed.why, "other card");
}
