//! Starting, restarting, retrying, taking over and cancelling runs, and sending them signals and requests.

use super::perform::{add_effects, perform, perform_on_latest_turn, wait_or_default};
use crate::bodies::actions::{
    ActionResult, Ask, Cancel, Progress, Reply, ReplyState, Restart, Retry, Signal, Start, TakeOver,
};
use crate::bodies::queries::WaitParameters;
use crate::bodies::runs::Payload;
use crate::bodies::scalars::Id;
use crate::call::Call;
use crate::problem::{Kind, Problem};
use saga_core::RunId;
use saga_core::operator::{ActionOutcome, NewStart, OperatorAction, RequestState};
use saga_operator::{Stopped, text};
use std::time::Duration;
use uuid::Uuid;

pub(super) async fn start(call: Call, body: Start) -> Result<ActionResult, Problem> {
    let common = body.common();
    let mut start = NewStart::new(call.text("saga"), body.input.0.get());
    start.version = if call.path.contains_key("version") { Some(call.number("version")?) } else { None };
    start.tenant =
        body.tenant.map_or_else(|| call.operator.only_tenant().unwrap_or_default().to_owned(), |name| name.0);
    start.key = body.key.map(|key| key.0);
    start.priority = body.priority.map(|priority| priority.0);
    start.context = body.context.map(|context| context.0).unwrap_or_default();
    let (mut result, _) = perform(&call, None, OperatorAction::Start(start.clone()), common).await?;
    if let Some(plan) = &mut result.plan {
        plan.warnings = call.operator.start_warnings(&start).await?.iter().map(ToString::to_string).collect();
    }
    Ok(result)
}

pub(super) async fn cancel(call: Call, body: Cancel) -> Result<ActionResult, Problem> {
    let (run, (mut result, _)) =
        perform_on_latest_turn(&call, |run| OperatorAction::Cancel { run }, body.common()).await?;
    add_effects(&call, run, &mut result, |effect| Some(text::undo(effect.planned.plan))).await?;
    Ok(result)
}

pub(super) async fn retry(call: Call, body: Retry) -> Result<ActionResult, Problem> {
    let (_, (result, _)) = perform_on_latest_turn(&call, |run| OperatorAction::RetryNow { run }, body.common()).await?;
    Ok(result)
}

pub(super) async fn take_over(call: Call, body: TakeOver) -> Result<ActionResult, Problem> {
    let action = |run| OperatorAction::TakeOver { run };
    let (run, (mut result, _)) = perform_on_latest_turn(&call, action, body.common()).await?;
    if result.result == Progress::Accepted {
        match call.operator.wait_until_stopped(run, wait_or_default(body.wait.as_ref())).await? {
            Stopped::Yes { .. } => result.result = Progress::CarriedOut,
            Stopped::No { why } => return Err(Problem::new(Kind::NOT_CARRIED_OUT, format!("not stopped: {why}"))),
            _ => {}
        }
    }
    Ok(result)
}

pub(super) async fn restart(call: Call, body: Restart) -> Result<ActionResult, Problem> {
    let common = body.common();
    let key = body.key.map(|key| key.0);
    let action = OperatorAction::RestartWithStoredInput { run: call.run()?, key };
    Ok(perform(&call, None, action, common).await?.0)
}

pub(super) async fn signal(call: Call, body: Signal) -> Result<ActionResult, Problem> {
    let signal = call.text("signal");
    let value = body.value.0.get();
    let action = |run| OperatorAction::Signal { run, signal: signal.to_owned(), value: value.to_owned() };
    let (_, (result, _)) = perform_on_latest_turn(&call, action, body.common()).await?;
    Ok(result)
}

pub(super) async fn ask(call: Call, body: Ask) -> Result<ActionResult, Problem> {
    let request = call.text("signal");
    let value = body.value.0.get();
    let action = |run| OperatorAction::Ask { run, request: request.to_owned(), value: value.to_owned() };
    let (run, (mut result, outcome)) = perform_on_latest_turn(&call, action, body.common()).await?;
    if let Some(ActionOutcome::Asked { request, .. }) = outcome {
        let reply = wait_for_reply(&call, run, request, wait_or_default(body.wait.as_ref())).await?;
        let reason = Some("the run no longer has the request, for example because it was rewound".to_owned());
        result.reply =
            reply.or(Some(Reply { request: Id(request), state: ReplyState::Unanswered, answer: None, reason }));
    }
    Ok(result)
}

pub(super) async fn reply(call: Call, query: WaitParameters) -> Result<Reply, Problem> {
    let wait = query.wait.map(|wait| wait.0).unwrap_or_default();
    let reply = wait_for_reply(&call, call.latest_turn().await?, call.id("request")?, wait).await?;
    reply.ok_or_else(|| Problem::new(Kind::NOT_FOUND, "the run has no request with this ID"))
}

async fn wait_for_reply(call: &Call, run: RunId, request: Uuid, wait: Duration) -> Result<Option<Reply>, Problem> {
    Ok(call.operator.wait_for_answer(run, request, wait).await?.map(|state| {
        let (state, answer, reason) = match state {
            RequestState::Answered(answer) => (ReplyState::Answered, Some(Payload::of(answer)), None),
            RequestState::Unanswered(reason) => (ReplyState::Unanswered, None, Some(reason)),
            _ => (ReplyState::Pending, None, None),
        };
        Reply { request: Id(request), state, answer, reason }
    }))
}
