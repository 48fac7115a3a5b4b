//! Constant expressions in place of literals, and the assertions that keep them in the range of those literals.

use super::duration::LONGEST;
use crate::constant::{Condition, Number};
use crate::errors::Errors;
use crate::messages;
use crate::syntax::{as_ident, is_capitalized};
use crate::table::{Place, Property, Takes};
use proc_macro2::TokenStream;
use quote::{ToTokens, quote};
use syn::Expr;
use syn::spanned::Spanned;

/// Equals `saga_core::store::limits::LONGEST_NAME`, which a test in `saga-tests` asserts.
pub(crate) const LONGEST_NAME: usize = 255;

pub(crate) struct Constant {
    pub(crate) expression: Expr,
    takes: Takes,
    ty: TokenStream,
}

impl Constant {
    /// Returns `None` if the property takes only literals, or if the expression is a word that lacks its quotes.
    pub(super) fn read(property: &Property, expression: Expr, errors: &mut Errors) -> Option<Constant> {
        let ty = match property.takes {
            // The macro itself needs these values.
            _ if property.name == "name" || property.place == Place::Part => return None,
            _ if as_ident(&expression).is_some_and(|word| !is_capitalized(word)) => return None,
            Takes::Duration | Takes::MaybeNoTime => quote!(::core::time::Duration),
            Takes::Text => quote!(&str),
            Takes::Number => quote!(u32),
            Takes::Amount => quote!(u64),
            Takes::Factor => quote!(f64),
            Takes::Switch => quote!(bool),
            _ => return None,
        };
        let constant = Constant { expression, takes: property.takes, ty };
        constant.check_range(property.name, errors);
        Some(constant)
    }

    pub(super) fn number(&self) -> Number {
        Number::Later(match self.takes {
            Takes::Duration | Takes::MaybeNoTime => quote!(::core::time::Duration::as_micros(&#self)),
            _ => quote!((#self as u128)),
        })
    }

    fn check_range(&self, name: &str, errors: &mut Errors) {
        let mut require = |is_valid: TokenStream, message: String| {
            errors.at_if(self.expression.span(), &Condition::Later(quote!(!(#is_valid))), &message);
        };
        let number = self.number();
        let longest = Number::Now(LONGEST);
        match self.takes {
            Takes::Duration => {
                require(quote!(0 < #number && #number <= #longest), messages::duration_range(name, "1us"))
            }
            Takes::MaybeNoTime => require(quote!(#number <= #longest), messages::duration_range(name, "0s")),
            Takes::Number => require(quote!(0 < #number), messages::not_positive(name)),
            Takes::Factor => require(quote!(1.0 <= #self && #self <= 1000.0), messages::bad_factor()),
            Takes::Text => {
                require(quote!(!#self.trim_ascii().is_empty()), messages::empty_text(name));
                // The patterns are the control characters in UTF-8.
                let is_printable = quote!({
                    let mut __bytes = #self.as_bytes();
                    loop {
                        match __bytes {
                            [] => break true,
                            [..0x20 | 0x7f, ..] | [0xc2, ..0xa0, ..] => break false,
                            [_, __rest @ ..] => __bytes = __rest,
                        }
                    }
                });
                require(quote!(#LONGEST_NAME >= #self.len() && #is_printable), messages::no_name(name, LONGEST_NAME));
            }
            _ => {}
        }
    }
}

impl ToTokens for Constant {
    /// The tokens are identical at each use, so that the compiler reports a wrong type once.
    fn to_tokens(&self, tokens: &mut TokenStream) {
        let Constant { expression, ty, .. } = self;
        tokens.extend(quote!({ const __VALUE: #ty = #expression; __VALUE }));
    }
}
