//! The texts of all warnings: what is likely wrong, and what to write instead. No logic.

mod answers;
mod branches;
mod declarations;
mod evidence;
mod repetition;

pub(crate) use answers::*;
pub(crate) use branches::*;
pub(crate) use declarations::*;
pub(crate) use evidence::*;
pub(crate) use repetition::*;

use quote::ToTokens;

fn written(tokens: &impl ToTokens) -> String {
    tokens.to_token_stream().to_string().replace(' ', "")
}
