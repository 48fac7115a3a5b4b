//! The rules that find the copies among the lines of one account, currency and booking day. Does no I/O.
//!
//! A *copy* is a line that another file reports too. An *entry* is one booking on the account. It has several lines if
//! it is an itemized batch, whereas a *total* is a batch that is reported as a single line.

use super::line::{Line, digest};
use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};

/// Returns the files or the formats of a line. Lines that have one in common are not copies of each other.
type Origins = fn(&Line) -> &[u64];

const FILES: Origins = |line| &line.files;
/// For the rules with weaker evidence: two notifications may report a real duplicate.
const FORMATS: Origins = |line| &line.formats;

fn are_disjoint(one: &[u64], other: &[u64]) -> bool {
    !one.iter().any(|origin| other.contains(origin))
}

/// Whether both values are known, and differ.
fn conflict(one: Option<u64>, other: Option<u64>) -> bool {
    one.zip(other).is_some_and(|(one, other)| one != other)
}

#[derive(Default)]
struct Entry {
    lines: usize,
    /// A digest of its lines, in any order.
    content: u64,
}

/// Returns the IDs of the copies. The rules with the best evidence come first.
pub(super) fn copies(lines: Vec<Line>) -> Vec<i64> {
    let mut entries = HashMap::<u64, Entry>::new();
    for line in &lines {
        let entry = entries.entry(line.entry).or_default();
        *entry = Entry { lines: entry.lines + 1, content: entry.content.wrapping_add(line.content()) };
    }
    let mut day = Day { remaining: (0..lines.len()).collect(), lines, entries: &entries };
    // Another file has the same entry: its reference, this line and all of its other lines agree.
    let same_entry = |line: &Line| Some(digest((line.entry_reference?, entries[&line.entry].content, line.content())));
    day.merge_all(FILES, same_entry, |_, _| true);

    // Another format has a line with the same reference and content.
    let references: [fn(&Line) -> Option<u64>; 2] = [Line::reference, |line| line.entry_reference];
    for reference in references {
        day.merge_all(FORMATS, |line| Some(digest((reference(line)?, line.content()))), |_, _| true);
    }

    // The reference and the amount agree, and one line is a less detailed report of the other.
    for reference in references {
        let fits = |one: &Line, other: &Line| {
            entries[&one.entry].lines == entries[&other.entry].lines && (one.summarizes(other) || other.summarizes(one))
        };
        day.merge_all(FORMATS, |line| Some(digest((reference(line)?, line.amount))), fits);
    }

    // The content agrees, and the references do not contradict that.
    let fits = |one: &Line, other: &Line| !conflict(one.entry_reference, other.entry_reference);
    day.merge_all(FORMATS, |line| Some(line.content()), fits);

    day.merge_split_batches();
    day.merge_totals_by_reference();
    day.merge_totals_by_amount();
    day.lines.iter().enumerate().filter(|(at, _)| !day.remaining.contains(at)).map(|(_, line)| line.id).collect()
}

struct Day<'a> {
    lines: Vec<Line>,
    /// The indexes of the lines that are not known to be copies.
    remaining: BTreeSet<usize>,
    entries: &'a HashMap<u64, Entry>,
}

