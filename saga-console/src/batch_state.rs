//! What is remembered of batches between two requests: the lists that people looked at, and the batches that this
//! server works off. Decides that what is frozen is what was seen.

use saga_core::RunId;
use saga_core::operator::{BatchAction, Operator};
use std::collections::{BTreeSet, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use uuid::Uuid;

/// How many lists are remembered between the look at them and the word that confirms them. Whoever comes too late looks
/// once more.
const REMEMBERED: usize = 16;

pub(crate) type Items = Vec<(RunId, Option<u32>)>;

/// Lists that somebody looked at: what is frozen is what was seen, not what is there a minute later.
#[derive(Clone, Default)]
pub(crate) struct Prepared(Arc<Mutex<VecDeque<List>>>);

#[derive(Clone)]
pub(crate) struct List {
    pub(crate) id: Uuid,
    pub(crate) by: String,
    pub(crate) action: BatchAction,
    pub(crate) items: Items,
}

impl Prepared {
    fn lists(&self) -> MutexGuard<'_, VecDeque<List>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn keep(&self, list: List) {
        let mut lists = self.lists();
        lists.push_back(list);
        if lists.len() > REMEMBERED {
            lists.pop_front();
        }
    }

    /// A list stays until a batch has it: whoever mistypes a word confirms the same runs.
    pub(crate) fn seen(&self, id: Uuid, operator: &Operator) -> Option<List> {
        self.lists().iter().find(|list| list.id == id && operator.is_self(&list.by)).cloned()
    }

    /// Whether it was still there: of two who send the same list, one is first.
    pub(crate) fn take(&self, id: Uuid) -> bool {
        let mut lists = self.lists();
        let place = lists.iter().position(|list| list.id == id);
        place.and_then(|place| lists.remove(place)).is_some()
    }
}

/// The batches that this server works off.
#[derive(Clone, Default)]
pub(crate) struct InHand(Arc<Mutex<BTreeSet<Uuid>>>);

impl InHand {
    pub(crate) fn batches(&self) -> MutexGuard<'_, BTreeSet<Uuid>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
