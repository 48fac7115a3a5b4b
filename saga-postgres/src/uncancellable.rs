//! A future that runs to completion even if it is dropped.

use std::pin::Pin;
use std::task::{Context, Poll};
use tokio::runtime::Handle;

/// Runs in the task that awaits it. If it is dropped early, it continues as a spawned task.
pub(crate) struct Uncancellable<'r> {
    work: Option<Pin<Box<dyn Future<Output = ()> + Send>>>,
    runtime: &'r Handle,
}

impl<'r> Uncancellable<'r> {
    pub(crate) fn new(work: impl Future<Output = ()> + Send + 'static, runtime: &'r Handle) -> Self {
        Uncancellable { work: Some(Box::pin(work)), runtime }
    }
}

impl Future for Uncancellable<'_> {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        // Take the future out of `self`, so that it is not polled again after a panic.
        let Some(mut work) = self.work.take() else { return Poll::Ready(()) };
        let polled = work.as_mut().poll(context);
        if polled.is_pending() {
            self.work = Some(work);
        }
        polled
    }
}

impl Drop for Uncancellable<'_> {
    fn drop(&mut self) {
        if let Some(work) = self.work.take() {
            self.runtime.spawn(work);
        }
    }
}
