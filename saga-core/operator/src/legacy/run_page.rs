//! Deprecated methods that parse the text of history entries, because the released [`RunPage`] cannot gain fields.

use crate::{HistoryEntry, RunPage};
use saga_model::run::RunId;

impl RunPage {
    /// Returns the trace ID of the run, if it has one.
    #[doc(hidden)]
    pub fn trace_id(&self) -> Option<&str> {
        self.moments.iter().find(|entry| entry.kind == "traced")?.words.rsplit(' ').next()
    }

    /// Returns the related runs other than the parent and the children, each with its relation: `previous turn`,
    /// `next turn` or `started by this run`.
    #[doc(hidden)]
    pub fn related(&self) -> Vec<(&'static str, RunId)> {
        let related = |entry: &HistoryEntry| {
            let relation = match entry.kind.as_str() {
                "turn_began" => "previous turn",
                "began_again" => "next turn",
                "detached" => "started by this run",
                _ => return None,
            };
            // The descriptions of these entries end with the run ID.
            Some((relation, entry.words.rsplit(' ').next()?.parse().ok()?))
        };
        self.moments.iter().filter_map(related).collect()
    }
}
