//! Racing branches: [`first!`](crate::first), and [`all!`](crate::all) with `fail fast`.
//!
//! The driver gives a body the results of its calls one at a time, in journal order, so a replay picks the same winner.

use super::join::All;
use super::waits::{Wait, ask, nothing};
use saga_model::exchange::{RequestKind, Saga, Scope};
use saga_model::run::CallNumber;
use std::future::poll_fn;
use std::marker::PhantomData;
use std::sync::Arc;

/// Runs two to eight branches concurrently, and returns the result of the first to finish, whether `Ok` or `Err`.
///
/// The blocks are written as in [`join!`](crate::join), and must all have the same type. The winner's effects stay,
/// even if it returns `Err`. The other branches lose, and are undone before the body continues.
///
/// `first!(cx, item in items => { .. })` runs one branch per item, and returns `Ok(None)` if there are no items. The
/// macro works only inside `#[saga]` and `#[part]`.
///
/// ```
/// # use saga_core::{PlainFailure, Saga, Signal, first, saga, signal, sleep, time::days};
/// # #[derive(serde::Serialize, serde::Deserialize, Signal)]
/// # pub struct Paid(u64);
/// #[saga(version = 1, owner = "billing")]
/// pub async fn invoice(cx: &mut Saga) -> Result<u64, PlainFailure> {
///     first!(cx, { Ok(signal::<Paid>(cx).forever().await.0) }, {
///         sleep(cx, days(3)).await;
///         Err(PlainFailure::refused("not paid in time"))
///     })
///     .await
/// }
/// ```
///
/// # The winner
///
/// The winner is decided by when events happened, not by when a worker sees them. Above, a payment on day two beats the
/// timeout on day three, even if no worker ran for a week. A person's answer counts from when it was given.
///
/// # The losers
///
/// | a losing branch has | the engine |
/// | --- | --- |
/// | a wait | ends the wait. A later wait can still receive the signal |
/// | a signal that it has received | does not return it to the inbox, so no other wait receives it |
/// | an unsent step | does not send it |
/// | a step in flight | sets `cx.is_cancelled()`, waits for the outcome, and retries only a request that the service reports as in progress |
/// | a step in doubt | resolves the doubt as in an unwind |
/// | completed steps and children | undoes them in reverse order, except `no_undo` steps |
///
/// # Rules for a branch that can lose
///
/// A losing branch is undone, so the compiler rejects anything that would outlast the undo:
///
/// - an irreversible step, a `verifiable` step without an undo, or `start_detached`, even in a child or its
///   descendants;
/// - consuming evidence or a `Reply` from outside the branch;
/// - assigning to an outer variable, if the branch calls a step;
/// - `answer_request` or `publish_state` after a compensable step.
///
/// A `no_undo` step is allowed, unless it has a check or declares `unknown = review`.
///
/// Suppose that a step after the race declares `requires(screen)`. A call of `screen` inside the race satisfies that
/// only if every branch completes it, because any branch may win.
#[macro_export]
#[doc(alias("select", "race"))]
macro_rules! first {
    (@each $saga:ident, $item:pat in $items:expr => $branch:block) => {{
        let mut race = $crate::authoring::Race::new($saga);
        for item in $items {
            let given = $crate::authoring::Given::new(race.handle(), item);
            race.add(async {
                let (mut handle, item) = given.take();
                #[allow(unused_variables)]
                let $saga = &mut handle;
                let $item = item;
                let ended: ::core::result::Result<_, __SagaError> = $branch;
                #[allow(unreachable_code)]
                ended
            });
        }
        race
    }};
    // `#[saga]` gives `$output` and `$checked` the span of each branch's end, so that type errors point there.
    (@each_of $saga:ident, $($output:ident => $checked:expr => $branch:block),+) => {{
        let mut race = $crate::authoring::Race::new($saga);
        $(
            let given = $crate::authoring::Given::new(race.handle(), race.output());
            race.add(async {
                let (mut handle, output) = given.take();
                #[allow(unused_variables)]
                let $saga = &mut handle;
                #[allow(unused_variables, clippy::diverging_sub_expression)]
                let ended: ::core::result::Result<_, __SagaError> = $branch;
                #[allow(unreachable_code)]
                let $output = output.of(ended);
                #[allow(unreachable_code)]
                $checked
            });
        )+
        race.first()
    }};
    ($saga:ident, $($branch:block),+ $(,)?) => {
        $crate::first!(@each_of $saga, $(branch => branch.same_type() => $branch),+)
    };
    ($saga:ident, $item:pat in $items:expr => $branch:block) => {
        $crate::first!(@each $saga, $item in $items => $branch).first_if_any()
    };
}

/// The branches of a race. Used by generated code.
#[derive(Debug)]
pub struct Race<'a, T, E> {
    saga: Saga,
    branches: All<'a, T, E>,
    /// The calls of each branch.
    scopes: Vec<Arc<Scope>>,
}

