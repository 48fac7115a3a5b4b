//! The context of a run: a few pairs of text that describe the request that started it.

use crate::payload::Payload;
use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

const MAX_PAIRS: usize = 16;
const MAX_NAME_LEN: usize = 64;
const MAX_VALUE_LEN: usize = 255;

/// The names and values that a start has set with `.context(..)`, such as the user and the request ID.
///
/// `Display` writes a JSON object. `Debug` shows only the names.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct RunContext(Option<Arc<BTreeMap<String, String>>>);

impl RunContext {
    /// Returns the value with this name.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.as_ref()?.get(name).map(String::as_str)
    }

    /// Returns the names and values, sorted by name.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().flat_map(|pairs| pairs.iter()).map(|(name, value)| (name.as_str(), value.as_str()))
    }

    /// Returns whether the context has no values.
    pub fn is_empty(&self) -> bool {
        self.0.is_none()
    }

    /// Sets a value, in place of an earlier one with that name. The start checks the limits.
    pub fn insert(&mut self, name: impl Into<String>, value: impl Into<String>) {
        Arc::make_mut(self.0.get_or_insert_default()).insert(name.into(), value.into());
    }

    /// Checks the limits. The message quotes no value.
    #[doc(hidden)]
    pub fn validate(&self) -> Result<(), String> {
        let count = self.iter().count();
        if count > MAX_PAIRS {
            return Err(format!("the context has {count} values: expected at most {MAX_PAIRS}"));
        }
        for (name, value) in self.iter() {
            let is_word = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-.".contains(&byte));
            if !is_word || !(1..=MAX_NAME_LEN).contains(&name.len()) {
                return Err(format!(
                    "invalid name in the context: expected 1 to {MAX_NAME_LEN} ASCII letters, digits, `_`, `-` or `.`"
                ));
            }
            if value.len() > MAX_VALUE_LEN || value.contains(char::is_control) {
                return Err(format!(
                    "invalid `{name}` in the context: expected at most {MAX_VALUE_LEN} bytes without control characters"
                ));
            }
        }
        Ok(())
    }

    /// Reads the payload of a `context_set` entry.
    #[doc(hidden)]
    pub fn read(pairs: &Payload) -> Option<RunContext> {
        let pairs: BTreeMap<String, String> = pairs.read().ok()?;
        if pairs.is_empty() {
            return Some(RunContext(None));
        }
        Some(RunContext(Some(Arc::new(pairs))))
    }
}

impl fmt::Display for RunContext {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", serde_json::Value::from_iter(self.iter()))
    }
}

impl fmt::Debug for RunContext {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.iter().map(|(name, _)| name)).finish()
    }
}
