//! When a run did what, as a picture: a row for each step, a bar for each attempt. Decides that long silences are
//! folded, so that seconds of work are seen beside days of waiting.

use maud::{Markup, html};
use saga_core::Timestamp;
use saga_core::journal::Phase;
use saga_core::operator::{AttemptView, RunPage};
use saga_operator::text::duration;
use std::time::Duration;

const NAMES: i32 = 130;
const WORK: i32 = 460;
const FOLD: i32 = 78;
const ROW: i32 = 24;
const TOP: i32 = 22;

/// Idle time longer than this is folded.
const LONGEST_IDLE: Duration = Duration::from_secs(2);

/// The most rows; a run with more steps has its last ones shown.
const ROWS: usize = 60;

/// One stretch of time on the picture.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Stretch {
    from: Timestamp,
    to: Timestamp,
    folded: bool,
    x: i32,
    width: i32,
}

pub(crate) fn draw(page: &RunPage, now: Timestamp) -> Markup {
    let steps = page.steps.get(page.steps.len().saturating_sub(ROWS)..).unwrap_or_default();
    let end = |attempt: &AttemptView| attempt.ended.unwrap_or(now);
    let work: Vec<(Timestamp, Timestamp)> =
        steps.iter().flat_map(|step| &step.tries).map(|attempt| (attempt.began, end(attempt))).collect();
    if work.is_empty() {
        return html! { p.empty { "There are no attempts yet." } };
    }
    let marks: Vec<Timestamp> = page.moments.iter().map(|entry| entry.at).collect();
    let stretches = stretches(&work, &marks);
    let width = stretches.last().map_or(NAMES, |last| last.x + last.width) + 8;
    let height = TOP + ROW * i32::try_from(steps.len()).unwrap_or_default() + 4;
    html! {
        div.drawing tabindex="0" role="group" aria-label="Timeline" {
            svg.time width=(width) height=(height) viewBox={ "0 0 " (width) " " (height) }
                role="img" aria-label="Attempts in time; idle time is folded" {
                @for fold in stretches.iter().filter(|stretch| stretch.folded) {
                    rect.fold x=(fold.x) y="0" width=(fold.width) height=(height) {}
                    text.fold x=(fold.x + fold.width / 2) y="14" { (duration(fold.to.since(fold.from))) }
                }
                @for (row, step) in steps.iter().enumerate() {
                    @let y = TOP + ROW * i32::try_from(row).unwrap_or_default();
                    line.row x1="0" x2=(width) y1=(y) y2=(y) {}
                    text.name x="2" y=(y + 16) { title { (step.view.step) } (short(&step.view.step)) }
                    @for attempt in &step.tries {
                        @let (from, to) = (place(&stretches, attempt.began), place(&stretches, end(attempt)));
                        rect class={ "bar " (colour(attempt)) } x=(from) y=(y + 5) width=((to - from).max(4)) height=(ROW - 10) rx="2" {
                            title {
                                (what(attempt.phase)) (attempt.attempt) ": " (attempt.outcome) ", "
                                (duration(end(attempt).since(attempt.began)))
                            }
                        }
                    }
                }
            }
        }
    }
}

fn what(phase: Phase) -> &'static str {
    match phase {
        Phase::Forward => "attempt ",
        Phase::Check => "check ",
        Phase::Undo => "undo ",
    }
}

fn colour(attempt: &AttemptView) -> &'static str {
    match (attempt.phase, &attempt.failure) {
        (_, Some(_)) => "review",
        (Phase::Undo, None) => "cancelled",
        (_, None) if attempt.ended.is_none() => "running",
        (_, None) => "completed",
    }
}

fn short(text: &str) -> String {
    if text.chars().count() <= 17 {
        text.to_owned()
    } else {
        format!("{}\u{2026}", text.chars().take(16).collect::<String>())
    }
}

/// Time from the first mark to the last, in stretches of work to scale and folded ones between them.
fn stretches(work: &[(Timestamp, Timestamp)], marks: &[Timestamp]) -> Vec<Stretch> {
    let mut instants: Vec<Timestamp> =
        work.iter().flat_map(|(from, to)| [*from, *to]).chain(marks.iter().copied()).collect();
    instants.sort_unstable();
    instants.dedup();
    let mut stretches: Vec<Stretch> = Vec::new();
    for pair in instants.windows(2) {
        let (from, to) = (pair[0], pair[1]);
        let folded = to.since(from) > LONGEST_IDLE && !work.iter().any(|(began, ended)| *began <= from && *ended >= to);
        match stretches.last_mut() {
            Some(last) if last.folded == folded => last.to = to,
            _ => stretches.push(Stretch { from, to, folded, x: 0, width: FOLD }),
        }
    }
    let length = |stretch: &Stretch| i64::try_from(stretch.to.since(stretch.from).as_micros()).unwrap_or(i64::MAX);
    let all = stretches.iter().filter(|stretch| !stretch.folded).map(length).fold(0_i64, i64::saturating_add).max(1);
    let mut x = NAMES;
    for stretch in &mut stretches {
        if !stretch.folded {
            let scaled = i128::from(length(stretch)) * i128::from(WORK) / i128::from(all);
            stretch.width = i32::try_from(scaled).unwrap_or(WORK).max(6);
        }
        stretch.x = x;
        x += stretch.width;
    }
    stretches
}

fn place(stretches: &[Stretch], at: Timestamp) -> i32 {
    let Some(stretch) = stretches.iter().find(|stretch| at <= stretch.to) else {
        return stretches.last().map_or(NAMES, |last| last.x + last.width);
    };
    let length = stretch.to.since(stretch.from).as_micros().max(1);
    let within = at.since(stretch.from).as_micros() * u128::try_from(stretch.width).unwrap_or_default() / length;
    stretch.x + i32::try_from(within).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_night_of_waiting_is_folded_and_seconds_of_work_keep_their_scale() {
        let second = |number: i64| Timestamp(number * 1_000_000);
        let work = [(second(0), second(1)), (second(1), second(4)), (second(40_000), second(40_004))];
        let stretches = stretches(&work, &[second(0), second(20_000)]);
        assert_eq!(stretches.iter().map(|stretch| stretch.folded).collect::<Vec<_>>(), [false, true, false]);
        assert_eq!((stretches[0].width, stretches[1].width, stretches[2].width), (WORK / 2, FOLD, WORK / 2));
        let at = |number| place(&stretches, second(number)) - NAMES;
        assert_eq!((at(0), at(1), at(4), at(40_000)), (0, WORK / 8, WORK / 2, WORK / 2 + FOLD));
    }
}
