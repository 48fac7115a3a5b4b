//! The steps and the sagas that most faults are played with: each class of step once, told by the remote how to behave.

use saga_core::{Found, Saga, StepCx, StepError, saga, step};
pub(crate) use saga_faults::{Act, FakeRemote, Look, RemoteError};

pub(crate) type Failed = StepError<RemoteError>;

/// A step and its undo that only send their names to the remote. The properties are those of `#[step]`.
macro_rules! step_with_undo {
    ($step:ident($($input:ident: $type:ty),*), compensable(undo = $undo:ident $($more:tt)*), $($properties:tt)*) => {
        #[saga_core::step(compensable(undo = $undo $($more)*), $($properties)*)]
        pub async fn $step(cx: &saga_core::StepCx<FakeRemote>, $($input: $type),*) -> Result<u64, RemoteError> {
            cx.env().act(stringify!($step), cx.key(), 1).await
        }
        pub async fn $undo(cx: &saga_core::UndoCx<FakeRemote>, $($input: $type,)* _made: Option<&u64>) -> Result<(), RemoteError> {
            cx.env().act(stringify!($undo), cx.undo_key(), -1).await.map(drop)
        }
    };
}
pub(crate) use step_with_undo;

#[allow(deprecated, reason = "an undo may take the context of a step, as in older programs")]
#[step(compensable(undo = unbook, retry(times = 3, base = "20ms")), idempotent(key), retry(times = 3, base = "20ms"), timeout = "20s")]
pub async fn book(cx: &StepCx<FakeRemote>, _what: &str) -> Result<u64, RemoteError> {
    cx.env().act("book", cx.key(), 1).await
}
pub async fn unbook(cx: &StepCx<FakeRemote>, _what: &str, _made: Option<&u64>) -> Result<(), RemoteError> {
    assert!(!cx.is_cancelled(), "no cancel reaches an undo");
    cx.env().act("unbook", cx.key(), -1).await.map(drop)
}

step_with_undo! {
    pay(_what: &str), compensable(undo = unpay, retry(times = 3, base = "20ms")),
    idempotent(key), retry(times = 3, base = "20ms"), timeout = "20s"
}

step_with_undo! {
    ship(_what: &str), compensable(undo = unship, retry(times = 3, base = "20ms")),
    idempotent(key), retry(times = 3, base = "20ms"), timeout = "20s"
}

// The last word of most sagas here: refused, it unwinds them.
step_with_undo! {
    close(_what: &str), compensable(undo = unclose),
    idempotent(key), retry(times = 3, base = "20ms"), timeout = "20s"
}

// Not idempotent, and can be looked up.
step_with_undo! {
    charge(_what: &str), compensable(undo = uncharge, retry(times = 3, base = "20ms")),
    verifiable(check = find_charge, settle = "1500ms", retry(times = 4, base = "100ms", cap = "300ms")),
    not_idempotent, retry(times = 5, base = "20ms"), timeout = "300ms"
}
pub async fn find_charge(cx: &StepCx<FakeRemote>, _what: &str) -> Result<Found<u64>, RemoteError> {
    cx.env().look("charge", cx.effect_key()).await
}

// Not idempotent, and nobody but a person can find out.
step_with_undo! {
    send(_what: &str), compensable(undo = unsend),
    not_idempotent, unknown = review, owner = "clerks", retry(times = 5, base = "20ms"), timeout = "20s"
}

/// The pivot.
#[step(irreversible, idempotent(key), retry(times = 3, base = "20ms"), timeout = "20s")]
pub async fn publish(cx: &StepCx<FakeRemote>, _what: &str) -> Result<u64, RemoteError> {
    cx.env().act("publish", cx.key(), 1).await
}

/// Three effects and a close.
#[saga(version = 1, owner = "desk")]
pub async fn four(cx: &mut Saga, what: String) -> Result<u64, Failed> {
    book(cx, &what).await?;
    pay(cx, &what).await?;
    ship(cx, &what).await?;
    Ok(close(cx, &what).await?.into_inner())
}

/// One effect, one that can be looked up, and a close.
#[saga(version = 1, owner = "desk")]
pub async fn charged(cx: &mut Saga, what: String) -> Result<u64, Failed> {
    book(cx, &what).await?;
    charge(cx, &what).await?;
    Ok(close(cx, &what).await?.into_inner())
}

/// One effect, one that nobody can look up, and a close.
#[saga(version = 1, owner = "desk")]
pub async fn posted(cx: &mut Saga, what: String) -> Result<u64, Failed> {
    book(cx, &what).await?;
    send(cx, &what).await?;
    Ok(close(cx, &what).await?.into_inner())
}

/// One effect, and the pivot.
#[saga(version = 1, owner = "desk")]
pub async fn published(cx: &mut Saga, what: String) -> Result<u64, Failed> {
    book(cx, &what).await?;
    Ok(publish(cx, &what).await?.into_inner())
}

/// All of them.
pub(crate) fn all(builder: saga_core::EngineBuilder<FakeRemote>) -> saga_core::EngineBuilder<FakeRemote> {
    builder.saga::<four>().saga::<charged>().saga::<posted>().saga::<published>()
}

/// What a run is about, where it does not matter.
pub(crate) fn what() -> String {
    "a trip".to_owned()
}
