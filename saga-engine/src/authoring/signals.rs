//! Messages that a run can wait for, and the value by which a wait chooses among them.

use saga_model::journaled::Journaled;
use serde::Serialize;
use std::time::Duration;

/// A message that a saga can wait for. Derive it: `#[derive(Signal)]`; `#[signal(name = "..")]` gives it another name.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a signal",
    label = "add `#[derive(typed_sagas::Signal)]` to it, with serde's Serialize and Deserialize"
)]
pub trait Signal: Journaled + Send + 'static {
    /// Its name in the journal and the inbox.
    const NAME: &'static str;

    /// What its type says for people. Written by the derive.
    #[doc(hidden)]
    const FORM: SignalForm = SignalForm::NONE;

    /// Whether it may be a rejection. Written by the derive.
    #[doc(hidden)]
    const MAY_SAY_NO: bool = false;

    /// The value by which waits choose, as JSON. Written by the derive.
    #[doc(hidden)]
    fn chosen_by(&self) -> Option<String> {
        None
    }
}

/// What `#[signal(..)]` and the doc comments of a signal say. Used by generated code.
#[derive(Debug, Clone, Copy)]
pub struct SignalForm {
    /// Who is asked for it.
    pub ask: Option<&'static str>,
    /// How often they are reminded.
    pub remind: Option<Duration>,
    /// Whether a second person has to agree.
    pub two_people: bool,
    /// The field by which waits choose.
    pub matching: Option<&'static str>,
    /// The type, its variants and its fields by their paths, each with its doc comment.
    pub docs: &'static [(&'static str, &'static str)],
}

impl SignalForm {
    /// It says nothing.
    pub const NONE: SignalForm = SignalForm { ask: None, remind: None, two_people: false, matching: None, docs: &[] };
}

/// A signal of which a wait can choose by one of its fields, see [`SignalWait::matching`](crate::authoring::SignalWait::matching). Derive it with the signal:
/// `#[signal(matching = approver)]`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` does not say by which field a wait can choose",
    label = "add `#[signal(matching = field)]` to it, with one of its fields"
)]
pub trait Matching: Signal {
    /// The type of that field.
    type Field: Serialize;
}

/// A value by which waits choose, as it is compared.
pub fn compared<T: Serialize + ?Sized>(value: &T) -> String {
    serde_json::to_string(value).unwrap_or_else(|error| error.to_string())
}
