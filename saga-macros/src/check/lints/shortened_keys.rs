//! Lint for a step, an undo or a check that identifies its request by a truncated or hashed key.

use super::key_flow::{Origin, Role, Sent, Use};
use crate::lint::Warning;
use crate::messages;
use proc_macro2::Span;

/// Returns the warning for a function that shortens its key. A hash is accepted if the whole key is sent too, because
/// it may be a signature.
///
/// `needs_key` means that nothing else identifies the request. A truncated key is then reported even if it is only sent
/// in a description.
pub(in crate::check) fn find(sent: &Sent, needs_key: bool) -> Option<(Span, Warning)> {
    let truncated = sent.uses.iter().find_map(|used| {
        let cut = used.key.cut?;
        let is_harmless = match used.key.role {
            Role::Identity => false,
            Role::Metadata | Role::Description if !needs_key => true,
            _ => sent.whole().any(|whole| is_the_key(whole, used, cut.part.is_some())),
        };
        (!is_harmless).then_some((cut.at, messages::KEY_TRUNCATED))
    });
    truncated.or(sent.hashed.filter(|_| sent.whole().next().is_none()).map(|at| (at, messages::KEY_HASHED)))
}

/// Returns whether `whole`, rather than `cut`, identifies the request.
///
/// The key with the greater role wins. `whole` wins a tie if it is an earlier argument of the same call. It also wins a
/// tie if `cut` is a segment of a split key with no known role, because a segment such as the run ID has other uses.
fn is_the_key(whole: &Use, cut: &Use, is_part: bool) -> bool {
    let is_earlier = whole.call == cut.call && whole.argument < cut.argument;

    let wins_a_tie = whole.key.origin != Origin::Context && (is_earlier || is_part && cut.key.role == Role::Unknown);
    whole.key.role >= Role::Unknown && (whole.key.role > cut.key.role || whole.key.role == cut.key.role && wins_a_tie)
}
