//! Warns if another worker of the store has described a registered saga under another Rust path.
//!
//! Usually a package or a module has been renamed, or two programs include one module. An unrelated saga of the same
//! name looks exactly like that, so nothing but the log depends on a path.

use super::registry::Registry;
use saga_model::definition::Values;
use saga_store::DescriptionRow;

impl Registry {
    /// Logs at most one line for each saga name.
    pub(crate) fn warn_of_other_paths(&self, stored: &[DescriptionRow]) {
        for saga in self.latest_versions() {
            let name = saga.definition.name;
            let path = saga.identity.path();
            if let Some(earlier) = self.other_path(name, stored) {
                // Users' log filters match this message, so it must not change.
                warn!(
                    saga = name,
                    path,
                    earlier,
                    "this saga takes over the runs of one with another path: unless it has moved, give one of them another name"
                );
            }
        }
    }

    /// Returns a stored path of the saga `name` that none of its registered versions has.
    fn other_path(&self, name: &str, stored: &[DescriptionRow]) -> Option<String> {
        let is_known = |path: &str| {
            let is_registered = self.sagas.values().any(|saga| saga.row.saga == name && saga.identity.path() == path);
            is_registered || self.earlier_paths.contains(path)
        };
        let path_of = |row: &DescriptionRow| Some(Values::read(&row.machine)?.origin?.path);
        let same_name = stored.iter().filter(|row| row.definition.saga == name);
        let (executed, others): (Vec<_>, Vec<_>) = same_name.partition(|row| self.sagas.contains_key(&row.definition));
        if !executed.is_empty() {
            return executed.into_iter().filter_map(path_of).find(|path| !is_known(path));
        }
        // The store describes none of this worker's definitions yet, so compare with the saga's other versions. Only
        // the first worker does so: a retired version keeps its old path forever, and would cause a warning at every
        // start.
        let mut paths: Vec<String> = others.into_iter().filter_map(path_of).collect();
        if paths.iter().any(|path| is_known(path)) { None } else { paths.pop() }
    }
}
