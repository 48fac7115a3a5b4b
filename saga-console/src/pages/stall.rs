//! The reason that a run is not moving, in parts: what the run does, and the error that causes it.
//!
//! A run's summary stores one sentence, such as `payments must decide: undo_failed: the bank is busy`. Programs compare
//! it, so it is only shown differently.

use crate::display;
use crate::error::PageResult;
use maud::{Html, html};
use saga_core::Status;
use saga_core::decide::State;
use saga_core::journal::Reason;
use saga_core::operator::Operator;
use saga_operator::text::{stall_reason, status_first};

/// The parts of a reason.
pub(super) struct Stall {
    /// The reason of the review that stops the run.
    review: Option<Reason>,
    /// The run's activity, such as `will retry charge` or `payments must decide`.
    pub(super) activity: String,
    /// The error that the reason quotes.
    pub(super) error: Option<String>,
}

impl Stall {
    /// Returns `None` for a run that has no reason, such as an ended one.
    pub(super) fn of(run: &Status) -> Option<Stall> {
        let mut activity = stall_reason(run)?;
        let mut error = None;
        if let Some(message) = &run.error
            && let Some((before, after)) = activity.rsplit_once(&format!(": {message}"))
        {
            activity = format!("{before}{after}");
            error = Some(message.clone());
        }
        let mut review = None;
        if run.state == State::Review
            && let Some((owner, rest)) = activity.rsplit_once(" must decide: ")
        {
            // A remark can follow the reason, as in `undo_failed; the run was cancelled`.
            let (name, remark) = rest.split_at(rest.find(';').unwrap_or(rest.len()));
            if let Some(reason) = Reason::named(name) {
                review = Some(reason);
                activity = format!("{owner} must decide{remark}");
            }
        }
        Some(Stall { review, activity, error })
    }

    /// Splits a text of `Operator::child_errors`, such as `its child shipment is in review: too heavy`.
    pub(super) fn of_child(text: &str) -> Stall {
        match text.split_once(": ") {
            Some((activity, error)) => {
                Stall { review: None, activity: activity.to_owned(), error: Some(error.to_owned()) }
            }
            None => Stall { review: None, activity: text.to_owned(), error: None },
        }
    }

    /// Replaces the ID of a child or a parent with its name.
    pub(super) async fn name_runs(&mut self, operator: &Operator) -> PageResult<()> {
        self.activity = operator.with_run_name(&self.activity).await?;
        if let Some(error) = &mut self.error {
            *error = operator.with_run_name(error).await?;
        }
        Ok(())
    }

    /// Renders the badge and the activity, and the error on a line of its own.
    pub(super) fn render(&self) -> Html {
        html! {
            span.activity {
                @if let Some(reason) = self.review { span.state.review { (display::reason(reason)) } " " }
                (display::message(status_first(&self.activity)))
            }
            @if let Some(error) = &self.error { " " span.error { (display::message(status_first(error))) } }
        }
    }
}

/// Renders the box at the top of a page, with the button that leads to the next action.
pub(super) fn notice(stalls: &[Stall], button: Option<&Html>) -> Html {
    html! {
        p.why {
            span.stall { b { "Why it is not moving" } @for stall in stalls { " " (stall.render()) } }
            @if let Some(button) = button { (button) }
        }
    }
}
