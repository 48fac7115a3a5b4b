//! Partial failure of a part or of branches. [`undo_on_error!`](crate::undo_on_error) undoes their completed steps.
//! [`Compound`] lets the simulator detect a body that handles the error but leaves those steps in effect.

use saga_model::exchange::{Saga, Scope};
use std::sync::Arc;

/// Runs a block and, if it returns `Err`, undoes the block's steps before the body continues.
///
/// An `Err` from a step or a child means that it left no effect. An `Err` from a part, `join!`, `all!` or `first!`
/// gives no such guarantee: their completed steps stay in effect until the whole saga is undone. Wrap such a call in
/// this macro before you retry it or fall back to an alternative.
///
/// The block is written like a branch of [`join!`](crate::join): it evaluates to a `Result` with the saga's error type,
/// and `?` and `return` leave only the block. It can contain steps, waits, parts and branches. If it returns `Ok`, its
/// steps become ordinary steps of the run. The macro works only inside `#[saga]` and `#[part]`.
///
/// ```
/// # use saga_core::{PlainFailure, Saga, StepCx, saga, sleep, step, time::hours, undo_on_error};
/// # #[step(compensable(undo = cancel), idempotent)]
/// # pub async fn book(_cx: &StepCx, _what: &str) -> Result<u64, PlainFailure> { Ok(1) }
/// # pub async fn cancel(_: &StepCx, _what: &str, _made: Option<&u64>) -> Result<(), PlainFailure> { Ok(()) }
/// #[saga(version = 1, owner = "travel")]
/// pub async fn trip(cx: &mut Saga) -> Result<(), PlainFailure> {
///     let by_air = undo_on_error!(cx, {
///         book(cx, "flight").await?;
///         book(cx, "hotel").await?;
///         Ok(())
///     })
///     .await;
///     if by_air.is_err() {
///         book(cx, "night train").await?;
///     }
///     Ok(())
/// }
/// ```
///
/// # What the block may do
///
/// - A call that cannot be undone is allowed only where the block can no longer fail. The exception is a `no_undo` step
///   without a check or `unknown = review`, which is allowed anywhere and is not undone.
/// - A block that calls a step must not assign to an outer variable, because the change would outlive the undo. A
///   method that changes such a variable gets the warning `outlives_branch`.
///
/// # Other ways to handle a partial failure
///
/// If a saga continues after a part or a branch has failed partway, the compiler warns (`half_done`), and the simulator
/// reports it. This macro is one of four fixes:
///
/// | to | write |
/// | --- | --- |
/// | undo the completed steps | `undo_on_error!` |
/// | undo all branches of [`all!`](crate::all) when one fails | `fail fast` |
/// | choose which branches to undo | end each branch with `Ok(step(cx, ..).await)`, then `undo` the unwanted results |
/// | keep the effects | `allow(half_done)`, which also disables the simulator's check |
#[macro_export]
macro_rules! undo_on_error {
    ($saga:ident, $block:block $(,)?) => {{
        let mut race = $crate::authoring::Race::new($saga);
        let handle = race.handle();
        race.add(async {
            let mut handle = handle;
            #[allow(unused_variables)]
            let $saga = &mut handle;
            let ended: ::core::result::Result<_, __SagaError> = $block;
            #[allow(unreachable_code)]
            ended
        });
        race.undone_on_error()
    }};
}

/// Collects the calls made by a part or by branches, in case the body handles their error. Used by generated code.
#[derive(Debug)]
pub struct Compound {
    saga: Saga,
    scope: Arc<Scope>,
}

impl Compound {
    /// Starts collecting the calls that are made through `saga`.
    pub fn begin(saga: &mut Saga) -> Compound {
        let scope = saga.exchange.enter_scope();
        Compound { saga: Saga { exchange: saga.exchange.clone() }, scope }
    }

    /// Returns `result` unchanged, and marks the collected calls as failed if it is an error.
    pub fn end<T, E>(self, result: Result<T, E>) -> Result<T, E> {
        if result.is_err() {
            self.saga.exchange.note_failed(self.scope.take_calls());
        }
        result
    }
}

impl Drop for Compound {
    fn drop(&mut self) {
        self.scope.close();
    }
}
