//! The methods of [`Explore`] for steps that use a real database and real clients.

use super::Explore;
use crate::invariants::base::End;
use crate::real_env::EnvironmentSlot;
use crate::real_env::network::Network;
use crate::real_env_test::RealEnvTest;
use crate::report::{Counterexample, Summary};
use crate::setup::Setup;
use saga_engine::authoring::{RunsOn, SagaType};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use tokio::runtime::{Handle, RuntimeFlavor};

impl<S: SagaType> Explore<S> {
    /// Runs every step, check and undo in your production environment, with a real database and real clients. Use it
    /// instead of [`Explore::environment`].
    ///
    /// `create` is called for each schedule. It resets the tables, starts the mocks, and returns the environment and
    /// whatever `check` needs to read the mocks. Point each HTTP client at `Network::proxy`, so that faults hit its
    /// single requests. Other I/O gets only the faults of a whole attempt. Serve a mock with [`Network::spawn`], so
    /// that it ends with the schedule.
    ///
    /// Open the pool and the store once, before the simulation, on a database that no other test uses. Each schedule
    /// has new run IDs and idempotency keys, so the table `saga_barriers` of steps on your own connection needs no
    /// reset.
    ///
    /// `check` is called at the end of each schedule, and panics if the books are wrong. Only it can see the effects.
    /// They may be incomplete if [`End::needs_person`].
    ///
    /// The default is [one fault](Explore::faults). Schedules and attempts run one at a time. An attempt may take its
    /// step's `timeout` in real time, but at least 5 and at most 60 seconds. Each closure may take 60 seconds. A
    /// transactional step commits in your store, where each of its attempts leaves an ended run of the saga `unit_test`.
    ///
    /// The simulation fails if its schedule without faults [unwinds](Explore::expect_failure), has no effect or cannot
    /// be repeated, or if `check` would accept that run's end at every earlier moment too. That schedule sends the
    /// first [signal](Explore::signal) that fits each wait.
    ///
    #[doc = include_str!("../docs/real_environment.md")]
    pub fn real_environment<P: Send + Sync + 'static, M: Send + Sync + 'static>(
        self,
        create: impl AsyncFn(Network) -> (P, M) + Send + Sync + 'static,
        check: impl AsyncFn(&P, &M, &End) + Send + Sync + 'static,
    ) -> Explore<S, P> {
        let mut explore = self.with_environment(Box::new(|world| {
            let slot = world.state::<EnvironmentSlot>();
            slot.get()?.upgrade()?.downcast().ok()
        }));
        explore.setup.real_env = Some(RealEnvTest::new(create, check));
        if !explore.setup.has_chosen_faults {
            explore.setup.faults = 1;
        }
        explore
    }
}

impl<S: SagaType, P> Explore<S, P> {
    /// Declares that the saga fails even without faults in its [real environment](Explore::real_environment), as it
    /// does with a card that is declined: `.expect_failure("card_declined")`.
    ///
    /// Such a simulation fails otherwise, because a saga that lacks a table would keep correct books too. It still
    /// fails if the saga completes, or if `text` is neither in the saga's error nor in the message or code of a step
    /// that has failed. A replay does not check this.
    pub fn expect_failure(mut self, text: impl Into<String>) -> Self {
        self.setup.expected_failure = Some(text.into());
        self
    }
}

impl<S: SagaType + RunsOn<P>, P: Send + Sync + 'static> Explore<S, P> {
    /// Like [`Explore::prove`], but lets the runtime of a `#[tokio::test]` keep serving its pools and mocks.
    ///
    /// # Panics
    /// Panics like [`Explore::prove`].
    pub async fn prove_async(self) -> Summary {
        on_another_thread(|| self.prove()).await
    }

    /// Like [`Explore::run`], for a `#[tokio::test]`.
    ///
    /// # Errors
    /// Fails like [`Explore::run`].
    pub async fn run_async(self) -> Result<Summary, Box<Counterexample>> {
        on_another_thread(|| self.run()).await
    }

    /// Like [`Explore::replay`], for a `#[tokio::test]`.
    ///
    /// # Errors
    /// Fails like [`Explore::replay`].
    pub async fn replay_async(self, schedule: &str) -> Result<Summary, Box<Counterexample>> {
        let schedule = schedule.to_owned();
        on_another_thread(move || self.replay(&schedule)).await
    }
}

/// Runs `work` without blocking the current runtime, and passes its panic on to the caller.
async fn on_another_thread<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    let (sender, result) = tokio::sync::oneshot::channel();
    std::thread::spawn(move || drop(sender.send(catch_unwind(AssertUnwindSafe(work)))));
    match result.await {
        Ok(Ok(output)) => output,
        Ok(Err(panic)) => resume_unwind(panic),
        Err(closed) => resume_unwind(Box::new(closed)),
    }
}

/// Returns the reason why a simulation with a real environment cannot run, if there is one.
pub(super) fn config_error(setup: &Setup) -> Option<&'static str> {
    if setup.real_env.is_none() {
        let message = "`.expect_failure(..)` needs `.real_environment(..)`: elsewhere, assert the end in `.check(..)`";
        return if setup.expected_failure.is_some() { Some(message) } else { None };
    }
    let changes_effects_itself = setup.events.is_some() || setup.has_restores;
    if changes_effects_itself || setup.other_store.is_some() {
        return Some(
            "`.real_environment(..)` cannot be combined with events, deploys or restores, which change effects without \
             running your code: test those in a second simulation with `.environment(..)`",
        );
    }
    if !setup.mocks.is_empty() {
        return Some(
            "`.real_environment(..)` cannot be combined with `.mock(..)`: serve the mock on loopback, and give your \
             client the URL from `network.proxy(..)`",
        );
    }
    let blocks_runtime =
        Handle::try_current().is_ok_and(|runtime| runtime.runtime_flavor() == RuntimeFlavor::CurrentThread);
    if !blocks_runtime {
        return None;
    }
    Some(
        "this call would block the only thread of the test's runtime, and so its pools and mocks: await \
         `.prove_async()`, `.run_async()` or `.replay_async(..)` instead",
    )
}
