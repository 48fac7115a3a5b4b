//! Tests of the search for unread parts.

use super::{FullReader, Unread};
use crate::journaled::Journaled;
use crate::payload::Payload;
use serde::{Deserialize, Serialize};
use std::collections::{HashMap, HashSet};

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct Cart {
    #[serde(alias = "cents")]
    total: u64,
    #[serde(alias = "items")]
    lines: Vec<Line>,
    by_card: HashMap<String, Line>,
    payment: Option<Payment>,
    regions: Vec<Region>,
    rate: f64,
    #[serde(skip_deserializing)]
    summary: String,
    #[serde(skip_serializing)]
    #[allow(dead_code, reason = "a field that is being removed")]
    voucher: Option<String>,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct Line {
    #[serde(alias = "quantity")]
    count: u32,
    tags: HashSet<u8>,
}

#[derive(Serialize, Deserialize)]
enum Payment {
    #[serde(alias = "Credit")]
    Card { digits: u32 },
}

#[derive(Serialize, Deserialize)]
enum Region {
    #[serde(alias = "Uk")]
    Eu,
    #[serde(other)]
    Elsewhere,
}

fn unread<T: Journaled>(json: &str) -> Option<String> {
    FullReader::of::<T>().0(&Payload::from_bytes(json.as_bytes()), &[]).map(|unread| unread.describe(false))
}

fn unknown(field: &str) -> Option<String> {
    Some(format!("it has the unknown field `{field}`"))
}

#[test]
fn other_names_notations_and_orders_are_read_in_full() {
    for json in [
        r#"{"cents":5,"items":[{"quantity":1,"tags":[8,7,6,5,4,3,2,1,1]}]}"#,
        r#"{"payment":{"Credit":{"digits":1}},"regions":["Uk","Us"]}"#,
        r#"{ "rate": 1, "by_card": {"\u0061": {}} }"#,
        r#"{"summary":"two lines","voucher":"SPRING"}"#,
    ] {
        assert_eq!(unread::<Cart>(json), None, "{json}");
    }
}

#[test]
fn an_unknown_field_counts_unless_it_is_null() {
    assert_eq!(unread::<Cart>(r#"{"coupon":null,"lines":[{"room":null}]}"#), None);
    for (json, field) in [
        (r#"{"gift":false}"#, "gift"),
        (r#"{"shard":0}"#, "shard"),
        (r#"{"cents":5,"tip":5}"#, "tip"),
        (r#"{"mode":{"Express":{}}}"#, "mode"),
        (r#"{"only":[]}"#, "only"),
        (r#"{"seats":{"12A":null}}"#, "seats"),
        (r#"{"items":[{"count":1},{"shard":0}]}"#, "shard"),
        (r#"{"by_card":{"4242":{"limits":{"anna":1}}}}"#, "limits"),
        (r#"{"payment":{"Card":{"digits":1,"holder":"anna"}}}"#, "holder"),
    ] {
        assert_eq!(unread::<Cart>(json), unknown(field), "{json}");
    }
}

#[test]
fn an_unknown_field_is_found_through_flatten_and_in_tagged_and_untagged_enums() {
    #[derive(Serialize, Deserialize)]
    struct Flat {
        #[serde(flatten)]
        line: Line,
    }
    #[derive(Serialize, Deserialize)]
    #[serde(tag = "kind")]
    enum Item {
        Room { floor: u8 },
        Car,
    }
    #[derive(Serialize, Deserialize)]
    #[serde(untagged)]
    enum Refund {
        Full { order: u8 },
    }
    assert_eq!(unread::<Flat>(r#"{"quantity":1,"colour":"red"}"#), unknown("colour"));
    assert_eq!(unread::<Refund>(r#"{"order":1,"only_cents":5}"#), unknown("only_cents"));
    let (room, car) = (r#"{"kind":"Room","floor":7}"#, r#"{"kind":"Car","floor":7}"#);
    assert_eq!(unread::<Vec<Item>>(&format!("[{room},{car}]")), unknown("floor"));
    assert_eq!(unread::<Vec<Item>>(&format!("[{car},{room}]")), unknown("floor"));
}

#[test]
fn a_flattened_map_reads_any_field() {
    #[derive(Serialize, Deserialize)]
    struct Paid {
        cents: u64,
        #[serde(flatten)]
        other: serde_json::Map<String, serde_json::Value>,
    }
    assert_eq!(unread::<Paid>(r#"{"card":{"brand":"visa"},"cents":5}"#), None);
}

#[test]
fn many_renamed_fields_neither_count_as_unread_nor_hide_an_unknown_one() {
    let entries = String::from_iter((0..200).map(|key| format!(r#""{key}":{{"quantity":{key}}},"#)));
    for (last, expected) in [("{}", None), (r#"{"shard":0}"#, unknown("shard"))] {
        assert_eq!(unread::<HashMap<String, Line>>(&format!(r#"{{{entries}"last":{last}}}"#)), expected);
    }
}

#[test]
fn known_fields_with_the_same_name_and_value_do_not_hide_an_unknown_one() {
    let lines = [r#"{"count":1}"#; 20].join(",");
    let json = format!(r#"{{"lines":[{lines}],"payment":{{"Card":{{"digits":4,"count":1}}}}}}"#);
    assert_eq!(unread::<Cart>(&json), unknown("count"));
}

#[test]
fn no_description_has_a_value_or_a_field_of_a_redacted_one() {
    assert!(!unread::<Cart>(r#"{"payment":"SECRET"}"#).unwrap().contains("SECRET"));
    let field = Unread::Field { input: "card", name: "4242".to_owned() };
    assert_eq!(field.describe(true), "`card` has an unknown field");
}
