//! Property tests over random walks, and unit tests of single decisions.

use super::walk::{AFTER_PIVOT, BEFORE_PIVOT, PIVOTS, Script, Walk, refold, world};
use super::*;
use crate::contract::{Class, Idempotency, Needs, Reversibility, StepContract};
use crate::definition::{Fingerprint, Node, NodeKind};
use crate::exchange::FailureReport;
use crate::journal::{Action, Cause, Phase, Reason, RulesVersion, WaitKind};
use crate::run::RunId;
use proptest::prelude::*;
use std::time::Duration;

pub(super) fn scripts() -> impl Strategy<Value = Script> {
    let before = proptest::collection::vec(0..BEFORE_PIVOT, 0..4);
    let pivot = proptest::option::of(BEFORE_PIVOT..BEFORE_PIVOT + PIVOTS);
    let after = proptest::collection::vec(BEFORE_PIVOT + PIVOTS..BEFORE_PIVOT + PIVOTS + AFTER_PIVOT, 0..2);
    let child = proptest::option::weighted(0.3, any::<bool>());
    let choices = proptest::collection::vec(any::<u8>(), 0..120);
    (before, pivot, after, 1..4_usize, child, any::<bool>(), any::<bool>(), choices).prop_map(
        |(mut steps, pivot, after, branches, child, waits, refuses, choices)| {
            let refuses = refuses && pivot.is_none();
            if let Some(pivot) = pivot {
                steps.push(pivot);
                steps.extend(after);
            }
            let child = child.map(|holds| holds && pivot.is_none());
            Script { steps, branches, waits, child, refuses, choices }
        },
    )
}

/// For more cases, run `PROPTEST_CASES=100000 cargo test -p saga-model walk`.
#[test]
fn every_walk_accounts_for_every_effect() {
    let (contracts, definition) = world();
    proptest!(ProptestConfig::with_cases(ProptestConfig::default().cases.max(2_000)), |(script in scripts())| {
        let mut walk = Walk::new(script, contracts, definition);
        walk.drive();
        walk.check();
    });
}

/// Recovery accepts every journal prefix that `next` can write, and the run ends from each of them.
#[test]
fn every_prefix_is_accepted_and_goes_on_to_an_end() {
    let (contracts, definition) = world();
    proptest!(ProptestConfig::with_cases(ProptestConfig::default().cases.max(200)), |(script in scripts())| {
        let mut whole = Walk::new(script.clone(), contracts, definition);
        whole.drive();
        for length in 1..=whole.journal.len() {
            let mut walk = Walk::new(script.clone(), contracts, definition);
            walk.journal.clear();
            walk.journal.extend(whole.journal[..length].iter().cloned());
            walk.faults = false;
            walk.now = whole.now;
            walk.crash();
            walk.drive();
            prop_assert!(walk.run.ended().is_some());
        }
    });
}

#[test]
fn arbitrary_entries_never_panic_and_rejected_ones_change_nothing() {
    let (contracts, definition) = world();
    proptest!(|(left in scripts(), right in scripts(), picks in proptest::collection::vec(any::<prop::sample::Index>(), 1..60))| {
        let entries: Vec<Entry> = [left, right]
            .into_iter()
            .flat_map(|script| {
                let mut walk = Walk::new(script, contracts, definition);
                walk.drive();
                walk.journal.into_iter().map(|(entry, _)| entry)
            })
            .collect();
        let mut run = Run::begin(RunId(Uuid::nil()), &entries[0], Timestamp(0)).unwrap();
        for pick in picks {
            let before = run.clone();
            if run.apply(pick.get(&entries), Timestamp(9)).is_err() {
                prop_assert_eq!(&run, &before);
            }
            let body = BodyState::Unknown;
            let situation = Situation { types: Default::default(), keeps: &[], run: &run, definition, body: &body, inbox: &[], arrived: &[], bindings: &Default::default(), reports: &ChildReports::default(), now: Timestamp(9), under_way: &[], previous_lease_end: None, store_id: None, recovery: None, server_change: None, fresh: Uuid::nil(), worker: "w", permits: Permits::default(), retries: &RetryDefaults::BUILT_IN };
            let _ = next(&situation);
            let _ = RunSummary::of(&run);
        }
    });
}

