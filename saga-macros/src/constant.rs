//! Numbers and conditions that may depend on a user's constant, so that literals and constants share each check.

use proc_macro2::{Literal, TokenStream};
use quote::{ToTokens, quote};

/// A value that the macro knows, or a constant expression that only the compiler can evaluate.
#[derive(Clone)]
pub(crate) enum Evaluated<T> {
    Now(T),
    Later(TokenStream),
}

/// A whole number, or a duration in microseconds. Its expression has the type `u128`.
pub(crate) type Number = Evaluated<u64>;
pub(crate) type Condition = Evaluated<bool>;

impl Number {
    pub(crate) fn is_below(&self, other: &Number) -> Condition {
        match (self, other) {
            (Number::Now(this), Number::Now(other)) => Condition::Now(this < other),
            _ => Condition::Later(quote!((#self < #other))),
        }
    }
}

impl Condition {
    pub(crate) fn negated(&self) -> Condition {
        match self {
            Condition::Now(holds) => Condition::Now(!holds),
            Condition::Later(condition) => Condition::Later(quote!(!#condition)),
        }
    }

    pub(crate) fn and(&self, other: &Condition) -> Condition {
        match (self, other) {
            (Condition::Now(true), other) | (other, Condition::Now(true)) => other.clone(),
            (Condition::Now(false), _) | (_, Condition::Now(false)) => Condition::Now(false),
            (Condition::Later(this), Condition::Later(other)) => Condition::Later(quote!((#this && #other))),
        }
    }

    /// Returns the condition as an expression, or `None` if it is known to be false.
    pub(crate) fn possible(&self) -> Option<TokenStream> {
        match self {
            Condition::Now(true) => Some(quote!(true)),
            Condition::Now(false) => None,
            Condition::Later(condition) => Some(condition.clone()),
        }
    }
}

impl ToTokens for Number {
    fn to_tokens(&self, tokens: &mut TokenStream) {
        match self {
            Number::Now(number) => Literal::u64_unsuffixed(*number).to_tokens(tokens),
            Number::Later(expression) => expression.to_tokens(tokens),
        }
    }
}
