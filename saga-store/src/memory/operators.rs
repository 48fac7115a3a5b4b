//! What operators do and arrange, in the memory store.

use super::super::audit::{AuditEntry, AuditFilter, AuditRecord, Changed};
use super::super::operators::{BatchRow, Change, DescriptionRow, ListedReview, PausedRow, ReviewFilter};
use super::super::rows::{DefinitionRow, Page, Proposal, ReviewRow, RunFilter};
use super::super::writes::{ReviewChange, Write};
use super::super::{Refused, StoreError, limits, rules};
use super::read::part;
use super::state::{Arranged, Frozen, Held, Runs};
use super::work::identity;
use saga_model::decide::State;
use saga_model::run::{RunId, Timestamp};
use uuid::Uuid;

impl Runs {
    pub(super) fn act(
        &mut self,
        change: Change,
        deed: AuditRecord,
        now: Timestamp,
    ) -> Result<Result<Changed, Refused>, StoreError> {
        let refusal = match &change {
            Change::Refuse(why) => Some(why.clone()),
            _ => None,
        };
        self.recorded(deed, refusal, now, |runs, deed| runs.change(change, deed, now))
    }

    pub(super) fn act_on_review(
        &mut self,
        run: RunId,
        change: ReviewChange,
        deed: AuditRecord,
        now: Timestamp,
    ) -> Result<Result<Changed, Refused>, StoreError> {
        self.recorded(deed, None, now, |runs, _| {
            let review = change.review();
            runs.change_side_review(run, change, now)?;
            runs.desk.arranged.entry((run, review)).and_modify(|arranged| arranged.proposal = None);
            Ok(Changed::Done { at: now })
        })
    }

    /// Does `work`, and writes down what became of it. `refusal`: why it was refused before it came here.
    pub(super) fn recorded(
        &mut self,
        mut deed: AuditRecord,
        refusal: Option<String>,
        now: Timestamp,
        work: impl FnOnce(&mut Runs, &AuditRecord) -> Result<Changed, Refused>,
    ) -> Result<Result<Changed, Refused>, StoreError> {
        if let Err(refused) = limits::deed(&deed) {
            return Ok(Err(refused));
        }
        if let Some(first) = rules::done_once(&deed).and_then(|this| self.audit(&this, 0, 1).pop()) {
            return Ok(first.answered());
        }
        let changed = work(self, &deed);
        if let Ok(Changed::Purged(runs)) = &changed {
            rules::purged(&mut deed, runs);
        }
        let refused = refusal.or_else(|| changed.as_ref().err().map(Refused::to_string));
        let last = self.desk.record.last().map(|last| (last.recorded.number, last.hash.as_str()));
        let entry = AuditEntry::after(last, now, deed, refused)
            .map_err(|error| StoreError::Unavailable(format!("the audit record cannot be stored: {error}")))?;
        self.desk.record.push(entry);
        Ok(changed)
    }

    fn change(&mut self, change: Change, deed: &AuditRecord, now: Timestamp) -> Result<Changed, Refused> {
        let done = Changed::Done { at: now };
        match change {
            Change::Record | Change::Refuse(_) => {}
            Change::Post(post) => {
                let question = rules::decides(&post);
                if question.is_some() {
                    self.runs.get(&post.run).map_or(Ok(()), |held| held.standing().is_as_seen(deed.seen))?;
                }
                self.write(Write::Post(post), now)?;
                if let Some(arranged) = question.and_then(|question| self.desk.arranged.get_mut(&question)) {
                    arranged.proposal = None;
                }
            }
            Change::Begin(new) => rules::begun(self.write(Write::Create(*new), now)?)?,
            Change::Assign { run, review, to } => self.arranged(run, review, false)?.assignee = to,
            Change::Propose { run, review, proposal } => {
                let arranged = self.arranged(run, review, true)?;
                rules::propose(run, review, arranged.proposal.as_ref())?;
                arranged.proposal = Some(Proposal { at: now, ..proposal });
            }
            Change::Withdraw { run, review } => {
                self.arranged(run, review, false)?.proposal.take().ok_or(Refused::NothingProposed { run, review })?;
            }
            Change::Pause { saga, version } => {
                let paused = PausedRow {
                    saga: saga.clone(),
                    version,
                    by: deed.actor.id.clone(),
                    at: now,
                    why: deed.why.clone(),
                };
                self.desk.paused.entry((saga, version)).or_insert(paused);
            }
            Change::Resume { saga, version } => drop(self.desk.paused.remove(&(saga, version))),
            Change::Freeze(batch) => {
                let (by, why) = (deed.actor.id.clone(), deed.why.clone());
                self.desk.batches.push(Frozen { batch, by, at: now, why, stopped: None });
            }
            Change::Stop(batch) => {
                let frozen = self.desk.batches.iter_mut().find(|frozen| frozen.batch.batch == batch);
                let frozen = frozen.ok_or_else(|| rules::no_such_batch(batch))?;
                frozen.stopped.get_or_insert((deed.actor.id.clone(), now));
            }
            Change::Purge { ended_for, limit } => return Ok(self.purge(ended_for, limit, now)),
        }
        Ok(done)
    }

