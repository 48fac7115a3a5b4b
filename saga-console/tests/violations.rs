//! The reviews of a `once` conflict and of a leftover.

use crate::shop::{get, post, shop};
use saga_core::{Engine, RunOutcome, Saga, StepCx, StepError, StepOutput, UndoCx, saga, step, undo};
use saga_faults::{FakeRemote, RemoteError};

#[step(compensable(undo = unlock), idempotent(key), provisional, once(room))]
async fn lock(cx: &StepCx<FakeRemote>, room: u32) -> Result<u64, RemoteError> {
    Ok(cx.env().act("lock", cx.key(), 1).await? + u64::from(room))
}

async fn unlock(cx: &UndoCx<FakeRemote>, _room: u32, _made: StepOutput<'_, u64>) -> Result<(), RemoteError> {
    cx.env().act("unlock", cx.undo_key(), -1).await.map(drop)
}

#[saga(version = 1, owner = "support")]
async fn clean(cx: &mut Saga, unlocks: bool) -> Result<(), StepError<RemoteError>> {
    let locked = lock(cx, 12).await.ok();
    if let Some(locked) = locked.filter(|_| unlocks) {
        undo(cx, locked).await?;
    }
    Ok(())
}

#[tokio::test]
async fn an_operator_keeps_a_leftover_and_later_releases_its_claim() {
    let (shop, remote) = (shop().await, FakeRemote::default());
    let engine = Engine::builder(shop.store.clone(), remote.clone()).saga::<clean>().start().await.unwrap();
    let decide = async |unlocks: bool, fields: &[(&str, &str)]| {
        let run = engine.start(clean(unlocks)).await.unwrap();
        shop.open_review(run.id()).await;
        let url = format!("/runs/{}/reviews/1", run.id());
        let page = get(&shop.app, "anna operator", &url).await;
        let overview = get(&shop.app, "anna operator", "/").await.text;
        let phrase =
            if unlocks { "holds its <code>once</code> claim</a>" } else { "an effect that must not remain</a>" };
        assert!(overview.contains(phrase) && !overview.contains('`'), "{overview}");
        let seen = page.hidden("seen");
        let form = [fields, &[("seen", &seen), ("why", "checked")]].concat();
        post(&shop.app, "anna operator", &format!("{url}/decide"), &form).await.location();
        assert_eq!(run.outcome().await.unwrap(), RunOutcome::Completed(()));
        (run.id(), page)
    };

    let (holder, page) = decide(false, &[("action", "mark_applied"), ("output", "null"), ("confirm", "applied")]).await;
    assert!(page.text.contains("Keep it") && page.hidden("output") == "null", "{}", page.text);

    let (_, page) = decide(true, &[("action", "mark_undone"), ("confirm", "undone")]).await;
    assert!(page.text.contains(&format!("/runs/{holder}\">the run that holds the claim")), "{}", page.text);
    assert!(page.text.contains("Release the claim and send it"), "{}", page.text);
    let history = get(&shop.app, "anna operator", &format!("/runs/{holder}")).await.text;
    assert!(history.contains("holds its claim") && !history.contains("sent for the first time"), "{history}");
    assert_eq!(remote.sent(), ["lock", "lock", "unlock"]);
}
