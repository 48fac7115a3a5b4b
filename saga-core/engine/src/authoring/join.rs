//! Concurrent branches of a body: [`join!`](crate::join) and [`all!`](crate::all).
//!
//! Every started branch runs to completion, and the first `Err` in source order becomes the result. Unlike completion
//! order, source order is the same in the first execution and in a replay.

use super::saga_type::BodyFuture;
use crate::wakeups::Wakeups;
use saga_model::exchange::Saga;
use std::fmt;
use std::pin::Pin;
use std::task::{Context, Poll, Waker};

/// Runs two to eight branches concurrently, and returns their outputs as a tuple.
///
/// Each branch is a block that evaluates to a `Result` with the saga's error type. `?` and `return` leave the block,
/// not the saga. Every started branch runs to completion even if another one fails, so no effect is left half done. The
/// result is `Ok` with all outputs, or the first `Err` in source order, which is the same in every replay. Each call
/// also keeps its number and its idempotency key in every replay.
///
/// Branches are unordered: one branch cannot use evidence from another. If one branch has the pivot, the steps of all
/// other branches count as steps after the pivot. That also holds if the pivot is a child with an irreversible step.
/// The other branches must then handle their errors or use `retriable` steps, and cannot call `undo`.
///
/// Branches cannot change the same variable, such as a counter or a `Vec`. Return a value from each branch, and combine
/// the values afterwards. To show progress meanwhile, make each branch a child that publishes its own state.
///
/// A review in one branch stops the whole run. Reviews, cancels and the deadline take effect only when no branch has an
/// attempt in flight.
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
/// Without `at most`, all branches start at once. Under `Defaults::V1`, the run still has at most 128 requests of one
/// step in flight, and sends the others as those end. Branches that wait for a signal, a timer or a child do not
/// count. A larger `at most` raises that number for the rest of the run. A step with a `limit` follows only its limit.
///
/// The macro raises the limit on the length of the run's journal in proportion to its items: see
/// "Limits and defaults" in the book. If it has too many items, a review opens before the first one starts. Split such
/// a collection across children.
///
/// With `fail fast` before the `=>`, the first `Err` to occur becomes the result. The other branches then lose, as in
/// [`first!`](crate::first): their waits end and their steps are undone. Branches that have already
/// finished lose too. To limit concurrency as well, write `at most 4, fail fast`.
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
#[doc(alias("join_all", "fan_out"))]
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
        all.announce($saga);
        all
    }};
}

/// One branch. Used by generated code.
pub struct Branch<'a, T, E> {
    in_flight: Option<BodyFuture<'a, T, E>>,
    ended: Option<Result<T, E>>,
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
    fn drive(&mut self, context: &mut Context<'_>) -> bool {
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
    /// The waker of each branch that has started.
    wakers: Vec<Waker>,
    wakeups: Wakeups,
    in_flight: usize,
    has_failed: bool,
    pub(super) limit: usize,
}

impl<'a, T, E> All<'a, T, E> {
    /// Creates an empty set that runs at most `limit` branches at a time. Used by generated code.
    pub fn at_most(limit: usize) -> Self {
        All {
            branches: Vec::new(),
            wakers: Vec::new(),
            wakeups: Wakeups::default(),
            in_flight: 0,
            has_failed: false,
            limit: limit.max(1),
        }
    }

    /// Adds a branch. Used by generated code.
    pub fn add(&mut self, future: impl Future<Output = Result<T, E>> + Send + 'a) {
        self.branches.push(Branch::new(future));
    }

    /// Tells the driver the number of branches, and their bound. Used by generated code.
    pub fn announce(&self, saga: &Saga) {
        // The macro passes `usize::MAX` if there is no `at most`.
        let bound = if self.limit == usize::MAX { None } else { Some(self.limit) };
        saga.exchange.note_fan_out(self.branches.len(), bound);
    }

    /// Polls the woken branches in source order, and then starts further ones. Returns the number of the first branch
    /// for whose result `wins` holds, or `None` once all started branches have finished without one.
    pub(super) fn drive(&mut self, context: &mut Context<'_>, wins: fn(&Result<T, E>) -> bool) -> Poll<Option<usize>> {
        self.wakeups.register(context.waker());
        let mut first = 0;
        while let Some(number) = self.wakeups.take_from(first).or_else(|| self.start_next()) {
            first = number + 1;
            let branch = &mut self.branches[number];
            if branch.ended.is_some() {
                continue;
            }
            let has_finished = branch.drive(&mut Context::from_waker(&self.wakers[number]));
            if !has_finished {
                continue;
            }
            self.in_flight -= 1;
            self.has_failed |= branch.failed();
            if branch.ended.as_ref().is_some_and(wins) {
                return Poll::Ready(Some(number));
            }
        }
        if self.in_flight == 0 { Poll::Ready(None) } else { Poll::Pending }
    }

    /// Starts the next branch if one may start, and returns its number.
    fn start_next(&mut self) -> Option<usize> {
        let number = self.wakers.len();
        let is_at_limit = self.in_flight == self.limit;
        let have_all_started = number == self.branches.len();
        if is_at_limit || have_all_started || self.has_failed {
            return None;
        }
        self.wakers.push(self.wakeups.waker(number));
        self.in_flight += 1;
        Some(number)
    }

    /// Drops all branches, and returns the result of this one.
    pub(super) fn take_result(&mut self, number: usize) -> Option<Result<T, E>> {
        std::mem::take(&mut self.branches).swap_remove(number).ended
    }

    /// Drops all branches, and returns their outputs or the first error.
    pub(super) fn take_outputs(&mut self) -> Result<Vec<T>, E> {
        self.branches.drain(..).filter_map(|branch| branch.ended).collect()
    }
}

impl<T, E> Future for All<'_, T, E> {
    type Output = Result<Vec<T>, E>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        self.drive(context, |_| false).map(|_| self.take_outputs())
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

#[cfg(test)]
mod tests {
    use super::*;
    use saga_model::exchange::{Answer, Exchange, RequestKind};
    use saga_model::run::{CallNumber, RunId};
    use std::sync::Mutex;

    #[test]
    fn an_answer_polls_only_its_own_branch() {
        let (exchange, polled) = (Exchange::new(RunId::fresh()), Mutex::new(Vec::new()));
        let mut all = All::<u32, ()>::at_most(50);
        for number in 0..52 {
            let (exchange, polled, mut asked) = (&exchange, &polled, None);
            all.add(std::future::poll_fn(move |context| {
                polled.lock().unwrap().push(number);
                let call = *asked.get_or_insert_with(|| exchange.ask(RequestKind::Now, context.waker()));
                exchange.take_answer(call, context.waker()).map_or(Poll::Pending, |_| Poll::Ready(Ok(number)))
            }));
        }
        let mut answer = |calls: &[u32]| {
            calls.iter().for_each(|call| exchange.answer(CallNumber(*call), Answer::Nothing));
            assert!(Pin::new(&mut all).poll(&mut Context::from_waker(Waker::noop())).is_pending());
            std::mem::take(&mut *polled.lock().unwrap())
        };
        assert_eq!(answer(&[]), Vec::from_iter(0..50));
        assert_eq!(answer(&[17]), [17, 50], "the next branch starts in the same poll");
        assert_eq!(answer(&[30, 4]), [4, 30, 51], "branches are polled in source order");
        assert_eq!(answer(&[]), [0; 0]);
    }
}