    fn arranged(&mut self, run: RunId, review: u32, undecided: bool) -> Result<&mut Arranged, Refused> {
        let standing = self.runs.get(&run).ok_or(Refused::NoSuchRun(run))?.standing();
        let question = self.open_review(run, review).map(|row| (row.opened, row.requested.clone()));
        let requested = question.as_ref().map(|(_, requested)| requested.clone().filter(|_| undecided));
        standing.arrange(review, requested)?;
        let opened = question.map_or(Timestamp(0), |(opened, _)| opened);
        let fresh = || Arranged { opened, assignee: None, proposal: None };
        let arranged = self.desk.arranged.entry((run, review)).or_insert_with(fresh);
        if arranged.opened != opened {
            *arranged = fresh();
        }
        Ok(arranged)
    }

    pub(super) fn audit(&self, filter: &AuditFilter, after: u64, limit: u32) -> Vec<AuditEntry> {
        let wanted = |entry: &&AuditEntry| {
            let deed = &entry.recorded.deed;
            (if filter.newest_first {
                after == 0 || entry.recorded.number < after
            } else {
                entry.recorded.number > after
            }) && filter.run.is_none_or(|run| deed.run == Some(run))
                && filter.batch.is_none_or(|batch| deed.batch == Some(batch))
                && filter.actor.as_ref().is_none_or(|actor| *actor == deed.actor.id)
                && filter.action.as_ref().is_none_or(|action| *action == deed.action)
        };
        let (wanted, most) = (self.desk.record.iter().filter(wanted), rules::page(limit));
        if filter.newest_first {
            wanted.rev().take(most).cloned().collect()
        } else {
            wanted.take(most).cloned().collect()
        }
    }

    pub(super) fn count(&self, filter: &RunFilter) -> Vec<(State, u64)> {
        let is_wanted = self.wanted(filter);
        let mut counts = State::ALL.map(|state| (state, 0));
        for held in self.runs.values().filter(|held| is_wanted(held)) {
            if let Some((_, count)) = counts.iter_mut().find(|(state, _)| *state == held.row.state) {
                *count += 1;
            }
        }
        counts.into_iter().filter(|(_, count)| *count > 0).collect()
    }

    /// Tells whether a run is in a list.
    pub(super) fn wanted(&self, filter: &RunFilter) -> impl Fn(&Held) -> bool {
        let (filter, labels) = filter.labels_apart();
        move |held| {
            let terms =
                || held.journal.iter().filter(|entry| entry.kind == "labelled").filter_map(|entry| entry.step.as_ref());
            let fits = |(first, last): &(String, String)| terms().any(|term| first <= term && term <= last);
            self.is_wanted(held, &filter) && labels.iter().all(|label| label.ranges().iter().any(fits))
        }
    }

    fn is_wanted(&self, held: &Held, filter: &RunFilter) -> bool {
        let row = &held.row;
        let is = |wanted: &Option<String>, text: &str| wanted.as_ref().is_none_or(|wanted| wanted == text);
        let asked = |wanted: &dyn Fn(&ReviewRow) -> bool| {
            self.reviews.range((row.run, 0)..=(row.run, u32::MAX)).any(|(_, review)| wanted(review))
        };
        let has_words = |text: &String| {
            let (text, in_it) = (text.to_ascii_lowercase(), [Some(&row.key), row.error.as_ref(), row.why.as_ref()]);
            in_it.into_iter().flatten().any(|words| words.to_ascii_lowercase().contains(&text))
        };
        (filter.states.is_empty() || filter.states.contains(&row.state))
            && is(&filter.saga, &row.definition.saga)
            && filter.version.is_none_or(|version| version == row.definition.version)
            && is(&filter.tenant, &row.tenant)
            && is(&filter.key, &row.key)
            && filter.step.as_ref().is_none_or(|step| row.step.as_ref() == Some(step))
            && filter.created_from.is_none_or(|from| row.created >= from)
            && filter.created_before.is_none_or(|before| row.created < before)
            && filter.still_since.is_none_or(|since| row.updated < since)
            && filter.text.as_ref().is_none_or(has_words)
            && filter.reason.is_none_or(|reason| asked(&|row| row.settled.is_none() && row.reason == reason))
            && filter
                .reference
                .as_ref()
                .is_none_or(|reference| asked(&|row| row.last.reference.as_ref() == Some(reference)))
    }

