//! The change from one turn of an endless saga to the next, in the memory store.

use super::state::{Item, Runs};
use crate::{Append, NewRun, Refused, Write, Written, limits, rules};
use saga_model::run::Timestamp;

impl Runs {
    pub(super) fn begin_again(&mut self, append: Append, next: NewRun, now: Timestamp) -> Result<Written, Refused> {
        let (ended, run) = (append.run, next.run);
        limits::new(&next)?;
        let written = self.write(Write::Append(append), now)?;
        let held = self.runs.get_mut(&ended).ok_or(Refused::NoSuchRun(ended))?;
        let (tenant, key, inbox_last) = (held.row.tenant.clone(), held.row.key.clone(), held.row.inbox_last);
        held.row.key = rules::retired_key(&key, ended);
        self.keys.remove(&(tenant.clone(), key.clone()));
        self.keys.insert((tenant.clone(), held.row.key.clone()), ended);
        let unread: Vec<Item> =
            held.inbox.extract_if(.., |item| item.taken.is_none() && item.kind.signal().is_some()).collect();
        self.sent_once.extend(
            held.inbox.iter().filter_map(|item| Some(((tenant.clone(), key.clone(), item.once.clone()?), ended))),
        );
        let now = now.max(held.row.updated);
        self.write(Write::Create(NewRun { key, ..next }), now)?;
        let held = self.runs.get_mut(&run).ok_or(Refused::NoSuchRun(run))?;
        (held.inbox, held.row.inbox_last) = (unread, inbox_last);
        Ok(written)
    }
}
