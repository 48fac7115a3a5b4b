//! Concurrent branches of a body: [`join!`](crate::join) and [`all!`](crate::all).
//!
//! Every started branch runs to completion, and the first `Err` in source order becomes the result. Unlike completion
//! order, source order is the same in the first execution and in a replay.

use super::saga_type::BodyFuture;
use saga_model::exchange::Saga;
use std::fmt;
use std::pin::Pin;
use std::task::{Context, Poll};

/// Runs two to eight branches concurrently, and returns their outputs as a tuple.
///
/// Each branch is a block that evaluates to a `Result` with the saga's error type. `?` and `return` leave the block,
/// not the saga. Every started branch runs to completion even if another one fails, so no effect is left half done. The
/// result is `Ok` with all outputs, or the first `Err` in source order.
///
/// Branches are unordered: one branch cannot use evidence from another. If one branch has the pivot, the steps of all
/// other branches count as steps after the pivot.
///
/// For a collection, use [`all!`](crate::all). The macro works only inside `#[saga]` and `#[part]`.
///
/// ```
/// # use saga_core::{PlainFailure, Saga, StepCx, join, saga, step};
/// # #[step(compensable(undo = cancel), idempotent)]
/// # pub async fn book(_cx: &StepCx, _what: u32) -> Result<u64, PlainFailure> { Ok(1) }
/// # pub async fn cancel(_: &StepCx, _what: u32, _made: Option<&u64>) -> Result<(), PlainFailure> { Ok(()) }
/// #[saga(version = 1, owner = "travel")]
/// pub async fn trip(cx: &mut Saga) -> Result<u64, PlainFailure> {
///     let (flight, room) = join!(cx, { Ok(*book(cx, 1).await?) }, { Ok(*book(cx, 2).await?) }).await?;
///     Ok(flight + room)
/// }
/// ```
#[macro_export]
macro_rules! join {
    ($saga:ident, $($branch:block),+ $(,)?) => {
        $crate::authoring::Join::of(($({
            let handle = $crate::authoring::Saga::branch($saga);
            $crate::authoring::Branch::new(async {
                let mut handle = handle;
                #[allow(unused_variables)]
                let $saga = &mut handle;
                let ended: ::core::result::Result<_, __SagaError> = $branch;
                ended
            })
        }),+))
    };
}

/// Runs one branch per item of a collection concurrently, and returns the outputs in the order of the items.
///
/// Write `all!(cx, item in items => { .. })`, or `all!(cx, item in items, at most 4 => { .. })` to limit concurrency. A
/// limit of 0 is treated as 1. The rules of [`join!`](crate::join) apply, and no further branch starts once one has
/// failed. The macro works only inside `#[saga]` and `#[part]`.
///
/// With `fail fast` before the `=>`, the first `Err` to occur becomes the result. The other branches then lose, as in
/// [`first!`](crate::first): their waits end and their steps are undone.
///
/// ```
/// # use saga_core::{PlainFailure, Saga, StepCx, all, saga, step};
/// # #[step(compensable(undo = cancel), idempotent)]
/// # pub async fn book(_cx: &StepCx, _what: u32) -> Result<u64, PlainFailure> { Ok(1) }
/// # pub async fn cancel(_: &StepCx, _what: u32, _made: Option<&u64>) -> Result<(), PlainFailure> { Ok(()) }
/// #[saga(version = 1, owner = "travel")]
/// pub async fn tour(cx: &mut Saga, nights: Vec<u32>) -> Result<u64, PlainFailure> {
///     let rooms = all!(cx, night in nights, at most 3 => { Ok(*book(cx, night).await?) }).await?;
///     Ok(rooms.iter().sum())
/// }
/// ```
#[macro_export]
macro_rules! all {
    ($saga:ident, $item:pat in $items:expr => $branch:block) => {
        $crate::all!($saga, $item in $items, at most ::core::primitive::usize::MAX => $branch)
    };
    ($saga:ident, $item:pat in $items:expr, fail fast => $branch:block) => {
        $crate::all!($saga, $item in $items, at most ::core::primitive::usize::MAX, fail fast => $branch)
    };
    ($saga:ident, $item:pat in $items:expr, at most $most:expr, fail fast => $branch:block) => {
        $crate::first!(@each $saga, $item in $items => $branch).all($most)
    };
    ($saga:ident, $item:pat in $items:expr, at most $most:expr => $branch:block) => {{
        let mut all = $crate::authoring::All::at_most($most);
        for item in $items {
            let given = $crate::authoring::Given::new($crate::authoring::Saga::branch($saga), item);
            all.add(async {
                let (mut handle, item) = given.take();
                #[allow(unused_variables)]
                let $saga = &mut handle;
                let $item = item;
                let ended: ::core::result::Result<_, __SagaError> = $branch;
                ended
            });
        }
        all
    }};
}

/// One branch. Used by generated code.
pub struct Branch<'a, T, E> {
    in_flight: Option<BodyFuture<'a, T, E>>,
    pub(super) ended: Option<Result<T, E>>,
}

