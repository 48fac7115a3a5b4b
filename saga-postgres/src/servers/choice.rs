//! Decides which of several servers is the primary, from their last answers. Knows no connection and no clock.

use super::report::Report;
use crate::session::DURABLE_STORAGE;
use saga_store::StoreError;

/// What to do about a server whose commits wait for no standby.
pub(super) const NO_STANDBY: &str = "has no synchronous standby, so a fail-over would lose acknowledged commits: set `synchronous_standby_names`, \
                                     or in Patroni `synchronous_mode` and `synchronous_mode_strict`";

/// An address, and its last answer or why there is none.
#[derive(Debug, Clone)]
pub(super) struct Answer {
    pub(super) name: String,
    pub(super) report: Result<Report, String>,
}

/// The primary: its place among the addresses, and what each connection to it has to show.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Choice {
    pub(super) place: usize,
    system: i64,
    timeline: i64,
    pub(super) replicated: bool,
}

impl Choice {
    pub(super) fn fits(&self, report: &Report) -> bool {
        (report.system, report.timeline) == (self.system, Some(self.timeline))
            && (report.is_synchronous || !self.replicated)
    }
}

#[derive(Debug)]
pub(super) struct Chooser {
    pub(super) answers: Vec<Answer>,
    replicated: bool,
    /// The newest primary that was seen, also if it was refused. No older one is taken afterwards.
    newest: Option<Choice>,
    is_refused: bool,
}

impl Chooser {
    pub(super) fn among(names: impl Iterator<Item = String>, replicated: bool) -> Chooser {
        let answers = names.map(|name| Answer { name, report: Err("no answer".to_owned()) }).collect();
        Chooser { answers, replicated, newest: None, is_refused: false }
    }

    /// # Errors
    /// Why no server may be used now.
    pub(super) fn choose(&mut self) -> Result<Choice, StoreError> {
        let chosen = self.best().and_then(|best| match (best, self.newest) {
            (Some((choice, report)), _) => {
                self.newest = Some(choice);
                self.is_safe(choice, &report).map(|()| choice)
            }
            // One question may have failed alone. Connections that still work go on.
            (None, Some(newest)) if !self.is_refused && self.answers[newest.place].report.is_err() => Ok(newest),
            (None, _) => Err(StoreError::Unavailable(self.why_none())),
        });
        self.is_refused = chosen.is_err();
        chosen
    }

    /// The primary with the highest timeline, if one answers.
    fn best(&self) -> Result<Option<(Choice, Report)>, StoreError> {
        let reports = self.answers.iter().enumerate();
        let reports: Vec<(usize, &Report)> =
            reports.filter_map(|(place, answer)| Some((place, answer.report.as_ref().ok()?))).collect();
        if self.newest.is_none() && reports.windows(2).any(|pair| pair[0].1.system != pair[1].1.system) {
            return Err(StoreError::NotAStore(format!(
                "the servers are not copies of each other ({}): name one primary and its standbys",
                self.described()
            )));
        }
        let is_ours = |report: &Report| self.newest.is_none_or(|newest| newest.system == report.system);
        let highest =
            reports.iter().filter(|(_, report)| is_ours(report)).filter_map(|(_, report)| report.timeline).max();
        let Some(timeline) = highest.filter(|highest| self.newest.is_none_or(|newest| *highest >= newest.timeline))
        else {
            return match self.newest {
                Some(newest) if reports.iter().any(|(_, report)| report.timeline.is_some()) => {
                    Err(StoreError::Replaced(format!(
                        "the store has seen timeline {}, and only an older or a foreign primary answers ({}). Wait for the fail-over; \
                         after a restore, start the program again",
                        newest.timeline,
                        self.described()
                    )))
                }
                _ => Ok(None),
            };
        };
        let top: Vec<&(usize, &Report)> =
            reports.iter().filter(|(_, report)| is_ours(report) && report.timeline == Some(timeline)).collect();
        let is_kept = |place| self.newest.is_some_and(|newest| (newest.place, newest.timeline) == (place, timeline));
        let kept = top.iter().find(|(place, _)| is_kept(*place));
        if kept.is_none() && top.windows(2).any(|pair| pair[0].1.started != pair[1].1.started) {
            return Err(StoreError::Unsafe(format!(
                "two servers take writes on the same timeline ({}): stop the one that was promoted by mistake",
                self.described()
            )));
        }
        Ok(kept.or(top.first()).map(|&&(place, report)| {
            (Choice { place, system: report.system, timeline, replicated: self.replicated }, report.clone())
        }))
    }

