//! Typed access to registers: a [`Register`] is one of them, and a [`Family`] is all that have the same purpose.

use super::{RegisterPage, RegisterStore, any_with_prefix, read};
use crate::{StoreError, StoreFuture};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::fmt::Display;
use std::marker::PhantomData;

/// The registers that have the same purpose. [`families`](super::families) declares all of them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Family {
    /// The start of every name in the family. If the family has only one register, this is its name.
    pub prefix: &'static str,
    /// The way in which values are written.
    pub format: Format,
    /// The treatment of a value that is damaged, or that a later release has written in a form unknown to this one.
    pub if_unreadable: IfUnreadable,
}

/// The way in which a value is written. It must not change, because a swap compares texts, not values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    /// JSON, written by way of a `serde_json::Value`, which sorts the keys of objects.
    Json,
    /// JSON, with the fields of a struct in the order of their declaration.
    JsonInFieldOrder,
    /// A text that the family's owner writes and parses, with [`Register::swap_text`] and [`Register::read_text`].
    Custom,
}

/// The treatment of a value that cannot be deserialized.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum IfUnreadable {
    /// The register counts as absent, and the next write replaces it.
    Default,
    /// Reading the register fails. A listing leaves it out, so no sweep removes it.
    Error,
    /// A listing deletes the register.
    Delete,
    /// A listing leaves the register out, so no sweep removes it. Read by its name, it counts as absent.
    Skip,
}

/// One register, whose value is a `T`.
pub struct Register<'a, T> {
    store: &'a dyn RegisterStore,
    family: &'static Family,
    name: String,
    value: PhantomData<fn() -> T>,
}

/// The content of a register at the time of a read.
#[derive(Debug)]
pub struct Stored<T> {
    /// The text that a swap has to expect. `None` if the register is absent.
    pub text: Option<String>,
    /// `None` if the register is absent, or is unreadable and counts as absent.
    pub value: Option<T>,
}

/// A readable register in a listing.
#[derive(Debug)]
pub struct Listed<T> {
    /// The full name.
    pub name: String,
    /// The text that a swap has to expect.
    pub text: String,
    /// The deserialized text.
    pub value: T,
}

/// A register that cannot be deserialized, in a family with [`IfUnreadable::Error`].
#[derive(Debug, thiserror::Error)]
#[error("cannot deserialize the register `{name}`: {error}")]
pub struct Unreadable {
    name: String,
    error: serde_json::Error,
}

impl<'a, T> Register<'a, T> {
    /// Returns the full name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the text, or `None` if the register is absent.
    pub async fn read_text(&self) -> Result<Option<String>, StoreError> {
        read(self.store, &self.name).await
    }

    /// Like [`Register::swap`], for a value that is already encoded.
    pub fn swap_text(&self, expected: Option<String>, text: Option<String>) -> StoreFuture<'a, bool> {
        self.store.swap_register(&self.name, expected, text)
    }

    /// Deletes the register if it still has this text, and returns whether it did.
    pub fn delete(&self, text: String) -> StoreFuture<'a, bool> {
        self.swap_text(Some(text), None)
    }
}

impl<T: DeserializeOwned> Register<'_, T> {
    /// Reads the register, in one call to the store.
    pub async fn read(&self) -> Result<Stored<T>, StoreError> {
        let text = self.read_text().await?;
        self.decode(text).map_err(|unreadable| StoreError::NotAStore(unreadable.to_string()))
    }

    /// Deserializes a text of this register, and applies the family's policy if that fails.
    pub fn decode(&self, text: Option<String>) -> Result<Stored<T>, Unreadable> {
        let value = match text.as_deref().map(serde_json::from_str) {
            Some(Ok(value)) => Some(value),
            Some(Err(error)) if self.family.if_unreadable == IfUnreadable::Error => {
                return Err(Unreadable { name: self.name.clone(), error });
            }
            Some(Err(_)) | None => None,
        };
        Ok(Stored { text, value })
    }
}

impl<'a, T: Serialize> Register<'a, T> {
    /// Returns the text with which the register stores a value.
    pub fn encode(&self, value: &T) -> Result<String, StoreError> {
        let text = match self.family.format {
            Format::Json => serde_json::to_value(value).map(|json| json.to_string()),
            Format::JsonInFieldOrder | Format::Custom => serde_json::to_string(value),
        };
        text.map_err(|error| StoreError::Unavailable(error.to_string()))
    }

    /// Stores `value` if the register has the `expected` text, and returns whether it did. `None` stands for an absent
    /// register, and must not be passed for both.
    pub fn swap(&self, expected: Option<String>, value: Option<&T>) -> StoreFuture<'a, bool> {
        match value.map(|value| self.encode(value)).transpose() {
            Ok(text) => self.swap_text(expected, text),
            Err(error) => Box::pin(std::future::ready(Err(error))),
        }
    }
}

