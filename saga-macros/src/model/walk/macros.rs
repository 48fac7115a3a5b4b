//! Walks macro invocations, other than awaited branching macros.

use super::Walk;
use crate::messages;
use crate::model::branches::{Branches, has_syntax_error, is_first};
use crate::model::graph::{Frontier, Returned};
use crate::source::checked_flow_effect;
use crate::syntax::{FlowEffect, ends_in, flow_effect, mentions, mentions_any};
use quote::quote;
use syn::Macro;

impl Walk<'_> {
    pub(super) fn macro_call(&mut self, mac: &Macro, from: Frontier) -> Frontier {
        if mentions_any(mac.tokens.clone(), &["await", self.handle]) {
            match Branches::of(mac, self.handle) {
                Some(Ok(_)) => self.inline_errors.instead_of(mac, &mac.path, messages::branches_not_awaited(&mac.path)),
                Some(Err(_)) if has_syntax_error(mac) => self.has_syntax_error = true,
                // `first!` can expand even with one branch. Keep the invocation, so that an editor can infer the types
                // in that branch.
                // The three tokens are the handle, a comma and the block.
                Some(Err(_)) if is_first(mac) && mac.tokens.clone().into_iter().count() == 3 => {
                    self.errors.at(&mac.path, messages::branches(&mac.path, self.handle));
                }
                _ => self.inline_errors.instead_of(mac, &mac.path, messages::await_in_macro(&mac.path, self.handle)),
            }
            return from;
        }
        self.needs_precise |= ends_in(&mac.path, &["matches"])
            && self.known.results.keys().any(|name| mentions(mac.tokens.clone(), name));
        let recorded = flow_effect(mac);
        let checked = checked_flow_effect(&self.context.signature.ident, mac);
        self.has_refined_macros |= recorded != checked;
        let effect = if self.refines_macros { checked } else { recorded };
        match effect {
            FlowEffect::Nothing => from,
            FlowEffect::Panic => Vec::new(),
            FlowEffect::Return | FlowEffect::Jump => {
                let Macro { path, bang_token, .. } = mac;
                self.leave(Returned::Either, quote!(#path #bang_token), from.clone());
                if effect == FlowEffect::Jump {
                    self.jump_anywhere(&from);
                }
                from
            }
        }
    }
}
