//! Contract tests, which compare a step's declaration with a test instance of its remote service.

mod experiments;
mod lab;
mod report;
mod trial;

pub use report::{ContractReport, Experiment, Finding, Verdict};

use crate::attempt::TestRun;
use crate::fail;
use crate::step::{TestCall, TestCx};
use experiments::Judgement;
use lab::{Lab, Prepare};
use saga_engine::authoring::{Call, FindsEnvironment, Saga, Step, StepCx};
use saga_engine::runtime::body::catch_async_panic;
use saga_model::contract::Defaults;
use std::cell::RefCell;
use std::error::Error;
use std::fmt;
use std::io::{self, Write as _};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;
use trial::{Abort, Count, LocalFuture, Trial};

const DEFAULT_WAIT: Duration = Duration::from_secs(5);

type PrepareCall<'a, S> = Rc<dyn Fn(Arc<TestRun>, Defaults) -> LocalFuture<'a, Result<TestCall<S>, String>> + 'a>;
type CountEffects<'a, E> = Rc<dyn Fn(StepCx<E>) -> LocalFuture<'a, Result<i64, String>> + 'a>;

/// Prepares a contract test of one step: `contract(sandbox, |cx| charge(cx, 500)).prove().await`.
///
/// The test runs the real step, check and undo with the environment `env`, once for each [`Experiment`] that applies.
/// It opens no connection of its own. `call` is called for every new effect, so it can generate fresh inputs. Keys are
/// always fresh.
///
/// **The effects are real, so `env` must point to a test instance.** The test undoes its effects afterwards. Those of
/// an irreversible step stay, and the report lists them.
///
#[doc = include_str!("../docs/contract.md")]
pub fn contract<'a, P, S>(env: P, call: impl for<'s> FnMut(&'s mut Saga) -> Call<'s, S> + 'a) -> ContractTest<'a, S>
where
    P: Send + Sync + 'static,
    S: Step<Lookup: FindsEnvironment<S::Env, P>>,
{
    let call = RefCell::new(call);
    contract_with(env, async move |test| Ok(test.call(|cx| call.borrow_mut()(cx))))
}

/// Like [`contract()`], for a step whose inputs come from earlier steps or other async code.
///
/// `prepare` gets a new [`TestCx`] for every new effect, and returns the call to test without running it. The steps
/// that `prepare` runs are retried after transient errors, and undone after the experiment.
pub fn contract_with<'a, P: Send + Sync + 'static, S: Step>(
    env: P,
    prepare: impl AsyncFn(TestCx<P>) -> Result<TestCall<S>, Box<dyn Error>> + 'a,
) -> ContractTest<'a, S> {
    let env = Arc::new(env);
    let prepare = Rc::new(prepare);
    let prepare: PrepareCall<'a, S> = Rc::new(move |run, defaults| {
        let test = TestCx::shared(env.clone(), run).defaults(defaults);
        let prepare = prepare.clone();
        Box::pin(async move { prepare(test).await.map_err(|error| error.to_string()) })
    });
    ContractTest {
        prepare,
        defaults: Defaults::V0,
        count: None,
        wait: DEFAULT_WAIT,
        allowed: Vec::new(),
        allows_unobserved: false,
    }
}

/// A builder for a contract test, created by [`contract()`] or [`contract_with`].
#[must_use = "nothing is sent until you await `prove` or `run`"]
pub struct ContractTest<'a, S: Step> {
    prepare: PrepareCall<'a, S>,
    defaults: Defaults,
    count: Option<CountEffects<'a, S::Env>>,
    wait: Duration,
    allowed: Vec<Experiment>,
    allows_unobserved: bool,
}

impl<S: Step> fmt::Debug for ContractTest<'_, S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ContractTest").field("step", &S::CONTRACT.name).finish_non_exhaustive()
    }
}

impl<'a, S: Step> ContractTest<'a, S> {
    /// Selects the version of the defaults, as `EngineBuilder::defaults` does. It decides which 404 the check trusts.
    pub fn defaults(self, defaults: Defaults) -> Self {
        ContractTest { defaults, ..self }
    }

