//! The `journal_decode` target: entries must round-trip, damage must be reported precisely, and the decoder must not
//! panic.

use crate::bytes::Bytes;
use crate::decisions::script;
use crate::entries::{entry, later, started};
use crate::internals::{Walk, decode, encode, fold, world};
use saga_core::journal::{Broken, Entry, Run};
use saga_core::store::{NewEntry, StoredEntry};
use saga_core::{RunId, Timestamp};
use uuid::Uuid;

const ID: RunId = RunId(Uuid::nil());

/// Fuzzes the journal decoder. Panics if it violates an invariant.
pub fn journal_decode(data: &[u8]) {
    let mut bytes = Bytes::new(data);
    match bytes.below(3) {
        0 => text(bytes.rest()),
        1 => entries(&mut bytes),
        _ => journal(&mut bytes),
    }
}

/// Decodes arbitrary bytes. The result must be an error, or an entry that round-trips.
fn text(body: &[u8]) {
    let parsed: Option<serde_json::Value> = serde_json::from_slice(body).ok();
    let kind = parsed.as_ref().and_then(|value| value.as_object()?.keys().next().cloned()).unwrap_or_default();
    let stored = StoredEntry { sequence: 1, at: Timestamp(0), kind, call: None, step: None, body: body.to_vec() };
    match decode(&stored) {
        Ok(entry) => {
            assert_eq!(entry.kind(), stored.kind);
            assert_round_trip(&entry, &empty_run());
            let is_start = matches!(entry, Entry::Started { .. });
            assert_eq!(fold(None, ID, &[stored]).is_ok(), is_start, "a journal must start with a `started` entry");
        }
        Err(Broken::Unreadable { sequence: 1, why, .. }) => assert!(!why.is_empty()),
        Err(other) => panic!("an unreadable entry was reported as {other}"),
    }
}

/// Checks that entries of every kind round-trip.
fn entries(bytes: &mut Bytes<'_>) {
    let mut run = Run::begin(ID, &started(bytes), Timestamp(0)).unwrap();
    while !bytes.is_empty() {
        let entry = entry(bytes, &run);
        assert_round_trip(&entry, &run);
        let _ = run.apply(&entry, Timestamp(0));
    }
}

fn assert_round_trip(entry: &Entry, run: &Run) {
    let encoded = encode(entry, run).unwrap();
    let mut stored = stored(1, Timestamp(0), encoded.clone());
    assert_eq!(&decode(&stored).unwrap(), entry, "the entry did not round-trip");
    assert_eq!(encoded.call, entry.call());
    stored.kind.push('x');
    assert!(matches!(decode(&stored), Err(Broken::Unreadable { .. })), "a mismatched kind was accepted");
}

/// Damages a journal in one place, and checks the reported kind and position of the damage.
fn journal(bytes: &mut Bytes<'_>) {
    let (intact, run) = if bytes.flag() { simulated_journal(bytes) } else { arbitrary_journal(bytes) };
    assert_eq!(fold(None, ID, &intact).unwrap().as_ref(), Some(&run), "the decoded run differs");
    let pages = intact.split_at(bytes.below(intact.len()));
    let paged = fold(fold(None, ID, pages.0).unwrap(), ID, pages.1).unwrap();
    assert_eq!(paged.as_ref(), Some(&run), "decoding in two pages gives a different run");
    let mut damaged = intact.clone();
    let at = bytes.below(intact.len());
    let sequence = at as u64 + 1;
    let damage = bytes.below(6);
    match damage {
        // A truncation. Every prefix is a valid journal.
        0 => damaged.truncate(at),
        // A gap.
        1 => drop(damaged.remove(at)),
        // A duplicate entry.
        2 => damaged.insert(at, intact[at].clone()),
        // Another run's first entry replaces this one.
        3 => damaged[at] = StoredEntry { sequence, at: intact[at].at, ..intact[0].clone() },
        // A truncated body.
        4 => damaged[at].body.truncate(bytes.below(intact[at].body.len().min(256))),
        // A kind that does not match the body.
        _ => damaged[at].kind = "unheard_of".to_owned(),
    }
    let read = fold(None, ID, &damaged);
    let last = at + 1 == intact.len();
    match (damage, read) {
        (0, Ok(run)) => assert_eq!(run.map_or(0, |run| run.length), at as u64),
        (1, Ok(Some(run))) => assert!(last && run.length == at as u64, "a gap was not detected"),
        (1, Ok(None)) => assert!(last && at == 0),
        (1, Err(broken)) => assert_eq!(broken, Broken::Gap { expected: sequence, found: sequence + 1 }),
        (2, Err(broken)) => assert_eq!(broken, Broken::Gap { expected: sequence + 1, found: sequence }),
        (3, Ok(again)) => assert!(at == 0 && again.as_ref() == Some(&run), "an entry of another run was folded"),
        (3, Err(Broken::Foreign { sequence: found, kind, .. })) => {
            assert_eq!((found, kind), (sequence, "started"));
        }
        (4 | 5, Err(Broken::Unreadable { sequence: found, .. })) => assert_eq!(found, sequence),
        (damage, read) => panic!("damage {damage} at {sequence} of {} was read as {read:?}", intact.len()),
    }
}

/// Generates a journal by simulating a run.
fn simulated_journal(bytes: &mut Bytes<'_>) -> (Vec<StoredEntry>, Run) {
    let (contracts, definition) = world();
    let mut walk = Walk::new(script(&mut Bytes::new(bytes.take(48))), contracts, definition);
    walk.drive();
    let mut run: Option<Run> = None;
    let mut journal = Vec::new();
    for (entry, at) in &walk.journal {
        let before = run.clone().unwrap_or_else(empty_run);
        journal.push(stored(journal.len() as u64 + 1, *at, encode(entry, &before).unwrap()));
        run = fold(run, ID, &journal[journal.len() - 1..]).unwrap();
    }
    let run = run.unwrap();
    assert_eq!(run.calls.len(), walk.run.calls.len());
    (journal, run)
}

/// Generates a journal from any entries that apply.
fn arbitrary_journal(bytes: &mut Bytes<'_>) -> (Vec<StoredEntry>, Run) {
    let (first, mut now) = (started(bytes), Timestamp(0));
    let mut run = Run::begin(ID, &first, now).unwrap();
    let mut journal = vec![stored(1, now, encode(&first, &run).unwrap())];
    for _ in 0..bytes.below(32) {
        now = later(bytes, now);
        let entry = entry(bytes, &run);
        let encoded = encode(&entry, &run).unwrap();
        if run.apply(&entry, now).is_ok() {
            journal.push(stored(run.length, now, encoded));
        }
    }
    (journal, run)
}

fn stored(sequence: u64, at: Timestamp, new: NewEntry) -> StoredEntry {
    StoredEntry { sequence, at, kind: new.kind.to_owned(), call: new.call, step: new.step, body: new.body }
}

fn empty_run() -> Run {
    Run::begin(ID, &started(&mut Bytes::new(&[])), Timestamp(0)).unwrap()
}
