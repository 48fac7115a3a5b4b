//! Requests to a fake of a remote service that does not speak HTTP.

use super::link::{Link, arrive_late, keep_in_progress, late_delay};
use crate::choice::Choice;
use crate::resources::WRITER;
use crate::world::World;
use std::fmt;
use std::sync::Arc;

tokio::task_local! {
    static LINK: Arc<Link>;
}

/// Connects the [`World::send`] and [`World::query`] calls of `attempt` to `link`.
pub(crate) fn scope<F: Future>(link: Arc<Link>, attempt: F) -> impl Future<Output = F::Output> {
    WRITER.scope(link.writer(), LINK.scope(link, attempt))
}

/// A fault that the simulator has injected into a request. Convert it to the error that your real client returns in
/// that situation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Fault {
    /// No connection was made. The request had no effect.
    Unreachable,
    /// The service is overloaded and did not process the request.
    Throttled,
    /// No response arrived in time. The request may have taken effect, or may still do so.
    TimedOut,
    /// The connection was dropped. The request may have taken effect.
    ConnectionLost,
    /// The service reported an internal error. The request may have taken effect.
    ServerError,
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Fault::Unreachable => "the service is unreachable",
            Fault::Throttled => "the service is overloaded",
            Fault::TimedOut => "the request timed out",
            Fault::ConnectionLost => "the connection was lost",
            Fault::ServerError => "the service had an internal error",
        })
    }
}

impl std::error::Error for Fault {}

impl World {
    /// Sends a request that has an effect through the simulated network:
    /// `world.send(move |world| world.apply(&key)).await`.
    ///
    /// `handle` is the remote service's side. It runs once, twice, late or never, depending on the injected fault. Call
    /// this method in the task of a step, check or undo; in any other task, no fault is injected.
    ///
    /// # Errors
    /// Returns the fault as the client sees it.
    pub async fn send<T>(&self, handle: impl FnMut(&World) -> T + Send + 'static) -> Result<T, Fault> {
        self.request("a request", true, handle).await
    }

    /// Like [`World::send`], for a request without an effect.
    ///
    /// # Errors
    /// Returns the fault as the client sees it.
    pub async fn query<T>(&self, handle: impl FnMut(&World) -> T + Send + 'static) -> Result<T, Fault> {
        self.request("a query", false, handle).await
    }

    async fn request<T>(
        &self,
        description: &str,
        has_effect: bool,
        mut handle: impl FnMut(&World) -> T + Send + 'static,
    ) -> Result<T, Fault> {
        let Ok(link) = LINK.try_with(Arc::clone) else { return Ok(handle(self)) };
        // A late request is handled in another task.
        let writer = link.writer();
        let mut handle = move |world: &World| WRITER.sync_scope(world.delivery(writer.clone()), || handle(world));
        self.add_network_user(link.contract.function());
        if has_effect {
            // The request may be lost before it touches the world, and the step's effect must not be modelled then.
            self.add_user(link.contract.function());
        }
        let (_, choice) = link.choose(description.to_owned(), has_effect && !link.is_lookup(), &[]).await;
        match choice {
            Choice::Unreachable => Err(Fault::Unreachable),
            Choice::Throttled => Err(Fault::Throttled),
            Choice::RequestLost => Err(Fault::TimedOut),
            Choice::Late => {
                let world = self.clone();
                arrive_late(link.context.clone(), late_delay(link.contract), link.effect_name(), async move {
                    handle(&world);
                });
                Err(Fault::TimedOut)
            }
            Choice::InProgress => {
                let world = self.clone();
                keep_in_progress(&link.context, link.contract, &link.cx, async move { drop(handle(&world)) }).await;
                Err(Fault::TimedOut)
            }
            _ => {
                let response = handle(self);
                if choice == Choice::Duplicated {
                    handle(self);
                }
                match choice {
                    Choice::ReplyLost => Err(Fault::ConnectionLost),
                    Choice::ServerError => Err(Fault::ServerError),
                    _ => Ok(response),
                }
            }
        }
    }
}
