//! Chooses the primary from the latest status of each server. Performs no I/O.
//!
//! A *timeline* is a number that PostgreSQL increments when a standby is promoted. If a deposed primary still accepts
//! writes, the higher timeline identifies its successor. The *system* identifier is shared by a primary and its
//! standbys.

use super::report::Report;
use crate::session::DURABLE_STORAGE;
use saga_store::StoreError;

/// The message for a primary without synchronous replication.
pub(super) const NO_STANDBY: &str = "has no synchronous standby, so a failover would lose acknowledged commits: set `synchronous_standby_names`, \
                                     or in Patroni `synchronous_mode` and `synchronous_mode_strict`";

#[derive(Debug, Clone)]
pub(super) struct Answer {
    pub(super) name: String,
    pub(super) report: Result<Report, String>,
}

/// The chosen primary: its index in the server list, and the properties that each connection to it must report.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Choice {
    pub(super) index: usize,
    system: i64,
    timeline: i64,
    pub(super) replicated: bool,
}

impl Choice {
    pub(super) fn matches(&self, report: &Report) -> bool {
        let is_same_history = report.system == self.system && report.timeline == Some(self.timeline);
        let lacks_standby = self.replicated && !report.is_synchronous;
        is_same_history && !lacks_standby
    }
}

#[derive(Debug)]
pub(super) struct Chooser {
    pub(super) answers: Vec<Answer>,
    replicated: bool,
    /// The newest primary seen, even if it was refused. An older one is never chosen afterwards.
    newest: Option<Choice>,
    /// Whether the last choice failed.
    is_refused: bool,
}

impl Chooser {
    pub(super) fn among(names: impl Iterator<Item = String>, replicated: bool) -> Chooser {
        let answers = names.map(|name| Answer { name, report: Err("no answer".to_owned()) }).collect();
        Chooser { answers, replicated, newest: None, is_refused: false }
    }

    /// Fails if no server is safe to use at the moment.
    pub(super) fn choose(&mut self) -> Result<Choice, StoreError> {
        let chosen = self.try_choose();
        self.is_refused = chosen.is_err();
        chosen
    }

    fn try_choose(&mut self) -> Result<Choice, StoreError> {
        if let Some((choice, report)) = self.best()? {
            self.newest = Some(choice);
            self.check_safety(choice, &report)?;
            return Ok(choice);
        }
        // Keep the current primary if its probe failed: the failure may be transient, and connections may work.
        if let Some(newest) = self.newest
            && !self.is_refused
            && self.answers[newest.index].report.is_err()
        {
            return Ok(newest);
        }
        Err(StoreError::Unavailable(self.no_primary_message()))
    }

    /// Returns the responding primary with the highest timeline, if any.
    fn best(&self) -> Result<Option<(Choice, Report)>, StoreError> {
        let reports = self.answers.iter().enumerate();
        let reports: Vec<(usize, &Report)> =
            reports.filter_map(|(index, answer)| Some((index, answer.report.as_ref().ok()?))).collect();
        if self.newest.is_none() && reports.windows(2).any(|pair| pair[0].1.system != pair[1].1.system) {
            return Err(StoreError::NotAStore(format!(
                "the servers are not copies of each other ({}): list one primary and its standbys",
                self.describe()
            )));
        }
        let Some(timeline) = self.highest_timeline(&reports)? else { return Ok(None) };
        // Several hosts may report that timeline. Keep the current primary if it is among them. Otherwise they must all
        // be the same server, which equal start times show.
        let top: Vec<&(usize, &Report)> = reports
            .iter()
            .filter(|(_, report)| self.is_in_cluster(report) && report.timeline == Some(timeline))
            .collect();
        let is_current = |index| self.newest.is_some_and(|newest| (newest.index, newest.timeline) == (index, timeline));
        let current = top.iter().find(|(index, _)| is_current(*index));
        if current.is_none() && top.windows(2).any(|pair| pair[0].1.started != pair[1].1.started) {
            return Err(StoreError::Unsafe(format!(
                "two servers accept writes on the same timeline ({}): stop the one that was promoted by mistake",
                self.describe()
            )));
        }
        let Some(&&(index, report)) = current.or(top.first()) else { return Ok(None) };
        let choice = Choice { index, system: report.system, timeline, replicated: self.replicated };
        Ok(Some((choice, report.clone())))
    }

    /// Returns whether a server has the same system identifier as the primaries seen so far.
    fn is_in_cluster(&self, report: &Report) -> bool {
        self.newest.is_none_or(|newest| newest.system == report.system)
    }

    /// Returns the highest timeline in the store's cluster, or `None` if no primary responds. Fails if all responding
    /// primaries belong to another cluster, or are older than one that was seen before.
    fn highest_timeline(&self, reports: &[(usize, &Report)]) -> Result<Option<i64>, StoreError> {
        let in_cluster = reports.iter().filter(|(_, report)| self.is_in_cluster(report));
        let highest = in_cluster.filter_map(|(_, report)| report.timeline).max();
        let Some(newest) = self.newest else { return Ok(highest) };
        if highest.is_some_and(|highest| highest >= newest.timeline) {
            return Ok(highest);
        }
        let has_primary = reports.iter().any(|(_, report)| report.timeline.is_some());
        if !has_primary {
            return Ok(None);
        }
        Err(StoreError::Replaced(format!(
            "the store has seen timeline {}, but only an older or unrelated primary responds ({}). Wait for the failover; \
             after a restore, restart the program",
            newest.timeline,
            self.describe()
        )))
    }

