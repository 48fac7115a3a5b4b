//! A payroll needs one decision for a closed account, and none when it is uploaded again.

use crate::harness::{until_review, with_one_worker};
use crate::steps::{Act, Failed, FakeRemote, RemoteError};
use saga_core::{RunOutcome, Saga, StepCx, all, saga, step};

const PEOPLE: u32 = 30;
const CLOSED_ACCOUNT: u32 = 12;

#[step(irreversible, retriable, idempotent(key), once(salary = person))]
pub async fn pay_salary(cx: &StepCx<FakeRemote>, person: u32) -> Result<u64, RemoteError> {
    let request = if person == CLOSED_ACCOUNT { "closed" } else { "salary" };
    cx.env().act(request, cx.key(), 1).await
}

#[saga(version = 1, owner = "hr")]
pub async fn payroll(cx: &mut Saga, people: u32) -> Result<(), Failed> {
    all!(cx, person in 0..people, at most 10 => {
        let _ = pay_salary(cx, person).or_duplicate().await?;
        Ok(())
    })
    .await?;
    Ok(())
}

#[test]
fn a_second_upload_pays_only_the_salary_that_was_skipped() {
    with_one_worker(|store, remote| async move {
        remote.script("closed", &[Act::Refuse]);
        let worker = store.worker(&remote, |builder| builder.saga::<payroll>()).await;
        let client = store.client();
        let first = worker.engine().start(payroll(PEOPLE)).await.unwrap();
        let review = until_review(&client, first.id()).await;
        client.skip(first.id(), review.review, "anna", "the account is closed").await.unwrap();
        assert!(matches!(first.outcome().await.unwrap(), RunOutcome::Completed(())));
        assert_eq!((remote.made("salary"), remote.made("closed")), (29, 0));

        let second = worker.engine().start(payroll(PEOPLE)).await.unwrap();
        assert!(matches!(second.outcome().await.unwrap(), RunOutcome::Completed(())));
        assert_eq!((remote.count("salary"), remote.made("closed")), (29, 1));
    });
}
