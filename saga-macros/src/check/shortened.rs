//! Decides whether a step, an undo or a check identifies its request by a truncated or hashed key.

use super::sent::{Origin, Role, Sent, Use};
use crate::lint::Warning;
use crate::messages;
use proc_macro2::Span;

/// The warning about a function that shortens its key. A hash beside the whole key may be a signature.
///
/// `needs_key` says that nothing else identifies the request, so that even a description with a part of the key must.
pub(super) fn find(sent: &Sent, needs_key: bool) -> Option<(Span, Warning)> {
    let truncated = sent.uses.iter().find_map(|used| {
        let cut = used.key.cut?;
        let is_harmless = match used.key.role {
            Role::Identity => false,
            Role::Metadata | Role::Description if !needs_key => true,
            _ => sent.whole().any(|whole| is_the_key(whole, used, cut.part.is_some())),
        };
        (!is_harmless).then_some((cut.at, messages::KEY_IN_PART))
    });
    truncated.or(sent.hashed.filter(|_| sent.whole().next().is_none()).map(|at| (at, messages::KEY_HASHED)))
}

/// Whether `whole`, rather than `cut`, identifies the request.
///
/// Where their names do not tell, the earlier argument of a call does. A part between separators, such as the run's ID,
/// has uses of its own, so beside it the whole key may be anywhere.
fn is_the_key(whole: &Use, cut: &Use, is_part: bool) -> bool {
    let is_earlier = whole.call == cut.call && whole.argument < cut.argument;

    let wins_a_tie = whole.key.origin != Origin::Context && (is_earlier || is_part && cut.key.role == Role::Unknown);
    whole.key.role >= Role::Unknown && (whole.key.role > cut.key.role || whole.key.role == cut.key.role && wins_a_tie)
}
