//! What happens to the steps of a part or of branches that fail half-way: [`undo_on_error!`](crate::undo_on_error) undoes
//! them, and [`Compound`] lets the simulator see where a body keeps them.

use saga_model::exchange::{Saga, Scope};
use std::sync::Arc;

/// Runs a block, and undoes the block's own steps if it returns `Err`. Only then does the body go on.
///
/// An `Err` from a step or a child means that no effect is left. An `Err` from a part, `join!`, `all!` or `first!` does not: the
/// steps that have completed stay until the whole saga is undone. Wrap the call in this macro before you retry it, or go on in
/// another way.
///
/// The block is written like a branch of [`join!`](crate::join): it ends in a `Result` with the saga's error, and `?` and `return` leave
/// the block. An effect that cannot be undone may only come where the block can no longer fail. Only inside `#[saga]` and `#[part]`.
///
/// ```
/// # use saga_core::{PlainFailure, Saga, StepCx, saga, sleep, step, time::hours, undo_on_error};
/// # #[step(compensable(undo = cancel), idempotent)]
/// # pub async fn book(_cx: &StepCx, _what: &str) -> Result<u64, PlainFailure> { Ok(1) }
/// # pub async fn cancel(_: &StepCx, _what: &str, _made: Option<&u64>) -> Result<(), PlainFailure> { Ok(()) }
/// #[saga(version = 1, owner = "travel desk")]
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

/// Collects the calls of a part or of branches whose error the body handles. Used by generated code.
#[derive(Debug)]
pub struct Compound {
    saga: Saga,
    scope: Arc<Scope>,
}

impl Compound {
    /// Collects the calls that are made with this handle from now on.
    pub fn begin(saga: &mut Saga) -> Compound {
        let scope = saga.exchange.enter_scope();
        Compound { saga: saga.branch(), scope }
    }

    /// Passes the result on.
    ///
    /// # Errors
    /// When it is given one.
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