// Only the boxed future is pinned.
impl<T, E> Unpin for Branch<'_, T, E> {}

impl<T, E> fmt::Debug for Branch<'_, T, E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Branch").field("ended", &self.ended.is_some()).finish_non_exhaustive()
    }
}

impl<'a, T, E> Branch<'a, T, E> {
    /// Creates a branch, which starts when it is first polled.
    pub fn new(future: impl Future<Output = Result<T, E>> + Send + 'a) -> Self {
        Branch { in_flight: Some(Box::pin(future)), ended: None }
    }

    /// Polls the branch, and returns whether it has finished.
    pub(super) fn drive(&mut self, context: &mut Context<'_>) -> bool {
        if let Some(future) = &mut self.in_flight
            && let Poll::Ready(ended) = future.as_mut().poll(context)
        {
            self.ended = Some(ended);
            self.in_flight = None;
        }
        self.ended.is_some()
    }

    fn failed(&self) -> bool {
        matches!(self.ended, Some(Err(_)))
    }
}

/// Several branches of different types. Used by generated code.
pub trait Branches: Unpin {
    /// All outputs, or the first error.
    type Output;
    /// Polls all branches, and returns the result once all have finished.
    fn drive(&mut self, context: &mut Context<'_>) -> Option<Self::Output>;
}

/// The future that [`join!`](crate::join) returns.
#[must_use = "branches that are not awaited do not run: add `.await`"]
#[derive(Debug)]
pub struct Join<B>(B);

impl<B: Branches> Join<B> {
    /// Used by generated code.
    pub fn of(branches: B) -> Self {
        Join(branches)
    }
}

impl<B: Branches> Future for Join<B> {
    type Output = B::Output;
    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<B::Output> {
        self.0.drive(context).map_or(Poll::Pending, Poll::Ready)
    }
}

macro_rules! branches {
    ($($output:ident $branch:ident),+) => {
        impl<'a, E, $($output),+> Branches for ($(Branch<'a, $output, E>,)+) {
            type Output = Result<($($output,)+), E>;
            fn drive(&mut self, context: &mut Context<'_>) -> Option<Self::Output> {
                let ($($branch,)+) = self;
                // Poll every branch: do not stop at the first pending one.
                let ended = [$($branch.drive(context)),+];
                if ended.contains(&false) {
                    return None;
                }
                $(let $branch = match $branch.ended.take()? {
                    Ok(output) => output,
                    Err(error) => return Some(Err(error)),
                };)+
                Some(Ok(($($branch,)+)))
            }
        }
    };
}

branches!(A a, B b);
branches!(A a, B b, C c);
branches!(A a, B b, C c, D d);
branches!(A a, B b, C c, D d, F f);
branches!(A a, B b, C c, D d, F f, G g);
branches!(A a, B b, C c, D d, F f, G g, H h);
branches!(A a, B b, C c, D d, F f, G g, H h, I i);

/// The future that [`all!`](crate::all) returns.
#[must_use = "branches that are not awaited do not run: add `.await`"]
#[derive(Debug)]
pub struct All<'a, T, E> {
    branches: Vec<Branch<'a, T, E>>,
    /// The number of branches that have started.
    started: usize,
    limit: usize,
}

impl<'a, T, E> All<'a, T, E> {
    /// Creates an empty set that runs at most `limit` branches at a time. Used by generated code.
    pub fn at_most(limit: usize) -> Self {
        All { branches: Vec::new(), started: 0, limit: limit.max(1) }
    }

    /// Adds a branch. Used by generated code.
    pub fn add(&mut self, future: impl Future<Output = Result<T, E>> + Send + 'a) {
        self.branches.push(Branch::new(future));
    }
}

impl<T, E> Future for All<'_, T, E> {
    type Output = Result<Vec<T>, E>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let all = &mut *self;
        let (mut in_flight, mut failed) = (0, false);
        for branch in &mut all.branches[..all.started] {
            in_flight += usize::from(!branch.drive(context));
            failed |= branch.failed();
        }
        while in_flight < all.limit && !failed && all.started < all.branches.len() {
            let branch = &mut all.branches[all.started];
            in_flight += usize::from(!branch.drive(context));
            failed |= branch.failed();
            all.started += 1;
        }
        if in_flight > 0 {
            return Poll::Pending;
        }
        let ended = all.branches.drain(..).filter_map(|branch| branch.ended);
        Poll::Ready(ended.collect())
    }
}

/// Moves a handle and an item into a branch's `async` block, even if the item is `Copy`. Used by generated code.
#[derive(Debug)]
pub struct Given<T>(Saga, T);

impl<T> Given<T> {
    /// Used by generated code.
    pub fn new(saga: Saga, item: T) -> Self {
        Given(saga, item)
    }

    /// Used by generated code.
    pub fn take(self) -> (Saga, T) {
        (self.0, self.1)
    }
}