impl<'a, T: Send + 'a, E: Send + 'a> Race<'a, T, E> {
    /// Creates a race without branches.
    pub fn new(saga: &mut Saga) -> Self {
        Race { saga: Saga { exchange: saga.exchange.clone() }, branches: All::at_most(usize::MAX), scopes: Vec::new() }
    }

    /// Returns the handle for the next branch to be added.
    pub fn handle(&mut self) -> Saga {
        let (exchange, scope) = self.saga.branch().exchange.scoped();
        self.scopes.push(scope);
        Saga { exchange }
    }

    /// Returns a marker for the branches' output type.
    pub fn output(&self) -> RaceOutput<T, ()> {
        RaceOutput((), PhantomData)
    }

    /// Adds a branch.
    pub fn add(&mut self, future: impl Future<Output = Result<T, E>> + Send + 'a) {
        self.branches.add(future);
    }

    /// Returns the result of the first branch to finish. Never completes if there are no branches.
    pub fn first(mut self) -> Wait<'a, Result<T, E>> {
        Box::pin(async move {
            match self.run_until(usize::MAX, |_| true).await {
                Some(result) => result,
                None => std::future::pending().await,
            }
        })
    }

    /// Like [`Race::first`], but returns `Ok(None)` if there are no branches.
    pub fn first_if_any(mut self) -> Wait<'a, Result<Option<T>, E>> {
        Box::pin(async move { self.run_until(usize::MAX, |_| true).await.transpose() })
    }

    /// Runs at most `limit` branches at a time, and returns all outputs or the first error to occur.
    pub fn all(mut self, limit: usize) -> Wait<'a, Result<Vec<T>, E>> {
        Box::pin(async move {
            self.branches.limit = limit;
            self.branches.announce(&self.saga);
            self.run_until(limit.max(1), Result::is_err).await.transpose()?;
            self.branches.take_outputs()
        })
    }

    /// Returns the result of the only branch, after undoing its steps if it failed.
    pub fn undone_on_error(mut self) -> Wait<'a, Result<T, E>> {
        Box::pin(async move {
            // `run_until` removes the winner's scope. Keep a copy, because here a failed winner is undone too.
            let scopes = self.scopes.clone();
            let Some(result) = self.run_until(1, |_| true).await else { return std::future::pending().await };
            if result.is_err() {
                self.scopes = scopes;
                self.withdraw().await;
            }
            result
        })
    }

    /// Polls at most `limit` branches at a time. Returns the first result for which `wins` holds, after undoing the
    /// other branches, or `None` if all finish without one.
    async fn run_until(&mut self, limit: usize, wins: fn(&Result<T, E>) -> bool) -> Option<Result<T, E>> {
        self.branches.limit = limit;
        let winner = poll_fn(|context| self.branches.drive(context, wins)).await?;
        let result = self.branches.take_result(winner);
        self.scopes.swap_remove(winner);
        self.withdraw().await;
        result
    }

    /// Ends and undoes the calls of the remaining scopes.
    async fn withdraw(&mut self) {
        let mut calls: Vec<CallNumber> = self.scopes.iter().flat_map(|scope| scope.take_calls()).collect();
        calls.sort_unstable();
        if !calls.is_empty() {
            ask(&mut self.saga, RequestKind::Withdraw { calls }, nothing).await;
        }
    }
}

/// The result `R` of one branch of a race whose output is `T`. Used by generated code.
#[derive(Debug)]
pub struct RaceOutput<T, R>(R, PhantomData<fn() -> T>);

impl<T> RaceOutput<T, ()> {
    /// Takes the result of a branch, whatever its type.
    pub fn of<U, E>(self, result: Result<U, E>) -> RaceOutput<T, Result<U, E>> {
        RaceOutput(result, PhantomData)
    }
}

impl<T, U, E> RaceOutput<T, Result<U, E>> {
    /// Requires the branch's output to be a `T`. This is a separate method so that the compiler knows both types before
    /// it checks the bound. Otherwise it reports a plain type mismatch instead of our diagnostic.
    pub fn same_type(self) -> Result<T, E>
    where
        (): SameOutput<T, U>,
    {
        self.0.map(<()>::convert)
    }
}

/// Holds if both types are the same.
#[diagnostic::on_unimplemented(
    message = "all branches of `first!` must give the same type, but an earlier one gives `{First}`",
    label = "this branch gives `{This}`",
    note = "wrap the values in an enum with one variant for each branch, and `match` on it after `first!`"
)]
pub trait SameOutput<First, This> {
    /// Returns the value.
    fn convert(value: This) -> First;
}

#[diagnostic::do_not_recommend]
impl<T> SameOutput<T, T> for () {
    fn convert(value: T) -> T {
        value
    }
}
