//! Lists of the effects that a cancel, a decision or a rewind affects, with their amounts and those of children.

use crate::context::RequestContext;
use crate::display;
use maud::{Html, html};
use saga_core::decide::{Plan, Planned};
use saga_core::operator::{Consequences, PlannedEffect};
use saga_core::{ClientError, RunId};
use saga_operator::text;

/// What undoing a whole run would do.
#[derive(Debug, Default)]
pub(crate) struct UndoPreview {
    pub(crate) plan: Vec<Planned>,
    pub(crate) effects: Vec<PlannedEffect>,
    /// The error, if a journal cannot be read.
    unknown: Option<String>,
}

impl UndoPreview {
    pub(crate) async fn of(context: &RequestContext, run: RunId) -> Result<UndoPreview, ClientError> {
        let read = async { Ok((context.operator.preview(run).await?, context.operator.effect_tree(run).await?)) };
        match read.await {
            Ok((plan, effects)) => Ok(UndoPreview { plan, effects, unknown: None }),
            Err(error @ ClientError::Store(_)) => Err(error),
            // A run with an unreadable journal can still be cancelled or abandoned.
            Err(error) => Ok(UndoPreview { unknown: Some(error.to_string()), ..UndoPreview::default() }),
        }
    }

    /// Renders the plan for unwinding the whole run.
    pub(crate) fn in_order(&self) -> Html {
        self.undos(&self.plan)
    }

    /// Renders the effects that a decision undoes or leaves.
    pub(crate) fn consequences(&self, consequences: &Consequences) -> Html {
        html! {
            @match consequences {
                Consequences::Undoes(plan) => (self.undos(plan)),
                Consequences::Leaves(plan) => (self.remaining(plan)),
                Consequences::MayUndo(plan) if !plan.is_empty() => {
                    p.hint { "If the saga gives up, it undoes in this order:" }
                    (self.list(plan, text::undo))
                },
                _ => {}
            }
        }
    }

    fn undos(&self, plan: &[Planned]) -> Html {
        html! {
            @if let Some(error) = &self.unknown { p.notice.warn { "The effects to undo are unknown: " (display::message(error)) } }
            @else if plan.is_empty() { p.hint { "There is nothing to undo." } }
            @else { p.hint { "The run's effects are undone in this order:" } (self.list(plan, text::undo)) }
        }
    }

    fn remaining(&self, plan: &[Planned]) -> Html {
        html! {
            @if let Some(error) = &self.unknown { p.notice.warn { "Effects may remain, but they are unknown: " (display::message(error)) } }
            @else if plan.is_empty() { p.hint { (text::NO_EFFECTS_REMAIN) } }
            @else {
                p.hint { "These effects, certain or possible, remain and will not be undone:" }
                (self.list(plan, |_| "remains".to_owned()))
            }
        }
    }

    /// Renders a part of the plan. `undo` describes what happens to an effect.
    pub(crate) fn list(&self, plan: &[Planned], undo: fn(Plan) -> String) -> Html {
        html! {
            ol.plan { @for line in text::plan_lines(plan, &self.effects, undo) { li {
                b { (line.step) } (line.text)
                @if !line.children.is_empty() { ul { @for child in &line.children { li { b { (child.step) } (child.text) } } } }
            } } }
        }
    }
}
