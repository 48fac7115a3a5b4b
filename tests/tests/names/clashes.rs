//! An engine never takes a saga, step or signal for another of the same name.

use crate::harness::{Harness, let_workers_run, outcome};
use saga_core::schedule::{Cron, Repeated, Skipped};
use saga_core::time::seconds;
use saga_core::{Engine, EngineBuilder, Environment, PlainFailure, RunOutcome, Saga, StepCx, child, part, saga, step};

macro_rules! account {
    ($region:ident) => {
        pub mod $region {
            use saga_core::{PlainFailure, Saga, Signal, StepCx, part, saga, signal, step};

            pub struct Account;

            #[derive(serde::Serialize, serde::Deserialize, Signal)]
            pub struct Approved;

            #[part]
            pub async fn approval(cx: &mut Saga) -> Result<(), PlainFailure> {
                signal::<Approved>(cx).forever().await;
                Ok(())
            }

            #[step(irreversible, idempotent)]
            pub async fn charge(_cx: &StepCx<Account>) -> Result<String, PlainFailure> {
                Ok(stringify!($region).to_owned())
            }

            #[saga(version = 1, owner = "payments", parts(approval))]
            pub async fn payment(cx: &mut Saga) -> Result<String, PlainFailure> {
                approval(cx).await?;
                Ok(charge(cx).await?.into_inner())
            }
        }
    };
}
account!(eu);
account!(us);

#[derive(Environment)]
struct Accounts {
    eu: eu::Account,
    us: us::Account,
}

fn worker(harness: &Harness) -> EngineBuilder<Accounts> {
    Engine::builder(harness.store.clone(), Accounts { eu: eu::Account, us: us::Account })
}

#[track_caller]
fn assert_names<T>(result: Result<T, impl ToString>, paths: [&str; 2]) {
    let message = result.err().unwrap().to_string();
    assert!(paths.iter().all(|path| message.contains(&format!("clashes::{path}`"))), "{message}");
}

const PAYMENTS: [&str; 2] = ["eu::payment", "us::payment"];
const APPROVALS: [&str; 2] = ["eu::Approved", "us::Approved"];

#[saga(version = 1, owner = "shop", parts(eu::approval, us::approval))]
pub async fn two_approvals(cx: &mut Saga) -> Result<(), PlainFailure> {
    eu::approval(cx).await?;
    us::approval(cx).await
}

#[part]
async fn pay_abroad(cx: &mut Saga) -> Result<String, PlainFailure> {
    Ok(child(cx, us::payment()).await?)
}

#[saga(version = 1, owner = "shop", parts(pay_abroad))]
pub async fn export(cx: &mut Saga) -> Result<String, PlainFailure> {
    pay_abroad(cx).await
}

mod fees {
    use super::{PlainFailure, StepCx, step};

    #[step(read_only, idempotent)]
    pub(super) async fn fee(_cx: &StepCx) -> Result<u64, PlainFailure> {
        Ok(1)
    }
}

/// Both steps have the same module and function name, as in two releases of one crate. Only their types differ.
fn with_two_fees(harness: &Harness) -> EngineBuilder<()> {
    mod fees {
        use super::{PlainFailure, StepCx, step};

        #[step(read_only, idempotent)]
        pub(super) async fn fee(_cx: &StepCx) -> Result<u64, PlainFailure> {
            Ok(2)
        }
    }

    #[saga(version = 1, owner = "shop")]
    async fn quote(cx: &mut Saga) -> Result<u64, PlainFailure> {
        Ok(*self::fees::fee(cx).await? + *fees::fee(cx).await?)
    }

    Engine::builder(harness.store.clone(), ()).saga::<quote>()
}

#[tokio::test(start_paused = true)]
async fn an_engine_with_a_clash_does_not_start() {
    let harness = Harness::new();
    assert_names(worker(&harness).saga::<two_approvals>().start().await, APPROVALS);
    assert_names(with_two_fees(&harness).start().await, ["fees::fee", "with_two_fees::fees::fee"]);
    assert_names(worker(&harness).saga::<eu::payment>().saga::<us::payment>().start().await, PAYMENTS);
    assert_names(worker(&harness).saga::<eu::payment>().saga::<export>().start().await, PAYMENTS);
}

