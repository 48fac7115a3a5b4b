//! Tests of the list of families, and of typed access to registers.
#![allow(clippy::unwrap_used, reason = "tests")]

use super::families::{self, ALERT, FIGURE, INCIDENT, LIMIT, LIMIT_QUEUE, ONCE_CLAIM, OPERATOR_STATE};
use super::{Family, RegisterStore};
use crate::{StoreError, StoreFuture};
use serde::Serialize;
use std::collections::BTreeMap;
use std::future::ready;
use std::sync::Mutex;

/// Registers in memory that log the calls to them.
#[derive(Default)]
struct Table {
    texts: Mutex<BTreeMap<String, String>>,
    calls: Mutex<Vec<&'static str>>,
}

impl Table {
    fn set(&self, family: &Family, suffix: &str, text: &str) {
        self.texts.lock().unwrap().insert(family.name(suffix), text.to_owned());
    }

    fn texts(&self) -> Vec<String> {
        self.texts.lock().unwrap().values().cloned().collect()
    }

    fn take_calls(&self) -> Vec<&'static str> {
        std::mem::take(&mut self.calls.lock().unwrap())
    }
}

impl RegisterStore for Table {
    fn registers_from(&self, from: &str, limit: u32) -> StoreFuture<'_, Vec<(String, String)>> {
        self.calls.lock().unwrap().push("read");
        let mut texts = self.texts.lock().unwrap().clone();
        Box::pin(ready(Ok(texts.split_off(from).into_iter().take(limit as usize).collect())))
    }

    fn swap_register(&self, name: &str, expected: Option<String>, value: Option<String>) -> StoreFuture<'_, bool> {
        self.calls.lock().unwrap().push("swap");
        let mut texts = self.texts.lock().unwrap();
        let is_expected = texts.get(name) == expected.as_ref();
        if is_expected {
            texts.remove(name);
            texts.extend(value.map(|text| (name.to_owned(), text)));
        }
        Box::pin(ready(Ok(is_expected)))
    }
}

#[test]
fn only_the_kinds_of_operator_state_extend_another_prefix() {
    for (index, family) in families::ALL.iter().enumerate() {
        for (other_index, other) in families::ALL.iter().enumerate() {
            if index != other_index && other.prefix.starts_with(family.prefix) {
                assert_eq!(*family, OPERATOR_STATE, "a listing would include `{}`", other.prefix);
            }
        }
    }
}

#[test]
fn every_declared_family_is_in_the_list() {
    assert_eq!(include_str!("families.rs").matches(": Family =").count(), families::ALL.len());
}

#[tokio::test]
async fn an_update_starts_over_after_a_concurrent_write() {
    let table = Table::default();
    let add_one = |value: &mut Option<u32>| {
        if value.is_none() {
            table.set(&FIGURE, "a", "10");
        }
        *value = Some(value.unwrap_or(0) + 1);
    };
    FIGURE.register(&table, "a").update(add_one).await.unwrap();
    assert_eq!(table.texts(), ["11"]);
    assert_eq!(table.take_calls(), ["read", "swap", "read", "swap"]);
}

#[tokio::test]
async fn only_a_rewrite_stores_an_unchanged_value() {
    let table = Table::default();
    table.set(&FIGURE, "a", "1");
    let register = FIGURE.register::<u32>(&table, "a");
    register.update(|_| ()).await.unwrap();
    assert_eq!(table.take_calls(), ["read"]);
    register.rewrite(|_| ()).await.unwrap();
    assert_eq!(table.take_calls(), ["read", "swap"]);
}

#[tokio::test]
async fn an_unreadable_value_is_replaced_or_reported_as_its_family_declares() {
    let table = Table::default();
    table.set(&FIGURE, "a", "damaged");
    table.set(&ONCE_CLAIM, "a", "damaged");
    FIGURE.register::<u32>(&table, "a").rewrite(|value| *value += 1).await.unwrap();
    let refused = ONCE_CLAIM.register::<u32>(&table, "a").rewrite(|value| *value += 1).await;
    assert!(matches!(refused, Err(StoreError::NotAStore(text)) if text.contains("the register `once a`")));
    assert_eq!(table.texts(), ["1", "damaged"]);
}

#[tokio::test]
async fn a_sweep_deletes_obsolete_values_and_treats_unreadable_ones_as_their_family_declares() {
    for (family, kept) in [(&ALERT, vec!["2", "damaged", "1"]), (&LIMIT_QUEUE, vec!["2", "1"])] {
        let table = Table::default();
        for (suffix, text) in [("a", "1"), ("b", "2"), ("c", "damaged")] {
            table.set(family, suffix, text);
        }
        table.set(&ONCE_CLAIM, "of another family", "1");
        family.sweep(&table, None, |value: u32| ready(Ok(value == 1))).await.unwrap();
        assert_eq!(table.texts(), kept);
    }
}

#[test]
fn a_family_keeps_the_order_of_its_json_keys() {
    #[derive(Serialize)]
    struct Value {
        b: u8,
        a: u8,
    }
    let table = Table::default();
    let value = Value { b: 1, a: 2 };
    assert_eq!(INCIDENT.register(&table, "x").encode(&value).unwrap(), serde_json::json!(value).to_string());
    assert_eq!(LIMIT.register(&table, "x").encode(&value).unwrap(), r#"{"b":1,"a":2}"#);
}
