//! Gives configured values the `'static` lifetime of declared ones.
//!
//! Each distinct value is leaked once, so starting engines repeatedly, as the simulator does, uses no more memory.

use saga_model::contract::StepContract;
use saga_model::definition::{Definition, Node};
use std::sync::{Mutex, PoisonError};

pub(super) static OWNERS: Pool<String> = Pool::new();
pub(super) static CONTRACTS: Pool<StepContract> = Pool::new();
pub(super) static NODES: Pool<Vec<Node>> = Pool::new();
pub(super) static DEFINITIONS: Pool<Definition> = Pool::new();

pub(super) struct Pool<T: 'static>(Mutex<Vec<&'static T>>);

impl<T: PartialEq> Pool<T> {
    const fn new() -> Self {
        Pool(Mutex::new(Vec::new()))
    }

    pub(super) fn intern(&self, value: T) -> &'static T {
        let mut values = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = values.iter().copied().find(|known| **known == value) {
            return known;
        }
        let leaked = &*Box::leak(Box::new(value));
        values.push(leaked);
        leaked
    }

    /// Returns `original` if it equals `value`, so that only changed values are kept.
    pub(super) fn replace(&self, original: &'static T, value: T) -> &'static T {
        if *original == value { original } else { self.intern(value) }
    }
}
