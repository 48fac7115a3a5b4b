//! Tests of the comparison of values.

use super::Reread;
use crate::journaled::Journaled;
use crate::payload::{Payload, hex};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use std::collections::{BTreeMap, HashMap, HashSet};

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct Cart {
    #[serde(alias = "cents")]
    total: u64,
    lines: Vec<Line>,
    by_card: HashMap<String, Line>,
    routes: HashSet<Vec<u8>>,
    #[serde(alias = "method")]
    payment: Option<Payment>,
    count: u32,
    tags: HashSet<u8>,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct Flat {
    #[serde(flatten)]
    line: Line,
    #[serde(flatten)]
    payment: Option<Payment>,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct Line {
    count: u32,
    tags: HashSet<u8>,
}

#[derive(Serialize, Deserialize)]
enum Payment {
    Cash,
    #[serde(alias = "Credit")]
    Card {
        digits: u32,
        holder: Option<String>,
    },
    Split(u8, u8),
    Voucher(Line),
}

fn read<T: Journaled>(json: &str) -> Reread {
    Reread::of::<T>(&Payload::from_bytes(json.as_bytes())).unwrap()
}

fn round_trip<T: Journaled>(value: &T) -> Reread {
    Reread::of::<T>(&value.journal().unwrap()).unwrap()
}

fn difference(left: &str, right: &str) -> Option<String> {
    read::<Cart>(left).current.difference(&read::<Cart>(right).current)
}

#[test]
fn defaults_aliases_unknown_fields_and_the_order_of_sets_are_no_difference() {
    assert_eq!(difference(r#"{"cents":5,"gone":1}"#, r#"{"total":5,"lines":[]}"#), None);
    assert_eq!(difference(r#"{"payment":{"Credit":{"digits":1}}}"#, r#"{"payment":{"Card":{"digits":1}}}"#), None);
    for place in ["@", r#"{"lines":[@]}"#, r#"{"by_card":{"a":@}}"#, r#"{"payment":{"Voucher":@}}"#] {
        let with = |tags| place.replace('@', &format!(r#"{{"tags":{tags}}}"#));
        assert_eq!(difference(&with("[1,2,3,4,5,6,7,8]"), &with("[8,7,6,5,4,3,2,1]")), None, "{place}");
    }
}

#[test]
fn a_difference_names_fields_but_no_map_key_or_variant() {
    for (template, left, right, path) in [
        (r#"{"count":@}"#, "1", "2", "count"),
        (r#"{"tags":@}"#, "[1,2]", "[1,3]", "tags"),
        (r#"{"routes":[@]}"#, "[1,2]", "[2,1]", "routes"),
        (r#"{"lines":@}"#, r#"[{"tags":[1]},{}]"#, r#"[{},{"tags":[1]}]"#, "lines[0].tags"),
        (r#"{"by_card":{"4242":{"count":@}}}"#, "1", "2", "by_card.*.count"),
        (r#"{"by_card":@}"#, "{}", r#"{"4242":{}}"#, "by_card"),
        (r#"{"payment":@}"#, r#"{"Split":[1,2]}"#, r#"{"Voucher":{}}"#, "payment"),
    ] {
        assert_eq!(difference(&template.replace('@', left), &template.replace('@', right)).as_deref(), Some(path));
    }
}

#[test]
fn a_value_that_its_own_type_wrote_is_unchanged() {
    let line = Line { count: 1, tags: (0..9).collect() };
    let value = (
        (u128::MAX, 0.1_f32, 1e300, '"', (), std::ffi::CString::new("a").unwrap()),
        (BTreeMap::from([(-1, "\n\u{e9}".to_owned())]), BTreeMap::from([(true, serde_json::json!({"a\"": [1.0]}))])),
        [Payment::Cash, Payment::Split(2, 1), Payment::Card { digits: 1, holder: None }, Payment::Voucher(line)],
        Cart { routes: (0..9).map(|stop| vec![9, stop]).collect(), ..Cart::default() },
        RawValue::from_string(r#"{ "a": "\u00e9" }"#.to_owned()).unwrap(),
    );
    let reread = round_trip(&value);
    assert_eq!(reread.changed_field(), None);
}

#[test]
fn a_renamed_or_empty_field_keeps_the_values_but_a_renamed_variant_does_not() {
    for (json, keeps_values) in [
        (r#"{"cents":5,"coupon":null,"notes":[]}"#, true),
        (r#"{"method":{"Card":{"digits":1}}}"#, true),
        (r#"{"payment":{"Credit":{"digits":1}}}"#, false),
        (r#"{"method":{"Credit":{"digits":1}}}"#, false),
        (r#"{"total":5,"tip":5}"#, false),
    ] {
        assert_eq!(read::<Cart>(json).keeps_values(), keeps_values, "{json}");
    }
}

#[test]
fn a_flattened_field_is_named() {
    let difference = |left, right| read::<Flat>(left).current.difference(&read::<Flat>(right).current);
    assert_eq!(difference(r#"{"count":1}"#, r#"{"count":2}"#).as_deref(), Some("count"));
    assert_eq!(difference(r#"{"tags":[1,2,3,4,5,6]}"#, r#"{"tags":[6,5,4,3,2,1]}"#), None);
}

#[test]
fn equal_keys_have_equal_json_and_other_values_keep_theirs() {
    #[derive(Serialize)]
    #[serde(tag = "kind")]
    enum Tagged {
        Stock(HashMap<String, u8>),
    }
    #[derive(Serialize)]
    enum Seats {
        Some { ids: HashSet<u8> },
        Priced(u8, HashMap<u8, u8>),
        Row(u8, HashSet<u8>),
    }
    #[derive(Serialize)]
    struct Booking {
        #[serde(flatten)]
        seats: Seats,
    }
    #[derive(Serialize)]
    struct Merged {
        #[serde(flatten)]
        prices: HashMap<u8, u8>,
    }
    let tagged = || Payload::of_key(&Tagged::Stock((0..20).map(|key| (key.to_string(), key)).collect())).unwrap();
    let flattened = || Payload::of_key(&Booking { seats: Seats::Some { ids: (0..20).collect() } }).unwrap();
    assert!(tagged() == tagged() && flattened() == flattened());
    let prices = || HashMap::<u8, u8>::from_iter((0..20).map(|seat| (seat, seat)));
    let priced = || Payload::of_key(&Booking { seats: Seats::Priced(1, prices()) }).unwrap();
    let row = || Payload::of_key(&Booking { seats: Seats::Row(1, (0..20).collect()) }).unwrap();
    let merged = || Payload::of_key(&Merged { prices: prices() }).unwrap();
    assert!(priced() == priced() && row() == row() && merged() == merged());
    let ordered = (Flat::default(), BTreeMap::from([(2, 0), (10, 0)]), [2, 1]);
    assert_eq!(Payload::of_key(&ordered).unwrap(), Payload::written(&ordered).unwrap());
    assert_ne!(Payload::of_key(&vec![1, 2]).unwrap(), Payload::of_key(&vec![2, 1]).unwrap());
}

#[test]
fn a_key_with_flatten_keeps_its_json_if_no_collection_is_hidden() {
    #[derive(Serialize)]
    enum Leg {
        Between(u8, u8),
        Via(Stops),
        Move { to: u8, from: (u8, u8) },
    }
    #[derive(Serialize)]
    struct Stops {
        via: Vec<u8>,
    }
    #[derive(Serialize)]
    struct Route {
        stops: Vec<u8>,
        fares: BTreeMap<u8, u8>,
        #[serde(flatten)]
        leg: Leg,
    }
    for leg in [Leg::Between(4, 3), Leg::Via(Stops { via: vec![4, 3] }), Leg::Move { to: 1, from: (4, 3) }] {
        let route = Route { stops: vec![2, 1], fares: BTreeMap::from([(2, 0), (10, 0)]), leg };
        assert_eq!(Payload::of_key(&route).unwrap(), Payload::written(&route).unwrap());
    }
}

#[test]
fn the_stored_digest_is_stable() {
    assert_eq!(hex(&read::<Line>(r#"{"tags":[2,1]}"#).current.digest()[..8]), "930fec887e65bd47");
}
