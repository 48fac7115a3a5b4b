//! The path by which generated code refers to the library.

use crate::parse::Settings;
use proc_macro2::Span;
use syn::{Ident, Path, PathSegment, Token};

/// Returns the value of `crate = ..`, or else the library's name with call-site hygiene.
pub(crate) fn krate(settings: &Settings) -> Path {
    settings.path("crate").cloned().unwrap_or_else(|| Path {
        leading_colon: Some(Token![::](Span::call_site())),
        segments: std::iter::once(PathSegment::from(Ident::new(settings.library(), Span::call_site()))).collect(),
    })
}

/// Returns the path with the given span, so that errors in generated code point at the user's token.
pub(crate) fn krate_span(krate: &Path, span: Span) -> Path {
    let mut krate = krate.clone();
    krate.leading_colon = krate.leading_colon.map(|_| Token![::](span));
    for segment in &mut krate.segments {
        // The hygiene of `$crate` says which crate it means.
        let span = if segment.ident == "$crate" { segment.ident.span().located_at(span) } else { span };
        segment.ident.set_span(span);
    }
    krate
}