    fn is_safe(&self, choice: Choice, report: &Report) -> Result<(), StoreError> {
        let name = &self.answers[choice.place].name;
        if !report.fsync {
            return Err(StoreError::Unsafe(format!(
                "the primary {name} runs with fsync = off: turn it on. {DURABLE_STORAGE}"
            )));
        }
        if !choice.fits(report) {
            return Err(StoreError::Unsafe(format!("the primary {name} {NO_STANDBY}. {DURABLE_STORAGE}")));
        }
        Ok(())
    }

    /// Where all fail alike, the cause is rather the address or the password than an outage.
    fn why_none(&self) -> String {
        match self.answers.first().map(|answer| &answer.report) {
            Some(report @ Err(error)) if self.answers.iter().all(|answer| answer.report == *report) => {
                format!("no server accepts a connection: {error}")
            }
            _ => format!("no server takes writes: {}", self.described()),
        }
    }

    fn described(&self) -> String {
        let described = self.answers.iter().map(|Answer { name, report }| match report {
            Ok(Report { timeline: Some(timeline), .. }) => format!("{name} is a primary on timeline {timeline}"),
            Ok(_) => format!("{name} is a standby"),
            Err(error) => format!("{name}: {error}"),
        });
        described.collect::<Vec<String>>().join("; ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// One word for each address: `-` is silent, `s` a standby, a digit a primary on that timeline. `x` marks a foreign server, `a` one without a
    /// synchronous standby, `f` one without fsync, and `=` another way to the first.
    fn sees(chooser: &mut Chooser, answers: &str) -> Result<usize, &'static str> {
        for (place, word) in answers.split(' ').enumerate() {
            let report = Report {
                system: i64::from(word.contains('x')),
                timeline: word[..1].parse().ok(),
                started: if word.contains('=') { 0 } else { place }.to_string(),
                is_synchronous: !word.contains('a'),
                fsync: !word.contains('f'),
                ahead: (0.0, 0.0),
            };
            chooser.answers[place].report = if word == "-" { Err("silent".to_owned()) } else { Ok(report) };
        }
        chooser.choose().map(|choice| choice.place).map_err(|error| match error {
            StoreError::Replaced(_) => "replaced",
            StoreError::Unsafe(_) => "unsafe",
            StoreError::NotAStore(_) => "not a store",
            _ => "unavailable",
        })
    }

    fn plays(replicated: bool, story: &[(&str, Result<usize, &str>)]) {
        let mut chooser = Chooser::among(["a", "b", "c"].map(str::to_owned).into_iter(), replicated);
        for (answers, expected) in story {
            assert_eq!(sees(&mut chooser, answers), *expected, "at {answers}");
        }
    }

    #[test]
    fn the_highest_timeline_wins_and_no_older_one_afterwards() {
        plays(true, &[("1 s s", Ok(0)), ("1 2 s", Ok(1)), ("1 - s", Err("replaced")), ("1 - 3", Ok(2))]);
        plays(true, &[("1 s 2", Ok(2)), ("s s s", Err("unavailable")), ("- - -", Err("unavailable"))]);
    }

    #[test]
    fn a_silent_primary_is_kept_until_there_is_another() {
        plays(true, &[("- s s", Err("unavailable")), ("1 s s", Ok(0)), ("- s s", Ok(0)), ("- s 2", Ok(2))]);
    }

    #[test]
    fn an_unsafe_primary_is_refused_and_its_predecessor_too() {
        plays(true, &[("1 2a s", Err("unsafe")), ("1 - s", Err("replaced")), ("- - s", Err("unavailable"))]);
        plays(true, &[("1 s s", Ok(0)), ("1a s s", Err("unsafe")), ("1 s s", Ok(0))]);
        plays(false, &[("1a s s", Ok(0)), ("- 2f s", Err("unsafe"))]);
    }

    #[test]
    fn servers_of_another_cluster_are_never_taken() {
        plays(true, &[("1 s 5x", Err("not a store")), ("1 s -", Ok(0)), ("1 s 5x", Ok(0))]);
        plays(true, &[("1 s -", Ok(0)), ("- s 5x", Err("replaced"))]);
    }

    #[test]
    fn two_ways_to_one_primary_are_fine_and_two_primaries_on_one_timeline_are_not() {
        plays(true, &[("1 1= -", Ok(0)), ("- 1= -", Ok(1)), ("1 1= -", Ok(1))]);
        plays(true, &[("- 2 2", Err("unsafe")), ("- 2 -", Ok(1)), ("- 2 2", Ok(1))]);
    }
}