    /// Sets the function that counts the live effects: `.effects(async |cx| Ok(cx.env().open_charges().await?))`.
    ///
    /// Replies alone can show a violation, but rarely its absence, so most experiments need this count. Only its
    /// changes matter, so it may cover the whole service if nothing else uses that service meanwhile. Otherwise, count
    /// the effects that belong to `cx.key()` or `cx.run()`.
    ///
    /// If an undo adds a record, as a refund does, subtract those records. The count then reveals a double refund.
    ///
    /// A count that does not rise when the step is sent is ignored. Without a count, two different outputs count as a
    /// second effect only if the step is `idempotent(key)`.
    ///
    /// The count may lag. The test then also sends a retry and an undo right after the step, as the engine would. This
    /// reveals code that relies on a lagging lookup.
    pub fn effects<N: TryInto<i64>>(
        self,
        count: impl AsyncFn(&StepCx<S::Env>) -> Result<N, Box<dyn Error>> + 'a,
    ) -> Self {
        let count = Rc::new(count);
        let count: CountEffects<'a, S::Env> = Rc::new(move |cx| {
            let count = count.clone();
            Box::pin(async move {
                let count = count(&cx).await.map_err(|error| error.to_string())?;
                count.try_into().map_err(|_| "it does not fit into an `i64`".to_owned())
            })
        });
        ContractTest { count: Some(count), ..self }
    }

    /// Sets how long the test retries a transient error, and polls beyond `settle` for a change. The default is 5
    /// seconds. A delay that the remote service requests does not count, up to two minutes for each request.
    ///
    /// If the test has a count, it waits this long once for a `read_only` step, and once for the effects of the earlier
    /// steps of [`contract_with`]. Shorten it if the count never lags.
    pub fn wait_up_to(self, wait: Duration) -> Self {
        ContractTest { wait, ..self }
    }

    /// Accepts a known violation of one experiment, or that it cannot be observed. The table still shows the verdict.
    pub fn allow(mut self, experiment: Experiment) -> Self {
        self.allowed.push(experiment);
        self
    }

    /// Accepts every experiment that cannot be observed, for a service whose effects cannot be counted.
    ///
    /// An observation that may well be a violation, such as two different outputs, still needs [`ContractTest::allow`].
    pub fn allow_unobserved(self) -> Self {
        ContractTest { allows_unobserved: true, ..self }
    }

    /// Runs the experiments one at a time, and returns the report.
    pub async fn run(self) -> ContractReport {
        let ContractTest { prepare, defaults, count, wait, allowed, allows_unobserved } = self;
        let has_count = count.is_some();
        let prepare: Prepare<'a> = Box::new(move |run| {
            let prepared = prepare(run, defaults);
            let count = count.clone();
            Box::pin(async move {
                // Catch a panic, so that the steps that have already run are undone.
                let call = catch_async_panic(prepared).await.and_then(|prepared| prepared);
                let call = call.map_err(|error| Abort::fatal(format!("the call cannot be prepared: {error}")))?;
                let request = call.request.clone();
                let run = call.run.clone();
                let count = count.map(|count| -> Count<'a> {
                    Box::new(move || {
                        let counted = catch_async_panic(count(call.step_cx()));
                        Box::pin(async move { counted.await? })
                    })
                });
                Trial::new(request, run, count, wait).await
            })
        });
        let mut lab = Lab::new(const { &S::CONTRACT }, prepare, has_count, wait);
        let mut findings = Vec::new();
        for experiment in Experiment::ALL {
            let Judgement { verdict, detail, advice, is_suspect } = lab.run(experiment).await;
            let is_allowed = match verdict {
                Verdict::NotObserved if allows_unobserved && !is_suspect => true,
                Verdict::Violated | Verdict::NotObserved => allowed.contains(&experiment),
                Verdict::Holds | Verdict::NotApplicable | Verdict::Failed => false,
            };
            findings.push(Finding { experiment, verdict, detail, advice, is_allowed });
        }
        ContractReport { step: S::CONTRACT.name, findings, left_behind: lab.left_behind }
    }

    /// Runs the experiments in a test, and prints the table.
    ///
    /// # Panics
    /// Panics if an experiment fails, or if it is violated or not observed and the test does not allow that.
    #[allow(clippy::print_stdout, reason = "the test harness captures the table")]
    pub async fn prove(self) {
        if let Some(check) = S::CONTRACT.verification.filter(|check| check.settle > DEFAULT_WAIT) {
            // Bypasses the harness's capture, because the test would otherwise seem to hang.
            let step = S::CONTRACT.name;
            let settle = crate::duration_text(check.settle);
            let _ = writeln!(io::stderr(), "contract of `{step}`: waits several times for its `settle` of {settle}");
        }
        let report = self.run().await;
        if !report.is_ok() {
            fail(report);
        }
        println!("{report}");
    }
}
