//! Describes why code cannot continue the runs of another revision, and how to change that.

use super::calls::Call;
use crate::definition::Definition;
use std::fmt;

/// A change that open runs would not survive.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Difference {
    change: String,
    /// The step, saga or signal that has changed.
    subject: Option<String>,
    remedy: &'static str,
}

const GUARD: &str = "raise the `version` of the saga or part that has changed, and put the change directly inside \
                     `if since(cx, N).await`, with the new version as a literal";

impl Difference {
    fn of(call: &Call, change: String, remedy: &'static str) -> Difference {
        Difference { change, subject: call.name().map(str::to_owned), remedy }
    }

    pub(super) fn added(call: &Call) -> Difference {
        Difference::of(call, format!("{call} is new to open runs"), GUARD)
    }

    pub(super) fn removed(call: &Call) -> Difference {
        let remedy = "after a rename, declare the old name with `name = \"..\"`; to remove a call, raise the `version` \
                      of its saga or part, and keep the call inside `if !since(..)`";
        Difference::of(call, format!("{call} is gone"), remedy)
    }

    pub(super) fn changed(old: &Call, new: &Call) -> Difference {
        if let (Call::Step { inputs: before, .. }, Call::Step { inputs: after, .. }) = (old, new)
            && before != after
        {
            let remedy = "after a rename, declare the old name with `#[name = \"..\"]` on the parameter; for other \
                          inputs, add a step with a new name, and choose between the two with `since`";
            let change = format!("{old} takes `({})` instead of `({})`", after.join(", "), before.join(", "));
            return Difference::of(new, change, remedy);
        }
        let remedy = "keep the old one, give the changed one a new name, and choose between the two with `since`";
        Difference::of(new, format!("{old} has another contract"), remedy)
    }

    pub(super) fn order(call: &Call, relation: &str, after: &Call) -> Difference {
        let subject = if call.name().is_some() { call } else { after };
        Difference::of(subject, format!("{call} {relation} {after}"), GUARD)
    }

    pub(super) fn older_part(part: &str, version: u32) -> Difference {
        Difference {
            change: format!("version {version} of the part `{part}` is gone"),
            subject: None,
            remedy: "keep the part and its `version`; after a rename, declare the old name with `#[part(name = \"..\")]`",
        }
    }

    pub(super) fn rescoped() -> Difference {
        Difference {
            change: "a `since` that referred to the saga's version now refers to a part's".to_owned(),
            subject: None,
            remedy: "leave it in a part without a `version`, and put the new calls in a nested part that has one",
        }
    }

    /// Names the innermost of these parts that makes the call. Each has a path and a definition.
    pub fn located_in<'a>(mut self, parts: impl Iterator<Item = (&'a str, &'a Definition)>) -> Difference {
        let Some(name) = self.subject.as_deref() else { return self };
        let callers =
            parts.filter(|(_, part)| part.step(name).is_some() || part.child(name).is_some() || part.waits_for(name));
        if let Some((path, _)) = callers.min_by_key(|(_, part)| part.nodes.len()) {
            self.change = format!("{}, in the part `{path}`", self.change);
        }
        self
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.change, self.remedy)
    }
}