impl Day<'_> {
    fn entry_size(&self, line: &Line) -> usize {
        self.entries[&line.entry].lines
    }

    /// Groups the remaining lines that have a key.
    fn groups(&self, key: impl Fn(&Line) -> Option<u64>) -> Vec<Vec<usize>> {
        let mut groups = BTreeMap::<u64, Vec<usize>>::new();
        for &at in &self.remaining {
            if let Some(key) = key(&self.lines[at]) {
                groups.entry(key).or_default().push(at);
            }
        }
        groups.into_values().collect()
    }

    /// Pairs up lines that have the same key and different origins. No line is in two pairs.
    fn pairs(
        &self,
        origins: Origins,
        key: impl Fn(&Line) -> Option<u64>,
        fits: impl Fn(&Line, &Line) -> bool,
    ) -> Vec<[usize; 2]> {
        let mut pairs = Vec::new();
        for group in self.groups(key) {
            // One queue for each origin, so that the lines of a large batch are not compared with each other.
            let mut unpaired = BTreeMap::<&[u64], VecDeque<usize>>::new();
            for at in group {
                let line = &self.lines[at];
                let is_copy = |other: &usize| {
                    let other = &self.lines[*other];
                    !conflict(line.transaction_reference, other.transaction_reference) && fits(line, other)
                };
                let mut queues = unpaired.iter_mut().filter(|(other, _)| are_disjoint(origins(line), other));
                match queues.find_map(|(_, queue)| queue.remove(queue.iter().position(is_copy)?)) {
                    Some(earlier) => pairs.push([earlier, at]),
                    None => unpaired.entry(origins(line)).or_default().push_back(at),
                }
            }
        }
        pairs
    }

    /// Removes a copy. The lines that replace it inherit its origins, so they cannot replace a duplicate of it too.
    fn replace(&mut self, copy: usize, kept: &[usize]) {
        self.remaining.remove(&copy);
        let files = self.lines[copy].files.clone();
        let formats = self.lines[copy].formats.clone();
        for &at in kept {
            let line = &mut self.lines[at];
            for (origins, inherited) in [(&mut line.files, &files), (&mut line.formats, &formats)] {
                origins.extend(inherited);
                origins.sort_unstable();
                origins.dedup();
            }
        }
    }

    fn merge(&mut self, [earlier, later]: [usize; 2]) {
        let is_better = self.lines[later].detail() > self.lines[earlier].detail();
        if is_better { self.replace(earlier, &[later]) } else { self.replace(later, &[earlier]) }
    }

    fn merge_all(&mut self, origins: Origins, key: impl Fn(&Line) -> Option<u64>, fits: impl Fn(&Line, &Line) -> bool) {
        while let pairs = self.pairs(origins, &key, &fits)
            && !pairs.is_empty()
        {
            pairs.into_iter().for_each(|pair| self.merge(pair));
        }
    }

    /// Merges an itemized batch with smaller entries, whatever their references, if they have all of its transactions.
    fn merge_split_batches(&mut self) {
        let differ_in_size = |one: &Line, other: &Line| self.entry_size(one) != self.entry_size(other);
        let mut batches = BTreeMap::<(usize, u64), Vec<[usize; 2]>>::new();
        for pair in self.pairs(FORMATS, |line| Some(line.content()), differ_in_size) {
            let [one, other] = pair.map(|at| (self.entry_size(&self.lines[at]), self.lines[at].entry));
            batches.entry(one.max(other)).or_default().push(pair);
        }
        batches.retain(|(size, _), pairs| pairs.len() == *size);
        batches.into_values().flatten().for_each(|pair| self.merge(pair));
    }

    /// Replaces totals with these lines, if their sums and their numbers of transactions agree.
    fn replace_totals(&mut self, totals: &[usize], details: &[usize], origins: Origins) -> bool {
        let sum = |lines: &[usize]| lines.iter().map(|at| self.lines[*at].amount).sum::<i128>();
        let size = totals.iter().try_fold(0_u64, |sum, at| Some(sum.saturating_add(self.lines[*at].batch_size?)));
        let is_elsewhere = |at: &usize| {
            totals.iter().all(|total| are_disjoint(origins(&self.lines[*total]), origins(&self.lines[*at])))
        };
        let agree = details.len() > totals.len()
            && !conflict(size, Some(details.len() as u64))
            && sum(totals) == sum(details)
            && totals.iter().chain(details).all(|at| self.remaining.contains(at))
            && details.iter().all(is_elsewhere);
        if agree {
            for total in totals {
                self.replace(*total, details);
            }
        }
        agree
    }

    /// Whether a line could be the total of a batch. Not all banks mark one.
    fn may_be_total(&self, line: &Line) -> bool {
        line.effects.is_empty()
            && self.entry_size(line) == 1
            && (line.is_batch_total || line.identifiers().next().is_none())
    }

    /// The details of a total are one of the entries with its reference, or all of them if the bank has paged the batch.
    fn merge_totals_by_reference(&mut self) {
        for group in self.groups(|line| line.entry_reference) {
            let (totals, details): (Vec<_>, Vec<_>) =
                group.into_iter().partition(|at| self.may_be_total(&self.lines[*at]));
            let entries = details.chunk_by(|one, other| self.lines[*one].entry == self.lines[*other].entry);
            let candidates = Vec::from_iter(entries.chain([&details[..]]).filter(|lines| lines.len() > 1));
            for total in totals {
                let origins = if self.lines[total].is_batch_total { FILES } else { FORMATS };
                for details in &candidates {
                    if self.replace_totals(&[total], details, origins) {
                        break;
                    }
                }
            }
        }
    }

    /// Without a common reference, the details are a batch of another format, or all the single entries that the
    /// format of the total lacks.
    fn merge_totals_by_amount(&mut self) {
        let batches = self.groups(|line| if self.entry_size(line) > 1 { Some(line.entry) } else { None });
        let side = |line: &Line| digest((&line.formats, line.amount < 0));
        let singles = self.groups(|line| {
            let is_single = self.entry_size(line) == 1 && !line.is_batch_total;
            if is_single { Some(side(line)) } else { None }
        });
        let totals_by_side = self.groups(|line| {
            let is_total = line.is_batch_total && self.may_be_total(line);
            if is_total { Some(side(line)) } else { None }
        });
        for mut totals in totals_by_side {
            totals.retain(|&total| {
                !batches.iter().any(|batch| {
                    !conflict(self.lines[total].entry_reference, self.lines[batch[0]].entry_reference)
                        && self.replace_totals(&[total], batch, FORMATS)
                })
            });
            for totals in totals.chunks(1).chain([&totals[..]]) {
                for details in &singles {
                    if self.replace_totals(totals, details, FORMATS) {
                        break;
                    }
                }
            }
        }
    }
}