    pub(super) fn questions(&self, filter: &ReviewFilter, page: Page) -> Vec<ListedReview> {
        let arranged = |row: &ReviewRow| {
            self.desk.arranged.get(&(row.run, row.review)).filter(|arranged| arranged.opened == row.opened)
        };
        let wanted = |row: &&ReviewRow| {
            (filter.settled || row.settled.is_none())
                && filter.run.is_none_or(|run| row.run == run)
                && filter.saga.as_ref().is_none_or(|saga| *saga == row.saga)
                && filter.owner.as_ref().is_none_or(|owner| *owner == row.owner)
                && filter.reason.is_none_or(|reason| row.reason == reason)
                && filter.assignee.as_ref().is_none_or(|assignee| {
                    arranged(row).is_some_and(|arranged| arranged.assignee.as_ref() == Some(assignee))
                })
        };
        let mut rows: Vec<&ReviewRow> = self.reviews.values().filter(wanted).collect();
        rows.sort_by_key(|row| (row.opened, row.run, row.review));
        let asked = |row: &ReviewRow| {
            let held = self.runs.get(&row.run)?;
            let arranged = arranged(row).cloned();
            let (assignee, proposal) = arranged.map(|arranged| (arranged.assignee, arranged.proposal)).unzip();
            Some(ListedReview {
                review: row.clone(),
                tenant: held.row.tenant.clone(),
                key: held.row.key.clone(),
                definition: held.row.definition.clone(),
                length: held.row.length,
                assignee: assignee.flatten(),
                proposal: proposal.flatten(),
            })
        };
        part(rows.into_iter(), page).filter_map(asked).collect()
    }

    pub(super) fn describe(&mut self, machines: Vec<(DefinitionRow, String)>) {
        for (row, machine) in machines {
            let (saga, version, fingerprint) = identity(&row);
            self.desk.machines.insert((saga.to_owned(), version, fingerprint), (row, machine));
        }
    }

    pub(super) fn described(&self, definition: &DefinitionRow) -> Option<String> {
        let (saga, version, fingerprint) = identity(definition);
        self.desk.machines.get(&(saga.to_owned(), version, fingerprint)).map(|(_, machine)| machine.clone())
    }

    pub(super) fn machines(&self) -> Vec<DescriptionRow> {
        let open = |definition: &DefinitionRow| {
            let is_open = |held: &&Held| !held.row.state.is_terminal() && held.row.definition == *definition;
            self.runs.values().filter(is_open).count() as u64
        };
        let row = |(definition, machine): &(DefinitionRow, String)| DescriptionRow {
            open: open(definition),
            definition: definition.clone(),
            machine: machine.clone(),
        };
        self.desk.machines.values().map(row).collect()
    }

    pub(super) fn paused(&self) -> Vec<PausedRow> {
        self.desk.paused.values().cloned().collect()
    }

    pub(super) fn batches(&self, page: Page) -> Vec<BatchRow> {
        part(self.desk.batches.iter().rev(), page).map(|frozen| self.batch_row(frozen)).collect()
    }

    pub(super) fn batch(&self, batch: Uuid) -> Option<BatchRow> {
        self.desk.batches.iter().find(|frozen| frozen.batch.batch == batch).map(|frozen| self.batch_row(frozen))
    }

    fn batch_row(&self, frozen: &Frozen) -> BatchRow {
        let Frozen { batch, by, at, why, stopped } = frozen.clone();
        let items = self.desk.record.iter().map(|entry| &entry.recorded);
        let items: Vec<_> =
            items.filter(|item| item.deed.batch == Some(batch.batch) && item.deed.run.is_some()).collect();
        let refused = items.iter().filter(|item| item.refused.is_some()).count() as u64;
        BatchRow { done: items.len() as u64 - refused, refused, frozen: batch, by, at, why, stopped }
    }
}
