//! The non-blocking review about a saga that may execute the runs of a namesake.

use crate::contract::Class;
use crate::definition::SuspectedNamesake;
use crate::exchange::FailureReport;
use crate::journal::{Entry, ReviewKind};
use crate::run::CallNumber;

/// The code of the review.
pub const NAME_REUSED: &str = "name_reused";

/// Returns the call, the number and the report of the review that `entry` opens.
///
/// `own` is the path of the saga that is executed. `unreported` returns the namesake that a call has to report, if any.
pub fn review(
    entry: &Entry,
    own: &str,
    unreported: impl FnOnce(CallNumber) -> Option<SuspectedNamesake>,
) -> Option<(CallNumber, u32, FailureReport)> {
    // Not at the intent: a new run may still turn out to be a repeated start, and never be stored. If the first attempt
    // is left in doubt, another attempt or a blocking review follows.
    let (Entry::StepDone { call, .. } | Entry::AttemptStarted { call, .. }) = *entry else { return None };
    let SuspectedNamesake { path, since } = unreported(call)?;
    let message = format!(
        "`{own}` and `{path}` have one name, but act on different environments. Since {since}, one may have executed \
         the runs or schedules of the other. If the saga has only moved or been replaced, close this review. Otherwise \
         give one of them another `name`, and check the effects of all runs of this name"
    );
    Some((call, ReviewKind::FOR_NAMESAKE, FailureReport::internal(Class::Unknown, NAME_REUSED, message)))
}
