//! Journaled timestamps and UUIDs survive a restart, and each step receives its own field of the environment.

use crate::fixtures::{FakeRemote, RemoteError, reserve, settings, virtual_store};
use saga_core::time::millis;
use saga_core::{Engine, Environment, RunOutcome, Saga, StepCx, StepError, saga, step};
use std::sync::Arc;
use std::time::Duration;

#[derive(Clone, Environment)]
pub struct Services {
    remote: FakeRemote,
    mailer: Mailer,
}
#[derive(Clone, Default)]
pub struct Mailer(Arc<std::sync::Mutex<Vec<String>>>);

#[step(irreversible, idempotent(key), retriable)]
pub async fn mail(cx: &StepCx<Mailer>, text: &str) -> Result<(), RemoteError> {
    cx.env().0.lock().unwrap().push(format!("{} {text}", cx.key()));
    Ok(())
}

#[saga(version = 1, owner = "editors")]
pub async fn stamped(cx: &mut Saga) -> Result<(i64, uuid::Uuid), StepError<RemoteError>> {
    let at = saga_core::now(cx).await;
    let id = saga_core::new_uuid(cx).await;
    let _slot = reserve(cx, "a").await?;
    saga_core::sleep(cx, millis(1_200)).await;
    mail(cx, &format!("{} {id}", at.0)).await?;
    Ok((at.0, id))
}

#[tokio::test(start_paused = true)]
async fn journaled_values_survive_a_restart_and_steps_get_their_environments() {
    let store = virtual_store();
    let services = Services { remote: FakeRemote::default(), mailer: Mailer::default() };
    let start = || Engine::builder(store.clone(), services.clone()).saga::<stamped>().settings(settings()).start();
    let engine = start().await.unwrap();
    let run = engine.start(stamped()).await.unwrap().id();
    tokio::time::sleep(Duration::from_millis(200)).await;
    engine.stop(Duration::ZERO).await;
    drop(engine);
    let engine = start().await.unwrap();
    let run = engine.run::<stamped>(run).await.unwrap();
    let RunOutcome::Completed((at, id)) = run.outcome().await.unwrap() else { panic!("{run:?}") };
    assert_eq!(*services.mailer.0.lock().unwrap(), [format!("{}:4:mail {at} {id}", run.id())]);
    assert_eq!(services.remote.sent(), ["reserve"]);
}
