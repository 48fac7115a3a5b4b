//! The steps and sagas that most tests share: one step of each class, whose behaviour is scripted on the
//! [`FakeRemote`].

use saga_core::{CheckResult, Saga, StepCx, StepError, saga, step};
pub(crate) use saga_faults::{Act, FakeRemote, Look, RemoteError};

pub(crate) type Failed = StepError<RemoteError>;

/// Defines a step and its undo, which only send their names to the remote service. It takes the properties of
/// `#[step]`.
macro_rules! step_with_undo {
    ($step:ident($($input:ident: $type:ty),*), compensable(undo = $undo:ident $($more:tt)*), $($properties:tt)*) => {
        #[saga_core::step(compensable(undo = $undo $($more)*), $($properties)*)]
        pub async fn $step(cx: &saga_core::StepCx<FakeRemote>, $($input: $type),*) -> Result<u64, RemoteError> {
            cx.env().act(stringify!($step), cx.key(), 1).await
        }
        pub async fn $undo(cx: &saga_core::UndoCx<FakeRemote>, $($input: $type,)* _output: Option<&u64>) -> Result<(), RemoteError> {
            cx.env().act(stringify!($undo), cx.undo_key(), -1).await.map(drop)
        }
    };
}
pub(crate) use step_with_undo;

#[allow(deprecated, reason = "older programs pass a `StepCx` to an undo, and that must keep working")]
#[step(compensable(undo = unbook, retry(max_attempts = 3, initial_interval = "20ms")), idempotent(key), retry(max_attempts = 3, initial_interval = "20ms"), timeout = "20s")]
pub async fn book(cx: &StepCx<FakeRemote>, _item: &str) -> Result<u64, RemoteError> {
    cx.env().act("book", cx.key(), 1).await
}
pub async fn unbook(cx: &StepCx<FakeRemote>, _item: &str, _output: Option<&u64>) -> Result<(), RemoteError> {
    assert!(!cx.is_cancelled(), "an undo must not be cancelled");
    cx.env().act("unbook", cx.key(), -1).await.map(drop)
}

step_with_undo! {
    pay(_item: &str), compensable(undo = unpay, retry(max_attempts = 3, initial_interval = "20ms")),
    idempotent(key), retry(max_attempts = 3, initial_interval = "20ms"), timeout = "20s"
}

step_with_undo! {
    ship(_item: &str), compensable(undo = unship, retry(max_attempts = 3, initial_interval = "20ms")),
    idempotent(key), retry(max_attempts = 3, initial_interval = "20ms"), timeout = "20s"
}

// After an unknown outcome, an undo waits for the step's timeout. Tests that await such an undo use this step.
step_with_undo! {
    reserve(_item: &str), compensable(undo = unreserve),
    idempotent(key), retry(max_attempts = 3, initial_interval = "20ms"), timeout = "3s"
}

// The last step of most sagas here. Tests make it refuse to trigger an unwind.
step_with_undo! {
    close(_item: &str), compensable(undo = unclose),
    idempotent(key), retry(max_attempts = 3, initial_interval = "20ms"), timeout = "20s"
}

// Not idempotent, but has a check.
step_with_undo! {
    charge(_item: &str), compensable(undo = uncharge, retry(max_attempts = 3, initial_interval = "20ms")),
    verifiable(check = find_charge, settle = "1500ms", retry(max_attempts = 4, initial_interval = "100ms", max_interval = "300ms")),
    not_idempotent, retry(max_attempts = 5, initial_interval = "20ms"), timeout = "300ms"
}
pub async fn find_charge(cx: &StepCx<FakeRemote>, _item: &str) -> Result<CheckResult<u64>, RemoteError> {
    cx.env().look("charge", cx.effect_key()).await
}

// Not idempotent and has no check, so an unknown outcome opens a review.
step_with_undo! {
    send(_item: &str), compensable(undo = unsend),
    not_idempotent, unknown = review, owner = "clerks", retry(max_attempts = 5, initial_interval = "20ms"), timeout = "20s"
}

/// The pivot.
#[step(irreversible, idempotent(key), retry(max_attempts = 3, initial_interval = "20ms"), timeout = "20s")]
pub async fn publish(cx: &StepCx<FakeRemote>, _item: &str) -> Result<u64, RemoteError> {
    cx.env().act("publish", cx.key(), 1).await
}

/// Four idempotent steps that can be undone.
#[saga(version = 1, owner = "support")]
pub async fn four_steps(cx: &mut Saga, item: String) -> Result<u64, Failed> {
    book(cx, &item).await?;
    pay(cx, &item).await?;
    ship(cx, &item).await?;
    Ok(close(cx, &item).await?.into_inner())
}

/// The middle step is not idempotent, but has a check.
#[saga(version = 1, owner = "support")]
pub async fn charged(cx: &mut Saga, item: String) -> Result<u64, Failed> {
    book(cx, &item).await?;
    charge(cx, &item).await?;
    Ok(close(cx, &item).await?.into_inner())
}

/// The middle step is not idempotent, and has no check.
#[saga(version = 1, owner = "support")]
pub async fn posted(cx: &mut Saga, item: String) -> Result<u64, Failed> {
    book(cx, &item).await?;
    send(cx, &item).await?;
    Ok(close(cx, &item).await?.into_inner())
}

/// One step that can be undone, then the pivot.
#[saga(version = 1, owner = "support")]
pub async fn published(cx: &mut Saga, item: String) -> Result<u64, Failed> {
    book(cx, &item).await?;
    Ok(publish(cx, &item).await?.into_inner())
}

/// The middle step has a short timeout.
#[saga(version = 1, owner = "support")]
pub async fn reserved(cx: &mut Saga, item: String) -> Result<u64, Failed> {
    book(cx, &item).await?;
    reserve(cx, &item).await?;
    Ok(close(cx, &item).await?.into_inner())
}

/// Registers all sagas of this module.
pub(crate) fn common_sagas(builder: saga_core::EngineBuilder<FakeRemote>) -> saga_core::EngineBuilder<FakeRemote> {
    builder.saga::<four_steps>().saga::<charged>().saga::<posted>().saga::<published>().saga::<reserved>()
}

/// Returns an input for tests in which its value does not matter.
pub(crate) fn item() -> String {
    "a trip".to_owned()
}