    fn check_safety(&self, choice: Choice, report: &Report) -> Result<(), StoreError> {
        let name = &self.answers[choice.index].name;
        if !report.fsync {
            return Err(StoreError::Unsafe(format!(
                "the primary {name} runs with fsync = off: turn it on. {DURABLE_STORAGE}"
            )));
        }
        if !choice.matches(report) {
            return Err(StoreError::Unsafe(format!("the primary {name} {NO_STANDBY}. {DURABLE_STORAGE}")));
        }
        Ok(())
    }

    /// If all servers fail with the same error, a wrong URL or password is more likely than an outage.
    fn no_primary_message(&self) -> String {
        match self.answers.first().map(|answer| &answer.report) {
            Some(report @ Err(error)) if self.answers.iter().all(|answer| answer.report == *report) => {
                format!("no server accepts a connection: {error}")
            }
            _ => format!("no server accepts writes: {}", self.describe()),
        }
    }

    fn describe(&self) -> String {
        let describe = self.answers.iter().map(|Answer { name, report }| match report {
            Ok(Report { timeline: Some(timeline), .. }) => format!("{name} is a primary on timeline {timeline}"),
            Ok(_) => format!("{name} is a standby"),
            Err(error) => format!("{name}: {error}"),
        });
        describe.collect::<Vec<String>>().join("; ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Chooses from one code per server: `-` does not respond, `s` is a standby, and a digit is a primary on that
    /// timeline. Suffixes: `x` belongs to another cluster, `a` has no synchronous standby, `f` has no fsync, and `=` is
    /// an alias of the first server.
    fn choose_from(chooser: &mut Chooser, answers: &str) -> Result<usize, &'static str> {
        for (index, code) in answers.split(' ').enumerate() {
            let report = Report {
                system: i64::from(code.contains('x')),
                timeline: code[..1].parse().ok(),
                started: if code.contains('=') { 0 } else { index }.to_string(),
                is_synchronous: !code.contains('a'),
                fsync: !code.contains('f'),
                ahead: (0.0, 0.0),
            };
            chooser.answers[index].report = if code == "-" { Err("silent".to_owned()) } else { Ok(report) };
        }
        chooser.choose().map(|choice| choice.index).map_err(|error| match error {
            StoreError::Replaced(_) => "replaced",
            StoreError::Unsafe(_) => "unsafe",
            StoreError::NotAStore(_) => "not a store",
            _ => "unavailable",
        })
    }

    fn assert_choices(replicated: bool, steps: &[(&str, Result<usize, &str>)]) {
        let mut chooser = Chooser::among(["a", "b", "c"].map(str::to_owned).into_iter(), replicated);
        for (answers, expected) in steps {
            assert_eq!(choose_from(&mut chooser, answers), *expected, "at {answers}");
        }
    }

    #[test]
    fn highest_timeline_wins_and_older_ones_are_refused_afterwards() {
        assert_choices(true, &[("1 s s", Ok(0)), ("1 2 s", Ok(1)), ("1 - s", Err("replaced")), ("1 - 3", Ok(2))]);
        assert_choices(true, &[("1 s 2", Ok(2)), ("s s s", Err("unavailable")), ("- - -", Err("unavailable"))]);
    }

    #[test]
    fn unresponsive_primary_is_kept_until_another_appears() {
        assert_choices(true, &[("- s s", Err("unavailable")), ("1 s s", Ok(0)), ("- s s", Ok(0)), ("- s 2", Ok(2))]);
    }

    #[test]
    fn unsafe_primary_and_its_predecessor_are_refused() {
        assert_choices(true, &[("1 2a s", Err("unsafe")), ("1 - s", Err("replaced")), ("- - s", Err("unavailable"))]);
        assert_choices(true, &[("1 s s", Ok(0)), ("1a s s", Err("unsafe")), ("1 s s", Ok(0))]);
        assert_choices(false, &[("1a s s", Ok(0)), ("- 2f s", Err("unsafe"))]);
    }

    #[test]
    fn servers_of_another_cluster_are_never_chosen() {
        assert_choices(true, &[("1 s 5x", Err("not a store")), ("1 s -", Ok(0)), ("1 s 5x", Ok(0))]);
        assert_choices(true, &[("1 s -", Ok(0)), ("- s 5x", Err("replaced"))]);
    }

    #[test]
    fn aliases_of_a_primary_are_accepted_but_split_brain_is_not() {
        assert_choices(true, &[("1 1= -", Ok(0)), ("- 1= -", Ok(1)), ("1 1= -", Ok(1))]);
        assert_choices(true, &[("- 2 2", Err("unsafe")), ("- 2 -", Ok(1)), ("- 2 2", Ok(1))]);
    }
}