impl<T: Serialize + DeserializeOwned> Register<'_, T> {
    /// Applies `change` to the value, and returns its result. It starts over if another worker writes first.
    ///
    /// `None` stands for an absent register. If `change` leaves the value as it was, nothing is written.
    pub async fn update<R>(&self, mut change: impl FnMut(&mut Option<T>) -> R) -> Result<R, StoreError>
    where
        T: Clone + PartialEq,
    {
        loop {
            let Stored { text, value: before } = self.read().await?;
            let mut value = before.clone();
            let result = change(&mut value);
            if value == before || self.swap(text, value.as_ref()).await? {
                return Ok(result);
            }
        }
    }

    /// Like [`Register::update`], but starts from the default if there is no value, and always writes.
    pub async fn rewrite(&self, mut change: impl FnMut(&mut T)) -> Result<(), StoreError>
    where
        T: Default,
    {
        loop {
            let Stored { text, value } = self.read().await?;
            let mut value = value.unwrap_or_default();
            change(&mut value);
            if self.swap(text, Some(&value)).await? {
                return Ok(());
            }
        }
    }
}

impl Family {
    /// Returns the name that consists of the prefix and `suffix`.
    pub fn name(&self, suffix: impl Display) -> String {
        format!("{}{suffix}", self.prefix)
    }

    /// Returns the register whose name consists of the prefix and `suffix`.
    pub fn register<'a, T>(&'static self, store: &'a dyn RegisterStore, suffix: impl Display) -> Register<'a, T> {
        self.named(store, self.name(suffix))
    }

    /// Returns the register of a family that has only one.
    pub fn single<'a, T>(&'static self, store: &'a dyn RegisterStore) -> Register<'a, T> {
        self.named(store, self.prefix.to_owned())
    }

    /// Returns the register with this full name.
    pub fn named<'a, T>(&'static self, store: &'a dyn RegisterStore, name: String) -> Register<'a, T> {
        debug_assert!(name.starts_with(self.prefix), "`{name}` is not in the family `{}`", self.prefix);
        Register { store, family: self, name, value: PhantomData }
    }

    /// Returns whether the family has a register. Ask this before reading a page of a family that is usually empty: the
    /// store fills the page with the registers that sort after it, which can be large.
    pub async fn has_any(&self, store: &dyn RegisterStore) -> Result<bool, StoreError> {
        any_with_prefix(store, self.prefix).await
    }

    /// Reads the page that starts at the name `from`, or the first one.
    pub async fn page(&self, store: &dyn RegisterStore, from: Option<&str>) -> Result<RegisterPage, StoreError> {
        RegisterPage::read(store, self.prefix, from).await
    }

    /// Deserializes the names and texts of a listing, and leaves out the unreadable ones. It calls the store only to
    /// delete those, in a family with [`IfUnreadable::Delete`].
    pub async fn decode_all<T: DeserializeOwned>(
        &self,
        store: &dyn RegisterStore,
        entries: Vec<(String, String)>,
    ) -> Result<Vec<Listed<T>>, StoreError> {
        self.decode_valid(store, entries, |_| true).await
    }

    /// Like [`Family::decode_all`], but a register also counts as unreadable unless it `is_valid`.
    pub async fn decode_valid<T: DeserializeOwned>(
        &self,
        store: &dyn RegisterStore,
        entries: Vec<(String, String)>,
        is_valid: impl Fn(&Listed<T>) -> bool,
    ) -> Result<Vec<Listed<T>>, StoreError> {
        let mut readable = Vec::new();
        for (name, text) in entries {
            let (name, text) = match serde_json::from_str(&text) {
                Ok(value) => {
                    let listed = Listed { name, text, value };
                    if is_valid(&listed) {
                        readable.push(listed);
                        continue;
                    }
                    (listed.name, listed.text)
                }
                Err(_) => (name, text),
            };
            if self.if_unreadable == IfUnreadable::Delete {
                store.swap_register(&name, Some(text), None).await?;
            }
        }
        Ok(readable)
    }

    /// Deletes the obsolete registers of one page, one after the other, and returns the name at which the next page
    /// starts. A register that changes meanwhile stays. An empty family costs one small read.
    pub async fn sweep<T, F>(
        &self,
        store: &dyn RegisterStore,
        from: Option<&str>,
        mut is_obsolete: impl FnMut(T) -> F,
    ) -> Result<Option<String>, StoreError>
    where
        T: DeserializeOwned,
        F: Future<Output = Result<bool, StoreError>>,
    {
        if !self.has_any(store).await? {
            return Ok(None);
        }
        let page = self.page(store, from).await?;
        for Listed { name, text, value } in self.decode_all(store, page.entries).await? {
            if is_obsolete(value).await? {
                store.swap_register(&name, Some(text), None).await?;
            }
        }
        Ok(page.next)
    }
}
