//! Branches of a body that go on side by side: [`join!`](crate::join) and [`all!`](crate::all).
//!
//! Decides when a branch is polled, and which result counts: every branch that has begun is driven to its end, and then the first
//! `Err` in the order of the text stands for the whole. That order, unlike the order of completion, cannot differ between a
//! first execution and a replay.

use saga_model::exchange::Saga;
use std::fmt;
use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll};

/// Goes through several branches side by side, each a block with the saga's handle, and gives all their outputs, as a tuple.
///
/// Each block ends in a `Result` with the saga's own error; `?` and `return` leave the block, not the saga. All branches that have begun
/// are driven to their end, also when one of them fails: no effect is left half way. Then the result is `Ok` with all outputs, or the
/// first `Err` in the order of the text. Between the branches there is no order: what one of them made is no evidence in another, and a
/// pivot belongs before or behind the whole, not into a branch.
///
/// Two to eight branches. For a collection there is [`all!`](crate::all). Only inside `#[saga]`.
///
/// ```
/// # use saga_core::{Failure, Saga, StepCx, StepError, saga, step, all, join, child};
/// # use serde::{Deserialize, Serialize};
/// # #[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
/// # pub enum Full { #[failure(refused)] #[error("full")] Full }
/// # #[step(compensable(undo = cancel), idempotent)]
/// # pub async fn book(_cx: &StepCx, _what: u32) -> Result<u64, Full> { Ok(1) }
/// # pub async fn cancel(_: &StepCx, _what: u32, _made: Option<&u64>) -> Result<(), Full> { Ok(()) }
/// #[saga(version = 1, owner = "travel desk")]
/// pub async fn trip(cx: &mut Saga) -> Result<u64, StepError<Full>> {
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

/// Goes through one branch for each item of a collection, side by side, and gives all outputs in the order of the items.
///
/// `all!(cx, item in items => { .. })`, or with at most so many branches under way at a time:
/// `all!(cx, item in items, at most 4 => { .. })`. What is said of [`join!`](crate::join) holds here too; besides, where a branch has failed, no
/// further branch begins. A limit of 0 counts as 1. Only inside `#[saga]`.
///
/// With `fail fast` before the `=>`, the first `Err` in time stands for the whole. The other branches then lose, as in [`first!`](crate::first): their
/// waits end, and their steps are undone.
///
/// ```
/// # use saga_core::{Failure, Saga, StepCx, StepError, saga, step, all, join, child};
/// # use serde::{Deserialize, Serialize};
/// # #[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
/// # pub enum Full { #[failure(refused)] #[error("full")] Full }
/// # #[step(compensable(undo = cancel), idempotent)]
/// # pub async fn book(_cx: &StepCx, _what: u32) -> Result<u64, Full> { Ok(1) }
/// # pub async fn cancel(_: &StepCx, _what: u32, _made: Option<&u64>) -> Result<(), Full> { Ok(()) }
/// #[saga(version = 1, owner = "travel desk")]
/// pub async fn tour(cx: &mut Saga, nights: Vec<u32>) -> Result<u64, StepError<Full>> {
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

type Driven<'a, T, E> = Pin<Box<dyn Future<Output = Result<T, E>> + Send + 'a>>;

/// One branch. Used by generated code.
pub struct Branch<'a, T, E> {
    under_way: Option<Driven<'a, T, E>>,
    pub(super) ended: Option<Result<T, E>>,
}

// Nothing in it is pinned but what is boxed.
impl<T, E> Unpin for Branch<'_, T, E> {}

impl<T, E> fmt::Debug for Branch<'_, T, E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Branch").field("ended", &self.ended.is_some()).finish_non_exhaustive()
    }
}

impl<'a, T, E> Branch<'a, T, E> {
    /// A branch that has not begun.
    pub fn new(future: impl Future<Output = Result<T, E>> + Send + 'a) -> Self {
        Branch { under_way: Some(Box::pin(future)), ended: None }
    }

    /// Drives it on; whether it has ended.
    pub(super) fn drive(&mut self, context: &mut Context<'_>) -> bool {
        if let Some(future) = &mut self.under_way
            && let Poll::Ready(ended) = future.as_mut().poll(context)
        {
            self.ended = Some(ended);
            self.under_way = None;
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
    /// Drives all of them on; the outcome once all have ended.
    fn drive(&mut self, context: &mut Context<'_>) -> Option<Self::Output>;
}

/// What [`join!`](crate::join) gives: await it.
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
                // All of them, not up to the first that has not ended.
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

/// What [`all!`](crate::all) gives: await it.
#[must_use = "branches that are not awaited do not run: add `.await`"]
#[derive(Debug)]
pub struct All<'a, T, E> {
    branches: Vec<Branch<'a, T, E>>,
    /// Those before it have begun.
    begun: usize,
    most: usize,
}

impl<'a, T, E> All<'a, T, E> {
    /// No branches yet, of which at most so many will be under way at a time. Used by generated code.
    pub fn at_most(most: usize) -> Self {
        All { branches: Vec::new(), begun: 0, most: most.max(1) }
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
        let (mut under_way, mut failed) = (0, false);
        for branch in &mut all.branches[..all.begun] {
            under_way += usize::from(!branch.drive(context));
            failed |= branch.failed();
        }
        while under_way < all.most && !failed && all.begun < all.branches.len() {
            let branch = &mut all.branches[all.begun];
            under_way += usize::from(!branch.drive(context));
            failed |= branch.failed();
            all.begun += 1;
        }
        if under_way > 0 {
            return Poll::Pending;
        }
        let ended = all.branches.drain(..).filter_map(|branch| branch.ended);
        Poll::Ready(ended.collect())
    }
}

/// A handle and an item on their way into a branch: a wrapper, so that they are moved there whatever their type. Used by
/// generated code.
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
