//! Computes which side of a value a pattern matches: `Ok`, `Some` and `true`, or `Err`, `None` and `false`.
//!
//! An unrecognized pattern is assumed to match either side.

use crate::syntax::is_capitalized;
use syn::{Lit, Pat};

/// The sides of a `Result` that a pattern matches.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Cover {
    /// May match an `Ok`.
    pub(crate) ok: bool,
    /// May match an `Err`.
    pub(crate) err: bool,
    /// Matches every `Ok`, so none reaches a later arm.
    pub(crate) all_ok: bool,
    /// Matches every `Err`.
    pub(crate) all_err: bool,
}

const NOTHING: Cover = Cover { ok: false, err: false, all_ok: false, all_err: false };
const SOME: Cover = Cover { ok: true, err: true, all_ok: false, all_err: false };
const ALL: Cover = Cover { ok: true, err: true, all_ok: true, all_err: true };

pub(crate) fn cover(pat: &Pat) -> Cover {
    match pat {
        Pat::TupleStruct(variant) => {
            let all = variant.elems.iter().all(irrefutable);
            match variant.path.segments.last() {
                Some(last) if last.ident == "Ok" || last.ident == "Some" => Cover { ok: true, all_ok: all, ..NOTHING },
                Some(last) if last.ident == "Err" => Cover { err: true, all_err: all, ..NOTHING },
                _ => SOME,
            }
        }
        Pat::Paren(inner) => cover(&inner.pat),
        Pat::Reference(inner) => cover(&inner.pat),
        Pat::Type(inner) => cover(&inner.pat),
        Pat::Guard(guarded) => Cover { all_ok: false, all_err: false, ..cover(&guarded.pat) },
        Pat::Or(either) => either.cases.iter().map(cover).fold(NOTHING, |left, right| Cover {
            ok: left.ok || right.ok,
            err: left.err || right.err,
            all_ok: left.all_ok || right.all_ok,
            all_err: left.all_err || right.all_err,
        }),
        Pat::Ident(ident) => match &ident.subpat {
            Some((_, inner)) => cover(inner),
            None if irrefutable(pat) => ALL,
            None if ident.ident == "None" => Cover { err: true, all_err: true, ..NOTHING },
            None => SOME,
        },
        Pat::Lit(literal) => match &literal.lit {
            Lit::Bool(literal) => {
                let side = literal.value;
                Cover { ok: side, err: !side, all_ok: side, all_err: !side }
            }
            _ => SOME,
        },
        Pat::Wild(_) => ALL,
        _ => SOME,
    }
}

/// Returns whether the pattern certainly matches every value. A capitalized name may be a constant or a variant.
fn irrefutable(pat: &Pat) -> bool {
    match pat {
        Pat::Wild(_) | Pat::Rest(_) => true,
        Pat::Ident(ident) => match &ident.subpat {
            Some((_, inner)) => irrefutable(inner),
            None => !is_capitalized(&ident.ident),
        },
        Pat::Tuple(tuple) => tuple.elems.iter().all(irrefutable),
        Pat::Paren(inner) => irrefutable(&inner.pat),
        Pat::Reference(inner) => irrefutable(&inner.pat),
        Pat::Type(inner) => irrefutable(&inner.pat),
        _ => false,
    }
}

/// Whether a pattern may match, and whether it must.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Fit {
    pub(crate) may: bool,
    pub(crate) must: bool,
}

/// Matches a pattern against a tuple whose elements are on the given sides. If the lengths differ, the sides are
/// treated as unknown.
pub(crate) fn fit(pat: &Pat, sides: &[Option<bool>]) -> Fit {
    match pat {
        Pat::Guard(guarded) => Fit { must: false, ..fit(&guarded.pat, sides) },
        Pat::Or(either) => {
            either.cases.iter().map(|case| fit(case, sides)).fold(Fit { may: false, must: false }, |left, right| Fit {
                may: left.may || right.may,
                must: left.must || right.must,
            })
        }
        Pat::Paren(inner) => fit(&inner.pat, sides),
        Pat::Tuple(tuple) if tuple.elems.len() == sides.len() => {
            tuple.elems.iter().zip(sides).fold(Fit { may: true, must: true }, |all, (part, side)| {
                let Cover { ok, err, all_ok, all_err } = cover(part);
                let (may, must) = match side {
                    Some(true) => (ok, all_ok),
                    Some(false) => (err, all_err),
                    None => (ok || err, all_ok && all_err),
                };
                Fit { may: all.may && may, must: all.must && must }
            })
        }
        _ => {
            let Cover { all_ok, all_err, .. } = cover(pat);
            Fit { may: true, must: all_ok && all_err }
        }
    }
}
