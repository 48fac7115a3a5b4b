//! The errors about declared intent.

pub(crate) const PROVISIONAL_WITHOUT_UNDO: &str = "a `provisional` step needs an undo\n\
    note: a provisional effect is undone unless the saga consumes or keeps it\n\
    help: declare `compensable(undo = ..)`, or remove `provisional`";
