//! The wording of a decision about one review: what the person states, and what then happens to this run.
//!
//! The second part puts the decision's forecast into words. No rule about what a run does belongs here.

use crate::views::confirmed_by_retry;
use crate::{DecisionPreview, ReviewView};
use saga_model::decide::{Forecast, RunFate, StepFate};
use saga_model::exchange::Code;
use saga_model::journal::{Action, QUARANTINE_REVIEW, Reason, Violation};
use saga_model::recovery::Concern;

/// The wording of a decision.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct DecisionText {
    /// A short label, as on a button.
    pub label: String,
    /// The consequences, in full sentences.
    pub description: String,
}

/// A short phrase for a label, and the same in full sentences. Either can be empty.
#[derive(Clone, Copy)]
struct Wording {
    short: &'static str,
    long: &'static str,
}

const NOTHING: Wording = Wording { short: "", long: "" };

/// Returns the name of a decision as people read and type it, such as `mark-not-applied`. JSON has underscores instead.
pub fn decision_name(review: &ReviewView, action: Action) -> String {
    crate::views::decision_name(review.review, action).replace('_', "-")
}

/// Describes a decision about this review.
pub fn decision(review: &ReviewView, action: Action, preview: &DecisionPreview) -> DecisionText {
    let (label, description) = match action {
        Action::Escalate => ("Escalate", "Passes the review to another owner. It stays open."),
        Action::Abandon => ("Abandon the run", "Ends the run as it is. Its effects remain, and are never undone."),
        Action::MarkApplied if review.reason == Reason::AnswerWanted => {
            ("Answer", "The run continues with the answer.")
        }
        Action::MarkUndone if review.reason == Reason::Discrepancy => (
            "Mark as corrected",
            "The discrepancy is corrected or explained. Closes the review without changing the run.",
        ),
        Action::Retry if review.review == QUARANTINE_REVIEW => {
            ("Continue the run", "A worker continues the run where it stopped.")
        }
        _ => return describe(review, action, statement(review, action), preview),
    };
    DecisionText { label: label.to_owned(), description: description.to_owned() }
}

/// Describes the skip of the step under this review.
pub fn skip(review: &ReviewView, preview: &DecisionPreview) -> DecisionText {
    let statement = Wording {
        short: "Skip the step",
        long: "The step is never applied. If you do its work by hand, mark it as applied instead.",
    };
    describe(review, Action::MarkNotApplied, statement, preview)
}

fn describe(review: &ReviewView, action: Action, statement: Wording, preview: &DecisionPreview) -> DecisionText {
    let Some(forecast) = &preview.forecast else {
        let label = if statement.short.is_empty() { action.name() } else { statement.short };
        let unknown = "What the run does then is unknown, because its journal or its definition cannot be read here.";
        return DecisionText { label: capitalized(label), description: sentences(&[statement.long, unknown]) };
    };
    let step = about_step(review, action, forecast);
    let run = about_run(review, action, forecast);
    // A mark makes a cancelled run undo this step and all others. The label then names the larger consequence.
    let undoes_everything = forecast.step == Some(StepFate::UndoSent) && forecast.run == RunFate::Unwinds;
    let is_named_after_run = step.short.is_empty() || (undoes_everything && action != Action::Retry);
    let result = if is_named_after_run { run.short } else { step.short };
    let label = if statement.short.is_empty() { capitalized(result) } else { format!("{}: {result}", statement.short) };

    let mut parts = vec![statement.long, step.long, run.long];
    if forecast.is_paused {
        parts.push("The run is paused, so it acts only once it is resumed.");
    }
    if forecast.is_recovering {
        parts.push("Because of the restore, the run may first look up effects or open another review.");
    }
    DecisionText { label, description: sentences(&parts) }
}

