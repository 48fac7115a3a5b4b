//! The limits that workers declare, with the settings of operators.

use crate::Operator;
use saga_engine::ClientError;
use saga_model::contract::LimitSize;
use saga_model::run::Timestamp;
use saga_store::LimitSetting;
use serde::Serialize;
use std::collections::BTreeMap;

/// A limit, or a key of a limit that has a setting of its own.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct LimitView {
    /// The name of the limit.
    pub name: String,
    /// The key; `None` for the limit itself.
    pub key: Option<String>,
    /// Whether the limit applies to each key separately.
    pub has_keys: bool,
    /// The size that applies.
    pub size: LimitSize,
    /// The size in the workers' code. `None` for a key, and for a limit that no worker has any more.
    pub declared: Option<LimitSize>,
    /// The operator whose setting applies, if any.
    pub changed_by: Option<String>,
    /// The time of that setting.
    #[serde(serialize_with = "saga_model::run::optional_as_text")]
    pub changed_at: Option<Timestamp>,
}

impl Operator {
    /// Lists the limits by name, each followed by its keys that have a setting. Only a principal with access to the
    /// whole store sees keys.
    ///
    /// The declarations are those of the running workers, or of all earlier ones if none is running.
    pub async fn limits(&self) -> Result<Vec<LimitView>, ClientError> {
        let store = &self.client.unrestricted().store;
        let workers = store.workers().await?;
        let mut views = BTreeMap::new();
        let mut definitions = Vec::from_iter(store.machines().await?.into_iter().map(|row| row.definition));
        definitions.retain(|row| workers.is_empty() || workers.iter().any(|worker| worker.definitions.contains(row)));
        for definition in definitions {
            // Not from the cache, because a deploy can change a limit without changing the fingerprint.
            let values = store.described(&definition).await?.as_deref().and_then(saga_model::definition::Values::read);
            for (name, notes) in values.unwrap_or_default().limits {
                let view =
                    LimitView { declared: Some(notes.size), ..LimitView::new(&name, None, notes.has_keys, notes.size) };
                views.insert((name, None), view);
            }
        }
        let settings = match store.operator_state() {
            Some(states) => states.list::<LimitSetting>().await?,
            None => Vec::new(),
        };
        for LimitSetting { limit, key, size, by, at } in settings.into_iter().map(|stored| stored.value) {
            if key.is_some() && self.access().is_limited() {
                continue;
            }
            let undeclared = LimitView::new(&limit, key.clone(), key.is_some(), size);
            let view = views.entry((limit, key)).or_insert(undeclared);
            view.size = size;
            view.changed_by = Some(by);
            view.changed_at = Some(at);
        }
        Ok(views.into_values().collect())
    }
}

impl LimitView {
    fn new(name: &str, key: Option<String>, has_keys: bool, size: LimitSize) -> LimitView {
        LimitView { name: name.to_owned(), key, has_keys, size, declared: None, changed_by: None, changed_at: None }
    }
}
