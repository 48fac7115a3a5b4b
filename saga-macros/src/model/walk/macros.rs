//! Where the flow may go because of a macro.

use super::Walk;
use crate::messages;
use crate::model::branches::{Branches, is_first, is_half_typed};
use crate::model::graph::{Frontier, Returned};
use crate::model::macros::{Hides, hides, is_named};
use crate::model::tokens::mentions;
use quote::ToTokens;
use syn::Macro;

impl Walk<'_> {
    pub(super) fn macro_call(&mut self, mac: &Macro, from: Frontier) -> Frontier {
        if mentions(mac.tokens.clone(), "await") || mentions(mac.tokens.clone(), &self.handle) {
            match Branches::of(mac, &self.handle) {
                Some(Ok(_)) => self.placed.instead_of(mac, &mac.path, messages::branches_not_awaited(&mac.path)),
                Some(Err(_)) if is_half_typed(mac) => self.is_half_typed = true,
                // With its first branch it expands already, so what is typed there keeps its types.
                Some(Err(_)) if is_first(mac) && mac.tokens.clone().into_iter().count() == 3 => {
                    self.errors.at(&mac.path, messages::branches(&mac.path, &self.handle));
                }
                _ => self.placed.instead_of(mac, &mac.path, messages::await_in_macro(&mac.path, &self.handle)),
            }
            return from;
        }
        self.tells_more |=
            is_named(mac, &["matches"]) && self.results.keys().any(|name| mentions(mac.tokens.clone(), name));
        match hides(mac) {
            Hides::Nothing => from,
            Hides::End => Vec::new(),
            found @ (Hides::Return | Hides::Jump) => {
                self.leave(Returned::Either, mac.path.to_token_stream(), from.clone());
                if found == Hides::Jump {
                    self.jump_anywhere(&from);
                }
                from
            }
        }
    }
}
