//! The result of a contract test, and its table.

use std::fmt;

/// An experiment of a contract test.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Experiment {
    /// The step is sent twice with one key. It must have one effect, or none if it is `read_only`.
    SentTwice,
    /// The check must find the effect within `settle`, and return the step's output.
    CheckSeesEffect,
    /// The check must not find an effect that was never sent, although another effect exists.
    CheckSeesNothing,
    /// The undo is sent twice. It must succeed both times, and undo the effect once.
    UndoTwice,
    /// The step's reply is discarded. The undo gets `StepOutput::Unknown`, or the check's output if it needs one.
    UndoAfterLostReply,
    /// The undo is sent without the step. It must succeed, and leave another effect alone.
    UndoOfNothing,
    /// The step's first request arrives after its undo. It must have no effect.
    RequestAfterUndo,
    /// The step succeeds and is undone, and then a delayed earlier attempt arrives. It must have no effect.
    DuplicateAfterUndo,
}

impl Experiment {
    /// All experiments, in the order in which they run.
    pub(super) const ALL: [Experiment; 8] = [
        Experiment::SentTwice,
        Experiment::CheckSeesEffect,
        Experiment::CheckSeesNothing,
        Experiment::UndoTwice,
        Experiment::UndoAfterLostReply,
        Experiment::UndoOfNothing,
        Experiment::RequestAfterUndo,
        Experiment::DuplicateAfterUndo,
    ];
}

impl fmt::Display for Experiment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Experiment::SentTwice => "sent twice, one effect",
            Experiment::CheckSeesEffect => "check sees the effect",
            Experiment::CheckSeesNothing => "check of nothing",
            Experiment::UndoTwice => "undo twice",
            Experiment::UndoAfterLostReply => "undo after a lost reply",
            Experiment::UndoOfNothing => "undo of nothing",
            Experiment::RequestAfterUndo => "request after its undo",
            Experiment::DuplicateAfterUndo => "duplicate after its undo",
        })
    }
}

/// The result of comparing one experiment with the step's declaration.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Verdict {
    /// The observed behaviour matches the declaration.
    Holds,
    /// The observed behaviour contradicts the declaration.
    Violated,
    /// The declaration does not depend on this behaviour, so the experiment did not run.
    NotApplicable,
    /// The experiment ran, but the replies prove nothing. Usually it needs a count of effects.
    NotObserved,
    /// The experiment could not run, for example because the remote service is unreachable.
    Failed,
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Verdict::Holds => "holds",
            Verdict::Violated => "VIOLATED",
            Verdict::NotApplicable => "not applicable",
            Verdict::NotObserved => "NOT OBSERVED",
            Verdict::Failed => "FAILED",
        })
    }
}

/// One row of a [`ContractReport`].
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Finding {
    /// The experiment that the row describes.
    pub experiment: Experiment,
    /// The result of the experiment.
    pub verdict: Verdict,
    /// The observation, or the reason that there is none.
    pub detail: String,
    /// The change to make in the declaration, the code or the test. `None` if the row needs no change.
    pub advice: Option<String>,
    /// Whether the test accepts this verdict although it is a violation or was not observed.
    pub is_allowed: bool,
}

/// The result of a contract test. Its `Display` output is a table with one row for each experiment.
#[derive(Debug, Clone, PartialEq, Eq)]
#[must_use = "a report does not fail the test: assert on it, or call `prove` instead of `run`"]
#[non_exhaustive]
pub struct ContractReport {
    /// The name of the step.
    pub step: &'static str,
    /// One row for each experiment.
    pub findings: Vec<Finding>,
    /// The effects that remain or may remain at the remote service, each with its key and the reason.
    pub left_behind: Vec<String>,
}

impl ContractReport {
    /// Returns whether every experiment holds, is not applicable, or is allowed.
    pub fn is_ok(&self) -> bool {
        self.findings.iter().all(|row| row.is_allowed || matches!(row.verdict, Verdict::Holds | Verdict::NotApplicable))
    }

    /// Returns the verdict of one experiment.
    pub fn verdict(&self, experiment: Experiment) -> Verdict {
        self.findings.iter().find(|row| row.experiment == experiment).map_or(Verdict::NotApplicable, |row| row.verdict)
    }
}

impl fmt::Display for ContractReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "contract of `{}`", self.step)?;
        for Finding { experiment, verdict, detail, advice, is_allowed } in &self.findings {
            let allowed = if *is_allowed { "(allowed) " } else { "" };
            write!(f, "\n  {experiment:<24}  {verdict:<14}  {allowed}{detail}")?;
            if let Some(advice) = advice {
                write!(f, "\n  {:<24}  {:<14}  fix: {advice}", "", "")?;
            }
        }
        if !self.left_behind.is_empty() {
            f.write_str("\nleft behind:")?;
        }
        self.left_behind.iter().try_for_each(|effect| write!(f, "\n  {effect}"))
    }
}
