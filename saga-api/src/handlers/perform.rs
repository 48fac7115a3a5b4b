//! The one path of all actions: a dry run, a replay, or the action itself.

use crate::bodies::actions::{ActionResult, Common, Plan, PlannedEffect, Progress};
use crate::bodies::runs::Money;
use crate::bodies::scalars::Wait;
use crate::call::Call;
use crate::problem::{Kind, Problem};
use saga_core::operator::{ActionOutcome, Conditions, OperatorAction};
use saga_core::{ClientError, RunId};
use saga_operator::Replay;
use std::time::Duration;

/// The number of turns of an endless saga that one call tries.
const MAX_TURNS: usize = 100;

const DEFAULT_WAIT: Duration = Duration::from_secs(5);

pub(super) fn wait_or_default(wait: Option<&Wait>) -> Duration {
    wait.map_or(DEFAULT_WAIT, |wait| wait.0)
}

/// The response to an action, and its outcome unless it was a dry run.
pub(super) type Performed = (ActionResult, Option<ActionOutcome>);

/// Returns the result of the earlier request with this call's idempotency key, if there is one. A dry run ignores keys.
pub(super) async fn replay(call: &Call, common: &Common) -> Result<Option<Replay>, Problem> {
    if common.dry_run {
        return Ok(None);
    }
    let Some(key) = &call.key else { return Ok(None) };
    Ok(call.operator.replay(key).await?.transpose()?)
}

pub(super) async fn perform(
    call: &Call,
    run: Option<RunId>,
    action: OperatorAction,
    common: Common,
) -> Result<Performed, Problem> {
    if let Some(first) = replay(call, &common).await? {
        return Ok(performed(run, first.outcome, true));
    }
    if common.dry_run {
        let plan = call.operator.plan(action).await?;
        plan.check(&common.reason)?;
        let plan = Some(Plan {
            token: plan.token,
            proposes: plan.details.proposes,
            version: plan.details.version,
            description: None,
            effects: Vec::new(),
            effects_unknown: None,
            warnings: Vec::new(),
        });
        return Ok((
            ActionResult { result: Progress::Planned, run: run.map(Into::into), replayed: false, plan, reply: None },
            None,
        ));
    }
    let mut conditions = Conditions::default();
    conditions.plan = common.plan;
    conditions.key = call.key.clone();
    let (outcome, replayed) = call.operator.perform_or_replay(&action, &common.reason, &conditions).await??;
    Ok(performed(run, outcome, replayed))
}

/// Performs an action on the latest turn of the call's run, and returns that turn too. If the turn ends before the
/// action reaches it, the action goes to the next one.
pub(super) async fn perform_on_latest_turn(
    call: &Call,
    action: impl Fn(RunId) -> OperatorAction,
    common: Common,
) -> Result<(RunId, Performed), Problem> {
    let mut run = call.latest_turn().await?;
    for _ in 0..MAX_TURNS {
        let refusal = match perform(call, Some(run), action(run), common.clone()).await {
            Err(problem) if problem.is(Kind::REFUSED) => problem,
            performed => return Ok((run, performed?)),
        };
        let latest = call.latest_turn().await?;
        if latest == run {
            return Err(refusal);
        }
        run = latest;
    }
    Err(Problem::new(Kind::STALE, "nothing was done, because each turn ended before the action reached it: try again"))
}

pub(super) fn performed(run: Option<RunId>, outcome: ActionOutcome, replayed: bool) -> Performed {
    let (result, run) = match outcome {
        ActionOutcome::Proposed { .. } => (Progress::Proposed, run),
        ActionOutcome::Started { run, .. } => (Progress::Accepted, Some(run)),
        _ => (Progress::Accepted, run),
    };
    (ActionResult { result, run: run.map(Into::into), replayed, plan: None, reply: None }, Some(outcome))
}

/// Adds the run's effects to the plan of a dry run. `fate` describes what happens to one, if anything.
pub(super) async fn add_effects(
    call: &Call,
    run: RunId,
    result: &mut ActionResult,
    fate: impl Fn(&saga_core::operator::PlannedEffect) -> Option<String>,
) -> Result<(), Problem> {
    let Some(plan) = &mut result.plan else { return Ok(()) };
    let effects = match call.operator.effect_tree(run).await {
        Err(error @ ClientError::Store(_)) => return Err(error.into()),
        // A run with an unreadable journal can still be cancelled or abandoned.
        Err(error) => {
            plan.effects_unknown = Some(error.to_string());
            return Ok(());
        }
        Ok(effects) => effects,
    };
    for effect in effects {
        let Some(fate) = fate(&effect) else { continue };
        let amount = effect.amount.as_ref().map(Money::from);
        plan.effects.push(PlannedEffect { step: effect.planned.step, fate, amount });
    }
    Ok(())
}
