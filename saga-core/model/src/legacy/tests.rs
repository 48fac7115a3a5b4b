//! Pins the stored forms. A change that makes one of these tests fail breaks existing stores.

use crate::decide::directive::{Directive, EffectReport};
use crate::decide::{Command, Item};
use crate::definition::{Definition, Fingerprint, NodeKind};
use crate::journal::{Discrepancy, Entry, ReviewKind, RulesVersion, ValueKind, WaitName};
use crate::payload::Payload;
use crate::run::CallNumber;
use std::time::Duration;

fn stored(entry: &Entry) -> String {
    String::from_utf8(entry.to_stored().unwrap()).unwrap()
}

#[test]
fn directives_are_stored_as_reserved_signals() {
    let (by, why, call) = (|| "anna".to_owned(), || "typo".to_owned(), CallNumber(2));
    let applied = Some([Payload::from_bytes(*b"7")]);
    let report =
        EffectReport { call, applied, at: None, at_latest: None, evidence: "e".to_owned(), renewals: None, by: by() };
    for (directive, payload) in [
        (Directive::Pause { by: by(), why: why() }, r#"{"pause":{"by":"anna","why":"typo"}}"#),
        (Directive::Resume { by: by() }, r#"{"resume":{"by":"anna"}}"#),
        (
            Directive::Rewind { to: call, calls: 5, by: by(), why: why() },
            r#"{"go_back":{"to":2,"calls":5,"by":"anna","why":"typo"}}"#,
        ),
        (
            Directive::Report(report),
            r#"{"report":{"call":2,"applied":["7"],"at":null,"at_latest":null,"evidence":"e","by":"anna"}}"#,
        ),
        (Directive::OpenReview { by: by(), calls: vec![call] }, r#"{"open_review":{"by":"anna","calls":[2]}}"#),
        (Directive::Skip { review: 1, by: by(), note: why() }, r#"{"skip":{"review":1,"by":"anna","note":"typo"}}"#),
        (Directive::Wake, r#""wake""#),
    ] {
        let body = format!(r#"{{"signal":{{"name":"typed_sagas::directive","payload":{payload:?}}}}}"#);
        assert_eq!(serde_json::to_string(&directive.to_command().unwrap()).unwrap(), body);
        let item = Item { number: 1, command: serde_json::from_str(&body).unwrap() };
        assert_eq!((item.directive(), item.signal()), (Some(directive), None));
    }
}

#[test]
fn unknown_directives_are_not_delivered_as_signals() {
    let payload = Payload::from_bytes(*br#""from_the_future""#);
    let item =
        |name: &str| Item { number: 1, command: Command::Signal { name: name.into(), payload: payload.clone() } };
    let (unknown, signal) = (item("typed_sagas::directive"), item("Paid"));
    assert_eq!((unknown.is_directive(), unknown.directive(), unknown.signal()), (true, None, None));
    assert_eq!((signal.is_directive(), signal.signal()), (false, Some(("Paid", &payload))));
}

#[test]
fn adopted_signals_count_down_from_the_largest_number() {
    assert_eq!(Item::adopted_number(1), 18_446_744_073_709_551_614);
}

#[test]
fn started_entries_end_with_the_rules_version() {
    let parent = r#"{"run":"00000000-0000-0000-0000-000000000001","call":3,"holds":true}"#;
    for fields in [
        r#""saga":"s","version":1,"fingerprint":7,"inputs":"{}""#.to_owned(),
        format!(
            r#""saga":"s","version":1,"fingerprint":7,"tenant":"t","inputs":"{{}}","deadline":5,"parent":{parent}"#
        ),
    ] {
        let (old, new) = (format!(r#"{{"started":{{{fields}}}}}"#), format!(r#"{{"started":{{{fields},"rules":4}}}}"#));
        let entry = Entry::from_stored(old.as_bytes()).unwrap();
        assert_eq!((serde_json::to_string(&entry).unwrap(), stored(&entry)), (old.clone(), new.clone()));
        assert_eq!(Entry::from_stored(new.as_bytes()).unwrap(), entry);
        assert_eq!(RulesVersion::from_stored(old.as_bytes()), RulesVersion::ORIGINAL);
        assert_eq!(RulesVersion::from_stored(new.as_bytes()), RulesVersion::CURRENT);
    }
}

#[test]
fn the_template_for_sql_starts_has_the_rules_version() {
    let deadline = Some(Duration::from_secs(1));
    let definition = Definition { name: "s", version: 3, owner: "support", deadline, nodes: &[], edges: &[] };
    assert_eq!(
        Entry::started_template(&definition, 2, Fingerprint(7)),
        serde_json::json!({ "saga": "s", "version": 2, "fingerprint": 7, "deadline": 1_000_000, "rules": 4 })
    );
}

#[test]
fn deferred_attempts_are_stored_as_flagged_failures() {
    for error in ["", r#""error":"1","#] {
        let report = r#"{"class":"transient","message":"m"}"#;
        let fields = format!(r#""call":0,"phase":"undo","report":{report},{error}"again_in":9"#);
        let failed = format!(r#"{{"attempt_failed":{{{fields}}}}}"#);
        let deferred = format!(r#"{{"attempt_failed":{{{fields},"deferred":true}}}}"#);
        let [as_failed, as_deferred] = [&failed, &deferred].map(|body| Entry::from_stored(body.as_bytes()).unwrap());
        assert!(matches!((&as_failed, &as_deferred), (Entry::AttemptFailed { .. }, Entry::AttemptDeferred { .. })));
        assert_eq!([stored(&as_failed), stored(&as_deferred)], [failed, deferred]);
    }
}

#[test]
fn review_numbers_encode_their_kind() {
    let call = CallNumber(4);
    let discrepancies = [Discrepancy::OnlyThere, Discrepancy::OnlyHere, Discrepancy::AmountDiffers];
    assert_eq!(ReviewKind::number_for_signal(call), 1_000_040);
    assert_eq!(discrepancies.map(|kind| kind.review(call)), [1_000_041, 1_000_042, 1_000_043]);
    assert_eq!(ReviewKind::number_for_recurrence([1_000_041].into_iter()), 1_000_000_011);
    assert_eq!(ReviewKind::number_for_recurrence([1_000_000_011, 1_000_041].into_iter()), 1_000_000_021);
    for (number, kind) in [
        (0, ReviewKind::Quarantine),
        (1, ReviewKind::Blocking),
        (999_999, ReviewKind::Blocking),
        (1_000_000, ReviewKind::Signal(CallNumber(0))),
        (1_000_040, ReviewKind::Signal(call)),
        (1_000_043, ReviewKind::Discrepancy),
        (1_000_000_011, ReviewKind::Discrepancy),
    ] {
        assert_eq!(ReviewKind::of(number), kind, "{number}");
    }
}

#[test]
fn value_kinds_keep_their_strings() {
    for (kind, text) in [
        (ValueKind::Now, "now"),
        (ValueKind::Uuid, "new_uuid"),
        (ValueKind::Undo(CallNumber(3)), "undo 3"),
        (ValueKind::Withdrawal, "branches lost"),
        (ValueKind::NeverBegan, "never began"),
        (ValueKind::ShowState, "show state"),
        (ValueKind::Answer(CallNumber(12)), "answer 12"),
        (ValueKind::DetachedStart("warranty"), "start warranty"),
        (ValueKind::Unknown("undo all"), "undo all"),
    ] {
        assert_eq!((kind.to_string().as_str(), ValueKind::parse(text)), (text, kind));
    }
}

#[test]
fn wait_names_carry_the_matched_value() {
    assert_eq!([None, Some("7")].map(|value| WaitName::encode("Paid", value)), ["Paid", "Paid[7]"]);
    let waits = ["Paid", "Paid[7]", "PaidLate"].map(WaitName);
    assert_eq!(waits.map(|wait| wait.is_for("Paid")), [true, true, false]);
    assert_eq!(waits.map(|wait| wait.matching("Paid")), [None, Some("7"), None]);
}

#[test]
fn node_names_distinguish_undos_from_values_and_markers() {
    let nodes =
        [NodeKind::NOW, NodeKind::NEW_UUID, NodeKind::Value("begin again"), NodeKind::UNDO, NodeKind::Value("book")];
    assert_eq!(nodes.map(|node| node.undoes()), [None, None, None, Some("undo"), Some("book")]);
    assert_eq!(nodes.map(|node| node.value()), ["now", "new_uuid", "begin again", "undo", "undo book"]);
}
