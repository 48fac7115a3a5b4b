//! The errors about declared intent.

pub(crate) const PROVISIONAL_WITHOUT_UNDO: &str = "a `provisional` step needs an undo\n\
    note: a provisional effect is undone unless the saga consumes or keeps it\n\
    help: declare `compensable(undo = ..)`, or remove `provisional`";
pub(crate) const ONCE_READ_ONLY: &str = "a `read_only` step has no effect to limit\n\
    help: declare `once(..)` on the step that has the effect";
pub(crate) const ONCE_KEY_VARIES: &str = "this `once` key can differ for the same inputs\n\
    note: it uses a clock, a random value, the environment or an unordered collection\n\
    help: use only inputs that identify the effect, such as an invoice number or a billing month";