#[test]
fn a_wait_counts_from_its_commit_time() {
    let first = Entry::Started {
        saga: "nap".to_owned(),
        version: 1,
        fingerprint: Fingerprint(0),
        tenant: String::new(),
        inputs: Payload::of(&()).unwrap(),
        deadline: None,
        parent: None,
    };
    let wait = Entry::WaitStarted { call: CallNumber(0), wait: WaitKind::Sleep { length: Duration::from_secs(2) } };
    let after = |at| {
        let mut run = Run::begin(RunId(Uuid::nil()), &first, Timestamp(0)).unwrap();
        run.apply(&wait, Timestamp(at)).unwrap();
        run
    };
    let mut resident = after(10);
    resident.committed(std::slice::from_ref(&wait), Timestamp(40));
    assert_eq!(resident, after(40), "the run in memory must equal the run folded after a restart");
}

/// Guards against walks that pass because they reach too few states.
#[test]
fn walks_reach_every_kind_of_entry_end_and_review() {
    use proptest::strategy::ValueTree;
    let (contracts, definition) = world();
    let mut runner = proptest::test_runner::TestRunner::deterministic();
    let mut seen = std::collections::BTreeSet::new();
    for _ in 0..4_000 {
        let script = scripts().new_tree(&mut runner).unwrap().current();
        let mut walk = Walk::new(script, contracts, definition);
        walk.drive();
        for (entry, _) in &walk.journal {
            seen.insert(entry.kind().to_owned());
            if let Entry::ReviewOpened { reason, .. } = entry {
                seen.insert(reason.name().to_owned());
            }
        }
        seen.insert(RunSummary::of(&walk.run).state.name().to_owned());
        seen.insert(format!("{} in flight", walk.max_in_flight));
    }
    let wanted = [
        "started",
        "step_intended",
        "attempt_started",
        "attempt_failed",
        "attempt_lost",
        "attempt_interrupted",
        "looked",
        "step_done",
        "step_failed",
        "undone",
        "kept",
        "child_recalled",
        "child_reported",
        "held",
        "released",
        "wait_started",
        "wait_elapsed",
        "cancel_taken",
        "unwind_started",
        "review_opened",
        "review_settled",
        "ended",
        "unknown_outcome",
        "undo_failed",
        "undo_refused",
        "completed",
        "refused",
        "cancelled",
        "abandoned",
        "2 in flight",
        "3 in flight",
    ];
    let missing: Vec<&str> = wanted.into_iter().filter(|kind| !seen.contains(*kind)).collect();
    assert!(missing.is_empty(), "no walk reached {missing:?}");
}

#[test]
fn repeated_worker_loss_opens_a_review() {
    let (contracts, definition) = world();
    for (steps, sent) in [(vec![0], CRASH_LIMIT), (vec![2], 1)] {
        let script = Script { steps, branches: 1, waits: false, child: None, refuses: false, choices: vec![5; 200] };
        let mut walk = Walk::new(script, contracts, definition);
        let mut opened = None;
        for _ in 0..100 {
            walk.step_once();
            opened = walk.run.open_review().map(|review| review.reason);
            if opened.is_some() {
                break;
            }
        }
        let step = walk.run.step(CallNumber(0)).unwrap();
        let wanted = if sent == 1 { Reason::UnknownOutcome } else { Reason::CrashLoop };
        assert_eq!((opened, step.forward.started), (Some(wanted), sent));
    }
}

