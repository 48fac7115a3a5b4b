//! Errors about the properties `provisional`, `once`, `keeps` and `limit_key`.

use super::written;
use syn::Path;

pub(crate) const PROVISIONAL_WITHOUT_UNDO: &str = "a `provisional` step needs an undo\n\
    note: a provisional effect is undone unless the saga consumes or keeps it\n\
    help: declare `compensable(undo = ..)`, or remove `provisional`";
pub(crate) const ONCE_READ_ONLY: &str = "a `read_only` step has no effect to limit\n\
    help: declare `once(..)` on the step that has the effect";
pub(crate) const ONCE_KEY_VARIES: &str = "this `once` key can differ for the same inputs\n\
    note: it uses a clock, a random value, the environment or an unordered collection\n\
    help: use only inputs that identify the effect, such as an invoice number or a billing month";

pub(crate) fn kept_if_itself(step: &Path) -> String {
    let step = written(step);
    format!(
        "`{step}` cannot be its own condition\n\
         note: the condition would hold whenever `{step}` has an effect\n\
         help: after `if`, name the step that must also complete, or write `keeps({step})` to always keep the effect"
    )
}

pub(crate) const KEY_WITHOUT_LIMIT: &str = "`limit_key` has no effect without a limit\nhelp: add `limit = CONSTANT`";

pub(crate) const LIMIT_KEY_VARIES: &str = "this key is different each time, so the limit would never apply\n\
     help: compute it from the step's inputs, as in `limit_key = order.customer`";
