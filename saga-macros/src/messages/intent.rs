//! The errors about declared intent.

pub(crate) const PROVISIONAL_WITHOUT_UNDO: &str = "a `provisional` step needs an undo\n\
    note: a provisional effect is undone unless the saga consumes or keeps it\n\
    help: declare `compensable(undo = ..)`, or remove `provisional`";
pub(crate) const ONCE_READ_ONLY: &str = "a `read_only` step has no effect to limit\n\
    help: declare `once(..)` on the step that has the effect";
