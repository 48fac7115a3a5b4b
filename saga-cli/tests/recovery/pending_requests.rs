//! Reviews about a request on which the service is still working, long after its quiet time.

use super::*;
use saga_core::time::hours;
use saga_core::{CheckResult, Saga, StepCx, StepError, UndoCx, saga, step};
use saga_faults::{Act, Look, RemoteError};

#[step(compensable(undo = remove), not_idempotent, verifiable(check = find), unknown = review)]
pub async fn launch(cx: &StepCx<FakeRemote>) -> Result<u64, RemoteError> {
    cx.env().act("launch", cx.key(), 1).await
}

pub async fn find(cx: &StepCx<FakeRemote>) -> Result<CheckResult<u64>, RemoteError> {
    cx.env().look("launch", cx.key()).await
}

pub async fn remove(cx: &UndoCx<FakeRemote>, _made: Option<&u64>) -> Result<(), RemoteError> {
    cx.env().act("remove", cx.undo_key(), -1).await.map(drop)
}

#[saga(version = 1, owner = "shop")]
pub async fn machine(cx: &mut Saga) -> Result<(), StepError<RemoteError>> {
    launch(cx).await?;
    Ok(())
}

#[tokio::test(start_paused = true)]
async fn the_review_warns_of_it_and_no_batch_concludes_that_it_has_failed() {
    let (store, bank) = (Arc::new(MemoryStore::with_clock(VirtualClock::start())), FakeRemote::default());
    let anna = OperatorClient::new(store.clone()).operator(person("anna", Role::Admin));
    let engine = Engine::builder(store, bank.clone()).saga::<machine>().start().await.unwrap();
    bank.script("launch", &[Act::LoseReply]);
    bank.looks("launch", &[Look::Pending]);
    let run = engine.start(machine()).await.unwrap().id();
    let assert_is_pending = async |is_pending: bool| {
        tokio::time::sleep(hours(1)).await;
        let review = anna.run(run, false).await.unwrap().questions.pop().unwrap();
        let warning = anna.review_warning(&review).await.unwrap();
        assert_eq!(warning.map(|text| text.contains("still working")), is_pending.then_some(true));
        for operation in [BatchOperation::MarkNotApplied, BatchOperation::Compensate] {
            assert_eq!(skipped(&preview(&anna, operation).await, "in progress"), usize::from(is_pending));
        }
    };
    assert_is_pending(false).await;
    anna.perform(&decide(run, Decision::Verify), "look it up").await.unwrap().unwrap();
    assert_is_pending(true).await;
    assert_eq!(bank.count("remove"), 0);
}
