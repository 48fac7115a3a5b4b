//! Tests that keys are stable, unique and parseable, and that other IDs are not mistaken for keys.

use super::*;
use proptest::prelude::*;
use std::collections::HashSet;

const TIME_ORDERED: &str = "01a283f5-e4c8-7192-9556-d5bafe6c4a04";
const RANDOM: &str = "9b1deb4d-3b7d-4bad-9bdd-2b0d7b3dcb6d";
const FORMS: [KeyForm; 3] = [KeyForm::Long, KeyForm::Short, KeyForm::Uuid];

fn key(target: KeyTarget, form: KeyForm) -> String {
    target.key_in(&target.long_key("pay_out"), form)
}

fn random(seed: u64) -> u128 {
    (u128::from(hash("test", 0, seed, 64)) << 64) | u128::from(hash("test", 1, seed, 64))
}

/// Other systems store these keys. If this test fails, unfinished runs would repeat their effects after an upgrade.
#[test]
fn the_encodings_never_change() {
    for (run, call, is_undo, short, uuid) in [
        (TIME_ORDERED, "1", false, "XX7T00G1MA1ZBS68E699ANPNQBZ6RJG4", "19675345-07eb-4c99-83d6-b6028db38a7c"),
        (TIME_ORDERED, "1", true, "H50E00R1MA1ZBS68E699ANPNQBZ6RJG4", "81b38345-07eb-4c99-83d6-b6028db38a7d"),
        (TIME_ORDERED, "1024", false, "VQ501XDGNJSMA1ZB9JCR7NNP0A6V70KY", "b0acb345-07eb-4c99-83d6-b6028db3827e"),
        (TIME_ORDERED, "p0j0v5abu", true, "M8PADV2TJBHMA1ZB9JCR7NNM1C75DP43", "5a92e345-07eb-4c99-83d6-b40b0e56d883"),
        (RANDOM, "0", false, "WZC5G04V3QNMTEVX9EPSQQ9B1NXKVJVD", "338cdcd8-ef5a-469d-ae8a-28c8fdeba485"),
    ] {
        let target = KeyTarget { run: run.parse().unwrap(), call: CallId::parse(call).unwrap(), is_undo, renewals: 0 };
        assert_eq!([key(target, KeyForm::Short), key(target, KeyForm::Uuid)], [short, uuid]);
    }
}

fn run_ids() -> impl Strategy<Value = RunId> {
    let of_version =
        |(bits, version): (u128, u128)| (bits & !(0xf << 76) & !(0b01 << 62)) | (version << 76) | (1 << 63);
    let time_ordered = any::<u128>().prop_map(move |bits| of_version((bits >> 7, 7)));
    let random = (any::<u128>(), prop_oneof![Just(4), Just(7), Just(8)]).prop_map(of_version);
    prop_oneof![time_ordered, random, any::<u128>(), 0..9_u128, Just(u128::MAX)]
        .prop_map(|id| RunId(Uuid::from_u128(id)))
}

proptest! {
    #[test]
    fn every_form_parses_back_in_any_case(
        run in run_ids(),
        call in prop_oneof![0..9_u32, 1_020..1_030_u32, any::<u32>(), Just(u32::MAX)],
        (is_undo, renewals) in prop_oneof![(any::<bool>(), Just(0)), (Just(false), any::<u8>())],
        position in any::<Option<u128>>(),
    ) {
        let call = position.filter(|_| renewals == 0).map_or(CallId::Number(CallNumber(call)), CallId::position);
        let target = KeyTarget { run, call, is_undo, renewals };
        for form in FORMS {
            let key = key(target, form);
            for text in [key.to_lowercase(), key.to_uppercase()] {
                assert_eq!(KeyForm::of(&text), Some(form), "{text}");
                let parsed = match ParsedKey::of(&text).unwrap() {
                    ParsedKey::Long(target, _) | ParsedKey::Exact(target) => Some(target),
                    ParsedKey::Partial(pattern) => {
                        assert!(pattern.range().contains(&run));
                        pattern.target_in(run)
                    }
                };
                assert_eq!(parsed, Some(target), "{text}");
            }
        }
        let (short, uuid) = (key(target, KeyForm::Short), key(target, KeyForm::Uuid).parse::<Uuid>().unwrap());
        assert!(short.len() == 32 && short.bytes().all(|byte| byte.is_ascii_digit() || byte.is_ascii_uppercase()));
        assert!(short.starts_with(|first| ('G'..='Z').contains(&first)));
        assert_eq!((uuid.get_version_num(), uuid.get_variant()), (4, uuid::Variant::RFC4122));
    }
}

#[test]
fn runs_from_the_same_millisecond_have_distinct_keys() {
    let (first, mut keys) = (TIME_ORDERED.parse::<Uuid>().unwrap().as_u128(), HashSet::new());
    for run in (first..first + 100).map(|id| RunId(Uuid::from_u128(id))) {
        for call in [0, 1, 2, 1_023, 1_024, 1_025, 1 << 31, u32::MAX].map(CallNumber).map(CallId::Number) {
            for target in [(false, 0), (true, 0), (false, 1)].map(|(is_undo, renewals)| KeyTarget {
                run,
                call,
                is_undo,
                renewals,
            }) {
                assert!(FORMS.into_iter().all(|form| keys.insert(key(target, form))), "{target:?}");
            }
        }
    }
}

#[test]
fn an_adopted_key_is_the_same_in_every_form() {
    let target = KeyTarget::effect(TIME_ORDERED.parse().unwrap(), CallNumber(1));
    for foreign in ["order-17".to_owned(), format!("{RANDOM}:1:charge")] {
        assert_eq!(FORMS.map(|form| target.key_in(&foreign, form)), [&*foreign; 3]);
    }
}

#[test]
fn other_ids_are_not_keys() {
    for seed in 0..3_000 {
        let uuid = uuid::Builder::from_random_bytes(random(seed).to_be_bytes()).into_uuid();
        let digit = |index: u64| {
            let bits = random(seed * 2 + index / 16) >> (index % 16 * 5);
            char::from(b"0123456789ABCDEFGHJKMNPQRSTVWXYZ"[bits as usize % 32])
        };
        let base32 = if seed < 300 { (0..32).map(digit).collect() } else { uuid.simple().to_string() };
        assert_eq!([KeyForm::of(&uuid.to_string()), KeyForm::of(&base32)], [None; 2], "{uuid} {base32}");
    }
    let numbered = ["", ":", ":1", ":1:", ":x:pay", ":+1:pay", ":1:pay out", ":1:pay:again", ":1:pay:undo:undo"];
    for suffix in numbered.into_iter().chain([":p1:pay", ":p+1234567:pay", ":p01234567:pay:retry1"]) {
        assert_eq!(KeyForm::of(&format!("{TIME_ORDERED}{suffix}")), None, "{suffix}");
    }
    for text in [String::new(), "é".repeat(16), "é".repeat(18), format!("a{}b", "é".repeat(15))] {
        assert_eq!(KeyForm::of(&text), None, "{text}");
    }
}

#[test]
fn a_corrupted_or_truncated_key_is_rejected() {
    for (call, form) in [(1, KeyForm::Short), (5_000, KeyForm::Short), (1, KeyForm::Uuid)] {
        let key = key(KeyTarget::effect(TIME_ORDERED.parse().unwrap(), CallNumber(call)), form);
        for index in 0..key.len() {
            let mut changed = key.clone();
            changed.replace_range(index..=index, if &key[index..=index] == "8" { "9" } else { "8" });
            assert_eq!([KeyForm::of(&changed), KeyForm::of(&key[..index])], [None; 2], "{changed}");
        }
    }
}
