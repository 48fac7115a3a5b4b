//! The table of all trials, in Markdown.

use crate::cases::Case;
use crate::trial::Trial;

pub(crate) const HEAD: &str = "| case | trials | runs | entries acknowledged | lost | attempts lost | first commit, s | goal, s | ratio to a bare client | outbox after the bare client, s |\n\
                               | --- | --- | --- | --- | --- | --- | --- | --- | --- | --- |";

/// The median, and the range where there are several.
fn spread(trials: &[Trial], digits: usize, figure: impl Fn(&Trial) -> f64) -> String {
    let mut values: Vec<f64> = trials.iter().map(figure).collect();
    values.sort_by(f64::total_cmp);
    match values[..] {
        [] => String::new(),
        [one] => format!("{one:.digits$}"),
        [least, .., most] => {
            let median = values[(values.len() - 1) / 2].midpoint(values[values.len() / 2]);
            format!("{median:.digits$} ({least:.digits$} to {most:.digits$})")
        }
    }
}

pub(crate) fn row(case: &Case, trials: &[Trial]) -> String {
    let sum = |figure: fn(&Trial) -> usize| trials.iter().map(figure).sum::<usize>().to_string();
    let cells = [
        case.name.to_owned(),
        trials.len().to_string(),
        sum(|trial| trial.verdict.runs),
        sum(|trial| trial.verdict.acknowledged),
        sum(|trial| trial.verdict.lost),
        sum(|trial| trial.verdict.attempts_lost),
        spread(trials, 1, |trial| trial.ours),
        case.goal.map(|goal| goal.to_string()).unwrap_or_default(),
        spread(trials, 2, |trial| trial.ours / trial.bare),
        spread(trials, 1, |trial| trial.outbox - trial.bare),
    ];
    format!("| {} |", cells.join(" | "))
}
