//! The Markdown table of the results.

use crate::cases::Case;
use crate::trial::Trial;

pub(crate) const HEADER: &str = "| case | trials | runs | entries acknowledged | lost | recoveries | attempts lost | first commit, s | goal, s | ratio to a bare client | outbox after the bare client, s |\n\
                               | --- | --- | --- | --- | --- | --- | --- | --- | --- | --- | --- |";

/// Formats the median of a metric, with its range if there are several trials.
fn summarize(trials: &[Trial], digits: usize, metric: impl Fn(&Trial) -> f64) -> String {
    let mut values: Vec<f64> = trials.iter().map(metric).collect();
    values.sort_by(f64::total_cmp);
    match values[..] {
        [] => String::new(),
        [one] => format!("{one:.digits$}"),
        [min, .., max] => {
            let median = values[(values.len() - 1) / 2].midpoint(values[values.len() / 2]);
            format!("{median:.digits$} ({min:.digits$} to {max:.digits$})")
        }
    }
}

pub(crate) fn row(case: &Case, trials: &[Trial]) -> String {
    let sum = |metric: fn(&Trial) -> usize| trials.iter().map(metric).sum::<usize>().to_string();
    let cells = [
        case.name.to_owned(),
        trials.len().to_string(),
        sum(|trial| trial.verdict.runs),
        sum(|trial| trial.verdict.acknowledged),
        sum(|trial| trial.verdict.lost),
        sum(|trial| trial.verdict.recovery.is_some().into()),
        sum(|trial| trial.verdict.attempts_lost),
        summarize(trials, 1, |trial| trial.worker),
        case.goal.map(|goal| goal.to_string()).unwrap_or_default(),
        summarize(trials, 2, |trial| trial.worker / trial.bare),
        summarize(trials, 1, |trial| trial.outbox - trial.bare),
    ];
    format!("| {} |", cells.join(" | "))
}
