//! Tracks which of many numbered futures were woken, so that their owner polls only those.

use crate::sync::Mutex;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::task::{Wake, Waker};

/// The futures that are due for a poll. Their owner takes them in ascending order, whatever the order of the wakeups,
/// so the result is the same as if it polled all of them.
#[derive(Debug, Default)]
pub(crate) struct Wakeups(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    woken: BTreeSet<usize>,
    owner: Option<Waker>,
}

struct NumberedWaker {
    number: usize,
    state: Arc<Mutex<State>>,
}

impl Wakeups {
    /// Returns the waker for the future with this number.
    pub(crate) fn waker(&self, number: usize) -> Waker {
        Arc::new(NumberedWaker { number, state: self.0.clone() }).into()
    }

    /// Passes the next wakeup on to `owner`. Call it in each poll, before [`Wakeups::take_from`].
    pub(crate) fn register(&self, owner: &Waker) {
        self.0.lock().owner = Some(owner.clone());
    }

    /// Makes a future due without waking the owner.
    pub(crate) fn mark(&self, number: usize) {
        self.0.lock().woken.insert(number);
    }

    /// Removes and returns the lowest due number that is at least `first`.
    pub(crate) fn take_from(&self, first: usize) -> Option<usize> {
        let woken = &mut self.0.lock().woken;
        let number = *woken.range(first..).next()?;
        woken.take(&number)
    }
}

impl Wake for NumberedWaker {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        let owner = {
            let mut state = self.state.lock();
            state.woken.insert(self.number);
            state.owner.take()
        };
        owner.into_iter().for_each(Waker::wake);
    }
}
