//! The common flow of commands that make a change: plan, print a dry run or ask for confirmation, then apply.
//!
//! A *plan* tells what an action would do now, or why it would be refused. If the plan no longer holds when the user
//! confirms it, the action is refused as stale.

use super::{Intent, dry_run, print_answer};
use crate::exit::Exit;
use crate::screen::Screen;
use saga_core::operator::{ActionOutcome, ActionPlan, Answer, Operator, OperatorAction, Refusal};
use serde::Serialize;

/// The confirmation that an action needs.
pub(super) enum Confirm {
    No,
    Yes,
    /// The person has to type this text.
    Typed(String),
}

/// A planned action with its description and the confirmation that it needs.
pub(super) struct Request<'a> {
    operator: &'a Operator,
    reason: &'a str,
    pub(super) plan: ActionPlan,
    pub(super) intent: Intent,
    /// Extra lines for the dry run and the confirmation prompt.
    pub(super) notes: String,
    pub(super) confirm: Confirm,
}

/// Returns the message of a refusal, with the flag that would avoid it.
pub(super) fn explain(refusal: &Refusal) -> String {
    match refusal {
        Refusal::ReasonRequired => format!("{refusal} with `--reason`"),
        Refusal::OutputRequired => format!("{refusal} with `--result`"),
        _ => refusal.to_string(),
    }
}

impl<'a> Request<'a> {
    pub(super) async fn new(
        operator: &'a Operator,
        action: OperatorAction,
        reason: &'a str,
        intent: impl Into<Intent>,
    ) -> Result<Request<'a>, Exit> {
        let plan = operator.plan(action).await?;
        Ok(Request { operator, reason, plan, intent: intent.into(), notes: String::new(), confirm: Confirm::No })
    }

    pub(super) fn confirmed(self, confirm: Confirm, notes: impl Into<String>) -> Request<'a> {
        Request { confirm, notes: notes.into(), ..self }
    }

    pub(super) fn refusal(&self) -> Option<String> {
        self.plan.check(self.reason).err().as_ref().map(explain)
    }

    /// Prints the dry run, with `details` in its JSON, or asks for confirmation. Returns whether to apply the plan.
    pub(super) fn confirm_or_dry_run(&self, screen: Screen, details: impl Serialize) -> Result<bool, Exit> {
        if screen.dry_run {
            return dry_run(screen, self.refusal(), &self.intent, details, &self.notes).map(|()| false);
        }
        let prompt = format!("This will {}.\n{}", self.intent.text, self.notes);
        match &self.confirm {
            // Skip the confirmation for a refused plan. Applying it changes nothing, and only audits the attempt.
            _ if self.refusal().is_some() => {}
            Confirm::No => {}
            Confirm::Yes => screen.confirm(prompt.trim_end())?,
            Confirm::Typed(text) => screen.confirm_typed(prompt.trim_end(), text)?,
        }
        Ok(true)
    }

    /// Applies the plan. A refusal becomes the command's error.
    pub(super) async fn apply(&self, screen: Screen) -> Result<ActionOutcome, Exit> {
        self.operator.apply(&self.plan, self.reason).await?.map_err(|refusal| {
            let answer = match &refusal {
                Refusal::ReasonRequired | Refusal::OutputRequired => Answer::Refused { why: explain(&refusal) },
                other => other.clone().into(),
            };
            print_answer(screen, &answer).err().unwrap_or_else(|| Exit::Refused(explain(&refusal)))
        })
    }

    /// Confirms and applies the plan. Returns `None` after a dry run.
    pub(super) async fn submit(&self, screen: Screen, details: impl Serialize) -> Result<Option<ActionOutcome>, Exit> {
        if self.confirm_or_dry_run(screen, details)? { self.apply(screen).await.map(Some) } else { Ok(None) }
    }

    /// Like [`Request::submit`], but also prints the outcome.
    pub(super) async fn run_with(&self, screen: Screen, details: impl Serialize) -> Result<(), Exit> {
        match self.submit(screen, details).await? {
            Some(ActionOutcome::Started { run, .. }) => {
                screen.one(&serde_json::json!({ "run": run }), || run.to_string())
            }
            Some(outcome) => print_answer(screen, &outcome.into()),
            None => Ok(()),
        }
    }

    pub(super) async fn run(&self, screen: Screen) -> Result<(), Exit> {
        self.run_with(screen, ()).await
    }
}
