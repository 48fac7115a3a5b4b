//! Runs the engine's hooks on the thread of the user's code, so that their task-locals reach it.

use saga_engine::authoring::step::AttemptEnd;
use saga_engine::authoring::step_table::{ApplyHooks, AttemptFuture};
use saga_engine::runtime::body::catch_async_panic;
use saga_model::contract::Class;
use saga_model::decide::Outcome;
use saga_model::exchange::Code;
use std::panic::resume_unwind;
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::time::Instant;

/// Runs an attempt that may take `limit`. If it panics, the hooks see a failure, and the panic then continues.
pub(crate) async fn inside_hooks(hooks: Option<ApplyHooks>, attempt: AttemptFuture, limit: Duration) -> AttemptEnd {
    let Some(hooks) = hooks else { return attempt.await };
    // If the panic passed through a hook, the engine would blame that hook, and poll the attempt again.
    let (sender, mut panic) = oneshot::channel();
    let caught = async move {
        catch_async_panic(attempt).await.unwrap_or_else(|message| {
            let report = Code::Panicked.report(Class::Unknown, message.clone());
            let _ = sender.send(message);
            Ok(Outcome::Failed(report, None).into())
        })
    };
    let end = hooks(Box::pin(caught), Instant::now() + limit).await;
    match panic.try_recv() {
        Ok(message) => resume_unwind(Box::new(message)),
        Err(_) => end,
    }
}