#[test]
fn unsettled_steps_exclude_consumed_and_undone_steps() {
    let entries = [
        r#"{"started":{"saga":"s","version":1,"fingerprint":7,"inputs":"{}"}}"#,
        r#"{"step_intended":{"call":0,"step":"a","inputs":"{}"}}"#,
        r#"{"step_done":{"call":0,"output":"1","by":"reply"}}"#,
        r#"{"step_intended":{"call":1,"step":"b","inputs":"{}"}}"#,
        r#"{"step_done":{"call":1,"output":"1","by":"reply"}}"#,
        r#"{"step_intended":{"call":2,"step":"c","inputs":"{}","consumes":[0]}}"#,
        r#"{"step_done":{"call":2,"output":"1","by":"reply"}}"#,
        r#"{"unwind_started":{"cause":"deadline_exceeded"}}"#,
        r#"{"attempt_started":{"call":2,"phase":"undo","attempt":1}}"#,
        r#"{"undone":{"call":2,"by":"reply"}}"#,
    ];
    let journal: Vec<(Entry, Timestamp)> =
        entries.iter().map(|text| (serde_json::from_str(text).unwrap(), Timestamp(0))).collect();
    let unsettled = |length| refold(&journal[..length]).unsettled_steps().map(|(call, _)| call.0).collect::<Vec<_>>();
    // A consumer replaces the consumed step until the consumer is undone.
    assert_eq!((unsettled(6), unsettled(7), unsettled(10)), (vec![0, 1, 2], vec![1, 2], vec![0, 1]));
}

/// A step that is idempotent by key. `PAYING` is a saga with only this step.
static PAY: StepContract =
    StepContract::plain("pay", "shop", Reversibility::Compensable { needs: Needs::Nothing }, Idempotency::ByKey);
static PAYING: Definition = Definition {
    name: "s",
    version: 1,
    owner: "me",
    deadline: None,
    nodes: &[Node { kind: NodeKind::Step(&PAY), first: 0, edges: 0 }],
    edges: &[],
};

const STARTED: &str = r#"{"started":{"saga":"s","version":1,"fingerprint":7,"inputs":"{}"}}"#;
const PAY_INTENDED: &str = r#"{"step_intended":{"call":0,"step":"pay","inputs":"{}"}}"#;
const LOST: &str = r#"{"attempt_lost":{"call":0,"phase":"forward"}}"#;

/// Folds JSON entries, all with the same timestamp.
fn run_of(entries: &[&str]) -> Run {
    let journal: Vec<(Entry, Timestamp)> =
        entries.iter().map(|text| (serde_json::from_str(text).unwrap(), Timestamp(0))).collect();
    refold(&journal)
}

/// Returns the first entry that `next` writes before the body is polled.
fn next_entry(run: &Run, definition: &Definition, now: Timestamp) -> Entry {
    match decision(run, definition, now, None) {
        Next::Write(mut entries) => entries.remove(0),
        other => panic!("{other:?}"),
    }
}

fn decision(run: &Run, definition: &Definition, now: Timestamp, previous_lease_end: Option<Timestamp>) -> Next {
    next(&Situation {
        types: Default::default(),
        keeps: &[],
        run,
        definition,
        body: &BodyState::Unknown,
        inbox: &[],
        arrived: &[],
        bindings: &Default::default(),
        reports: &ChildReports::default(),
        now,
        under_way: &[],
        previous_lease_end,
        store_id: None,
        recovery: None,
        server_change: None,
        fresh: Uuid::nil(),
        worker: "w",
        permits: Permits::default(),
        retries: &RetryDefaults::BUILT_IN,
    })
}