/// Returns what a person states by making this decision.
fn statement(review: &ReviewView, action: Action) -> Wording {
    let (short, long) = match (Violation::of(&review.last), action) {
        (Some(Violation::Leftover), Action::MarkApplied) => ("Keep it", "The effect may remain."),
        (Some(Violation::Leftover), Action::Retry) => {
            ("Check again", "The deployed saga now names the step in `keeps`. If it does not, this review opens again.")
        }
        (Some(Violation::Duplicate), Action::MarkNotApplied) => ("Do not send it", "The holder's effect stays."),
        (Some(Violation::Duplicate), Action::MarkApplied) => {
            ("Use the holder's effect", "The step is not sent, and has the result that you enter.")
        }
        (Some(Violation::Duplicate), Action::MarkUndone) => {
            ("", "The holder's effect was undone by hand. If it was not, the effect will exist twice.")
        }
        (_, Action::MarkApplied) => ("Applied", "The effect exists, with the result that you enter."),
        (_, Action::MarkNotApplied) => ("Not applied", "The effect does not exist."),
        (_, Action::MarkUndone) => ("Undone by hand", "The effect no longer exists."),
        (_, Action::Retry) if let Some(confirmed) = Concern::of(&review.last).and_then(confirmed_by_retry) => {
            ("Checked", confirmed)
        }
        _ => return NOTHING,
    };
    Wording { short, long }
}

fn about_step(review: &ReviewView, action: Action, forecast: &Forecast) -> Wording {
    let Some(fate) = forecast.step else { return NOTHING };
    let (short, long) = match fate {
        StepFate::Sent if Code::of(&review.last) == Some(Code::RestoredStep) => {
            ("send the step", "The run sends the step now.")
        }
        StepFate::Sent if action == Action::MarkNotApplied => (
            "send the step again",
            "The step must not fail, so the run sends it again. If you have done its work by hand, mark it as applied \
             instead.",
        ),
        StepFate::Sent => ("send the step again", "Retries the step under the same key."),
        StepFate::SentUnderNewKey => (
            "send it again under a new key",
            "The step must not fail, so the run sends it again under a new key. If you have done its work by hand, mark \
             it as applied instead.",
        ),
        StepFate::SentIfClaimIsFree => (
            "send it if the claim is free",
            "Sends the step only if the holder has failed or was undone in the meantime.",
        ),
        StepFate::SentWithReleasedClaim => {
            ("release the claim and send it", "The run takes the claim from the holder, and sends the step.")
        }
        StepFate::WaitsAtBreaker => ("keep waiting", "The call goes on waiting until its service is back."),
        StepFate::Checked => ("look it up", "Asks the service whether the effect exists."),
        StepFate::UndoSent => ("send the undo", "The run sends the step's undo."),
        StepFate::ReviewedAgain => {
            ("open another review", "The run cannot act on that safely, so it sends nothing and opens another review.")
        }
        // The statement has said how the step counts, and nothing is sent.
        _ => return NOTHING,
    };
    Wording { short, long }
}

fn about_run(review: &ReviewView, action: Action, forecast: &Forecast) -> Wording {
    let code = Code::of(&review.last);
    // The step is sent or looked up, and its outcome decides how the run goes on.
    let awaits_the_step =
        !matches!(forecast.step, None | Some(StepFate::Applied | StepFate::NotApplied | StepFate::Undone));
    let (short, long) = match forecast.run {
        RunFate::Unwinds if forecast.is_recovering && action == Action::Compensate => (
            "undo the run",
            "The run undoes the effects in its journal, and ends. Effects of the lost period that the journal lacks \
             stay, so undo those by hand.",
        ),
        RunFate::Unwinds if forecast.step == Some(StepFate::UndoSent) => {
            ("undo the run", "It then undoes its other effects, and ends.")
        }
        RunFate::Unwinds if awaits_the_step => ("undo the run", "The run then undoes its effects, and ends."),
        RunFate::Unwinds => ("undo the run", "The run undoes its effects, and ends."),
        RunFate::GetsError => ("fail the step", "The step returns an error to the saga, which decides how to go on."),
        RunFate::GetsErrorAfterPivot => (
            "fail the step",
            "The step returns an error to the saga. The run is past its pivot, so no other effect is undone.",
        ),
        RunFate::Continues if awaits_the_step => return NOTHING,
        RunFate::Continues if code == Some(Code::RestoredStop) => {
            ("stop waiting", "The time limit applies, and the saga decides how to go on.")
        }
        RunFate::Continues if code == Some(Code::RestoredOnce) => ("send the step", "The run sends the step."),
        RunFate::Continues => ("continue the run", "The run continues."),
        _ => return NOTHING,
    };
    Wording { short, long }
}

fn sentences(parts: &[&str]) -> String {
    let parts: Vec<&str> = parts.iter().copied().filter(|part| !part.is_empty()).collect();
    parts.join(" ")
}

fn capitalized(phrase: &str) -> String {
    let mut characters = phrase.chars();
    characters.next().map(|first| first.to_ascii_uppercase()).into_iter().chain(characters).collect()
}