#[saga(version = 1, owner = "shop", parts(us::approval))]
pub async fn approval_abroad(cx: &mut Saga) -> Result<(), PlainFailure> {
    us::approval(cx).await
}

#[saga(version = 1, owner = "shop", parts(eu::approval))]
pub async fn approvals_apart(cx: &mut Saga) -> Result<(), PlainFailure> {
    eu::approval(cx).await?;
    Ok(child(cx, approval_abroad()).await?)
}

#[tokio::test(start_paused = true)]
async fn a_child_keeps_the_signals_of_two_libraries_apart() {
    let harness = Harness::new();
    let message = worker(&harness).saga::<two_approvals>().start().await.unwrap_err().to_string();
    assert!(message.ends_with("if neither is yours, use one of them only in a child saga"), "{message}");
    worker(&harness).saga_with_children::<approvals_apart>().start().await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_namesake_is_neither_started_nor_sent() {
    let engine = worker(&Harness::new()).saga::<eu::payment>().start().await.unwrap();
    assert_names(engine.start(us::payment()).await, PAYMENTS);
    assert_names(engine.start(us::payment()).after(seconds(1)).await, PAYMENTS);
    let daily = Cron::new("0 9 * * *", "UTC", Skipped::Skip, Repeated::First).unwrap();
    assert_names(engine.schedule("daily", daily, us::payment()).await, PAYMENTS);
    assert_names(engine.start(eu::payment()).await.unwrap().send(us::Approved).await, APPROVALS);
    assert_names(engine.adopt(eu::payment()).received(&us::Approved).dry_run().await, APPROVALS);
}

#[saga(version = 2, owner = "payments", name = "payment", parts(eu::approval), continues = eu::payment)]
pub async fn successor(cx: &mut Saga) -> Result<String, PlainFailure> {
    eu::approval(cx).await?;
    Ok(eu::charge(cx).await?.into_inner())
}

#[tokio::test(start_paused = true)]
async fn a_later_version_continues_only_its_own_predecessor() {
    let harness = Harness::new();
    assert_names(worker(&harness).saga::<successor>().saga::<us::payment>().start().await, PAYMENTS);
    assert_names(worker(&harness).saga::<successor>().saga::<export>().start().await, PAYMENTS);
    let engine = worker(&harness).saga::<successor>().start().await.unwrap();
    assert_names(engine.start(us::payment()).await, PAYMENTS);
    engine.start(eu::payment()).await.unwrap();
}

/// Makes the calls of `eu::payment`, but has another fingerprint and another environment.
#[saga(version = 1, owner = "payments", name = "payment", parts(us::approval))]
pub async fn revised(cx: &mut Saga) -> Result<String, PlainFailure> {
    us::approval(cx).await?;
    let region = us::charge(cx).await?.into_inner();
    if region.is_empty() {
        return Ok("unknown".to_owned());
    }
    Ok(region)
}

#[tokio::test(start_paused = true)]
async fn a_revision_in_another_module_takes_over_and_is_rolled_back() {
    let harness = Harness::new();
    let old = worker(&harness).saga::<eu::payment>().start().await.unwrap();
    let run = old.start(eu::payment()).await.unwrap();
    let_workers_run().await;
    assert!(old.stop(seconds(1)).await);

    let new = worker(&harness).saga::<revised>().start().await.unwrap();
    let later = new.start(revised()).await.unwrap();
    run.send(eu::Approved).await.unwrap();
    assert_eq!(outcome!(run), RunOutcome::Completed("us".to_owned()));
    assert!(new.stop(seconds(1)).await);

    let _rolled_back = worker(&harness).saga::<eu::payment>().start().await.unwrap();
    later.send(us::Approved).await.unwrap();
    assert_eq!(outcome!(later), RunOutcome::Completed("eu".to_owned()));
}