/// The key is valid for a day. After that, a lost attempt is not retried and the review offers no retry.
#[test]
fn a_key_that_may_be_forgotten_is_not_sent_again() {
    let (_, definition) = world();
    let hours = |hours: u64| Timestamp(0).plus(Duration::from_secs(hours * 3_600));
    let after = |step: &str, more: &[&str], now: Timestamp| {
        let intended = format!(r#"{{"step_intended":{{"call":0,"step":"{step}","inputs":"{{}}"}}}}"#);
        next_entry(&run_of(&[&[STARTED, &intended, LOST], more].concat()), definition, now)
    };
    for step in ["undo_by_key", "pivot_by_key"] {
        assert!(matches!(after(step, &[], hours(23)), Entry::AttemptStarted { phase: Phase::Forward, .. }), "{step}");
        let Entry::ReviewOpened { reason, last, actions, .. } = after(step, &[], hours(24)) else {
            panic!("{step} is sent")
        };
        assert_eq!((reason, last.code.as_deref()), (Reason::UnknownOutcome, Some("key_forgotten")));
        assert!(!actions.contains(&Action::Retry) && actions.contains(&Action::MarkApplied), "{actions:?}");
    }
    // A step that is idempotent without a key can be retried at any time.
    assert!(matches!(after("undo_output", &[], hours(900)), Entry::AttemptStarted { phase: Phase::Forward, .. }));
}

/// A run that an earlier release started keeps that release's rule: its keys never expire by default.
#[test]
fn keys_of_new_runs_expire_after_a_day_by_default() {
    let (old, new) = (RulesVersion::ORIGINAL, RulesVersion::EXPIRING_KEYS);
    for (rules, hours, is_sent) in [(old, 900, true), (new, 23, true), (new, 24, false)] {
        let mut run = run_of(&[STARTED, PAY_INTENDED, LOST]);
        run.rules = rules;
        let entry = next_entry(&run, &PAYING, Timestamp(0).plus(Duration::from_secs(hours * 3_600)));
        let sent = matches!(entry, Entry::AttemptStarted { phase: Phase::Forward, .. });
        assert_eq!(sent, is_sent, "under {rules:?} after {hours} hours: {entry:?}");
    }
}

/// The service requests delays of zero and of `Duration::MAX`. The journal limit ends the retries.
#[test]
fn requested_delays_back_off_and_are_capped_at_a_day() {
    let mut run = run_of(&[STARTED, PAY_INTENDED]);
    let mut waits = Vec::new();
    for attempt in 1..=6 {
        let wait = if attempt < 6 { Duration::ZERO } else { Duration::MAX };
        let closed = Outcome::Deferred(FailureReport::internal(Class::Transient, "closed", "closed"), None, wait);
        let entry = outcome(&run, &PAY, CallNumber(0), Phase::Forward, closed, Timestamp(0), 0.0).remove(0);
        let Entry::AttemptDeferred { again_in, .. } = &entry else { panic!("{entry:?}") };
        waits.push(*again_in);
        run.apply(&entry, Timestamp(0)).unwrap();
        let again =
            Entry::AttemptStarted { call: CallNumber(0), phase: Phase::Forward, attempt: attempt + 1, worker: None };
        if attempt < 6 {
            run.apply(&again, Timestamp(0)).unwrap();
        }
    }
    assert!(waits.windows(2).all(|two| two[0] < two[1]), "{waits:?}");
    assert_eq!(waits.last(), Some(&Duration::from_secs(24 * 3_600)));
    for attempt in 7..=5_000 {
        assert!(matches!(next_entry(&run, &PAYING, Timestamp::LATEST), Entry::AttemptStarted { .. }), "{attempt}");
        let (call, phase, report) =
            (CallNumber(0), Phase::Forward, FailureReport::internal(Class::Transient, "closed", "closed"));
        run.apply(&Entry::AttemptStarted { call, phase, attempt, worker: None }, Timestamp(0)).unwrap();
        run.apply(&Entry::AttemptDeferred { call, phase, report, error: None, again_in: Duration::ZERO }, Timestamp(0))
            .unwrap();
    }
    let entry = next_entry(&run, &PAYING, Timestamp::LATEST);
    let Entry::ReviewOpened { reason, last, .. } = entry else { panic!("{entry:?}") };
    assert_eq!((reason, last.code.as_deref()), (Reason::ForwardExhausted, Some("journal_limit")));
}

const LEASE_END: Timestamp = Timestamp(15_000_000);

/// Takes the run over at time 0, and applies decisions until an attempt starts, a review opens or the run has to wait.
fn take_over(run: &mut Run, definition: &Definition) -> Next {
    loop {
        let decided = decision(run, definition, Timestamp(0), Some(LEASE_END));
        let Next::Write(entries) = &decided else { return decided };
        entries.iter().for_each(|entry| run.apply(entry, Timestamp(0)).unwrap());
        if run.is_attempting() || run.open_review().is_some() {
            return decided;
        }
    }
}

fn intent_of(step: &str) -> String {
    format!(r#"{{"step_intended":{{"call":0,"step":"{step}","inputs":"{{}}"}}}}"#)
}

#[test]
fn only_a_repeat_of_a_dead_workers_request_precedes_the_end_of_its_lease() {
    let (_, definition) = world();
    let (mut repeated, mut held) = (0, 0);
    for contract in definition.steps().into_iter().filter(|step| !step.is_transactional() && !step.is_read_only()) {
        let mut run = run_of(&[STARTED, &intent_of(contract.name)]);
        match take_over(&mut run, definition) {
            Next::Suspend { until: Some(LEASE_END) } => held += 1,
            Next::Write(entries) if matches!(entries[..], [Entry::AttemptStarted { phase: Phase::Forward, .. }]) => {
                assert!(contract.may_be_sent_again(), "{}", contract.name);
                repeated += 1;
            }
            other => panic!("{}: {other:?}", contract.name),
        }
    }
    assert!(repeated > 0 && held > 0, "{repeated} repeated, {held} held");
}

#[test]
fn the_undo_of_a_repeated_request_waits_for_the_dead_workers_lease() {
    let (_, definition) = world();
    let mut run = run_of(&[STARTED, &intent_of("undo_output")]);
    take_over(&mut run, definition);
    let done =
        Entry::StepDone { call: CallNumber(0), output: Payload::from_bytes(*b"1"), by: crate::journal::By::Reply };
    for entry in [done, Entry::UnwindStarted { cause: Cause::DeadlineExceeded }] {
        run.apply(&entry, Timestamp(0)).unwrap();
    }
    // The journal alone holds the undo back, also on a later worker.
    assert_eq!(decision(&run, definition, Timestamp(0), None), Next::Suspend { until: Some(LEASE_END) });
    assert!(RunSummary::of(&run).why.unwrap().ends_with("request for undo_output may still arrive"));
    let settled = Timestamp(0).plus(crate::contract::QuietPeriod::of(definition.step("undo_output").unwrap()).length());
    assert_eq!(decision(&run, definition, LEASE_END, None), Next::Suspend { until: Some(settled) });
    assert!(matches!(next_entry(&run, definition, settled), Entry::AttemptStarted { phase: Phase::Undo, .. }));
}

#[test]
fn the_third_consecutive_loss_waits_for_the_lease() {
    let (_, definition) = world();
    let mut run = run_of(&[STARTED, &intent_of("undo_output")]);
    let waits = [(); 3].map(|()| take_over(&mut run, definition) == Next::Suspend { until: Some(LEASE_END) });
    assert_eq!(waits, [false, false, true]);
}

#[test]
fn a_reported_failure_of_the_repeat_does_not_cover_a_dead_workers_request() {
    let (_, definition) = world();
    let mut run = run_of(&[STARTED, &intent_of("undo_output")]);
    take_over(&mut run, definition);
    let verdict = |at: Timestamp| {
        let report = serde_json::json!({ "call": 0, "by": "bank", "at": at });
        effect_reports::judge(&run, run.step(CallNumber(0)).unwrap(), &serde_json::from_value(report).unwrap(), true)
    };
    assert_eq!(verdict(Timestamp(1)), effect_reports::Verdict::Inconclusive);
    assert_eq!(verdict(Timestamp(LEASE_END.0 + 1)), effect_reports::Verdict::Settles);
}

#[test]
fn an_early_undo_of_an_earlier_release_opens_a_review() {
    let (_, definition) = world();
    for (code, message, opens_review) in [
        ("not_settled", undo::early_undo::MESSAGE, true),
        ("not_settled", "the payment has not settled", false),
        ("http_503", "the service is unavailable", false),
    ] {
        let report = format!(r#""report":{{"class":"transient","code":"{code}","message":"{message}"}}"#);
        let run = run_of(&[
            STARTED,
            &intent_of("undo_by_key"),
            r#"{"attempt_lost":{"call":0,"phase":"forward"}}"#,
            r#"{"attempt_started":{"call":0,"phase":"undo","attempt":1}}"#,
            &format!(r#"{{"attempt_deferred":{{"call":0,"phase":"undo",{report},"again_in":900}}}}"#),
        ]);
        let entry = next_entry(&run, definition, Timestamp(0).plus(Duration::from_secs(60)));
        assert_eq!(matches!(entry, Entry::ReviewOpened { .. }), opens_review, "{entry:?}");
    }
}

#[test]
fn a_request_stays_pending_until_it_has_a_result() {
    let started = |phase: &str, attempt: u32| {
        format!(r#"{{"attempt_started":{{"call":0,"phase":"{phase}","attempt":{attempt}}}}}"#)
    };
    let failed = |phase: &str, class: &str| {
        let report = format!(r#"{{"class":"{class}","message":"m"}}"#);
        format!(r#"{{"attempt_failed":{{"call":0,"phase":"{phase}","report":{report}}}}}"#)
    };
    let looked = |found: &str| format!(r#"{{"looked":{{"call":0,"found":"{found}"}}}}"#);
    let retry = |class: &str| vec![started("forward", 2), failed("forward", class)];
    let check = |end: String| vec![started("check", 2), end];
    for (later, is_pending) in [
        (retry("unknown"), true),
        (retry("transient"), true),
        (check(failed("check", "transient")), true),
        (check(looked("not_yet")), true),
        (retry("refused"), false),
        (check(looked("cannot_tell")), false),
        ([check(looked("not_applied")), retry("unknown")].concat(), false),
    ] {
        let intent = [STARTED.to_owned(), intent_of("undo_by_key")];
        let pending = [failed("forward", "unknown"), started("check", 1), looked("pending")];
        let entries: Vec<&str> = intent.iter().chain(&pending).chain(&later).map(String::as_str).collect();
        assert_eq!(run_of(&entries).is_still_pending(CallNumber(0)), is_pending, "{later:?}");
    }
}

#[test]
fn an_interrupted_attempt_times_out_only_after_half_a_budget_without_a_new_checkpoint() {
    let (call, minute) = (CallNumber(0), Some(Duration::from_secs(60)));
    let rows = |rows: u32| Some(Payload::of(&rows).unwrap());
    let fresh = run_of(&[STARTED, PAY_INTENDED]);
    let mut resumed = fresh.clone();
    resumed.apply(&fresh.checkpoint_entry(call, rows(1), None).unwrap(), Timestamp(0)).unwrap();
    for (run, budget, seconds, checkpoint, expected) in [
        (&fresh, minute, 30, None, "timed_out"),
        (&fresh, minute, 29, None, "interrupted"),
        (&fresh, None, 3_600, None, "interrupted"),
        (&fresh, minute, 60, rows(1), "interrupted"),
        (&resumed, minute, 60, rows(1), "timed_out"),
        (&resumed, minute, 60, rows(2), "interrupted"),
    ] {
        let interruption = Interruption { call, elapsed: Duration::from_secs(seconds), checkpoint, budget };
        let case = format!("{interruption:?}");
        assert_eq!(outcome_at_stop(run, interruption).error_type(), Some(expected), "{case}");
    }
}
