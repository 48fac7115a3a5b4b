//! One authenticated request, as its handler sees it.

use crate::problem::{Kind, Problem};
use saga_core::RunId;
use saga_core::operator::{IdempotencyKey, Operator};
use std::collections::HashMap;
use uuid::Uuid;

pub(crate) struct Call {
    pub(crate) operator: Operator,
    /// The parameters in the path.
    pub(crate) path: HashMap<String, String>,
    pub(crate) key: Option<IdempotencyKey>,
}

impl Call {
    pub(crate) fn text(&self, name: &str) -> &str {
        self.path.get(name).map_or("", String::as_str)
    }

    fn parsed<T>(&self, name: &str, expected: &str, parse: impl Fn(&str) -> Option<T>) -> Result<T, Problem> {
        let invalid =
            || Problem::new(Kind::NOT_FOUND, format!("there is no such {name}: expected {expected} in the path"));
        parse(self.text(name)).ok_or_else(invalid)
    }

    pub(crate) fn id(&self, name: &str) -> Result<Uuid, Problem> {
        self.parsed(name, "a UUID", |text| Some(text.parse::<uuid::fmt::Hyphenated>().ok()?.into_uuid()))
    }

    pub(crate) fn number(&self, name: &str) -> Result<u32, Problem> {
        self.parsed(name, "a number", |text| text.parse().ok())
    }

    pub(crate) fn run(&self) -> Result<RunId, Problem> {
        self.id("run").map(RunId)
    }

    /// Like [`Call::run`], but follows an endless saga to its latest turn, as a handle in Rust does.
    pub(crate) async fn latest_turn(&self) -> Result<RunId, Problem> {
        Ok(self.operator.latest_turn(self.run()?).await?)
    }
}
