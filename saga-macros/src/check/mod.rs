//! The third pass: what may not be declared. Decides the rules that syntax alone can tell; order is decided by the compiler.

mod anew;
mod answered;
mod answers;
mod callees;
mod carried;
mod companions;
mod dropped;
pub(crate) mod extras;
mod flow;
pub(crate) mod forbidden;
mod key;
mod loops;
mod macros;
mod overwritten;
mod passed;
mod repeated;
mod replies;
mod saga;
mod sent;
mod shortened;
mod spelling;
mod step;

use crate::errors::Errors;
use crate::messages;
use crate::model::Parameter;
use crate::parse::LONGEST_NAME;
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Ident, Type, TypePath};

pub(crate) use callees::is;
pub(crate) use saga::{check as check_saga, check_part};
pub(crate) use step::check as check_step;

/// A map whose keys are no text cannot be written as JSON, and that shows only when there is something in it.
fn map_keys(ty: &Type, errors: &mut Errors) {
    struct Finder<'a>(&'a mut Errors);
    impl Visit<'_> for Finder<'_> {
        fn visit_type_path(&mut self, ty: &TypePath) {
            let keys = crate::model::arguments(&Type::Path(ty.clone()), "BTreeMap");
            if let Some([key @ (Type::Tuple(_) | Type::Array(_)), ..]) = keys.as_deref() {
                self.0.warn(key.span(), messages::MAP_KEY);
            }
            visit::visit_type_path(self, ty);
        }
    }
    Finder(errors).visit_type(ty);
}

/// Names stand in the journal, and stores keep them up to a length.
fn names(function: &Ident, inputs: &[Parameter], errors: &mut Errors) {
    inputs.iter().for_each(|input| map_keys(&input.ty, errors));
    for name in std::iter::once(function).chain(inputs.iter().map(|input| &input.name)) {
        if name.to_string().len() > LONGEST_NAME {
            errors.at(name, messages::name_too_long(LONGEST_NAME));
        }
    }
}
