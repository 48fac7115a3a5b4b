//! Emits a step's own function, with the checks that the macro adds to its body.

use super::{inputs, wrapper};
use crate::model::{StepModel, krate_span};
use proc_macro2::TokenStream;
use quote::ToTokens;
use syn::visit_mut::{self, VisitMut};
use syn::{Block, Expr, ExprTry, FnArg, Ident, Pat, Signature, parse_quote, parse_quote_spanned};

/// Returns the step's function as a private item.
pub(super) fn expand(step: &StepModel) -> TokenStream {
    // Many steps need neither check, and their bodies need not be parsed again.
    let text = step.item.body.to_string();
    let may_call_a_step = wrapper::passes_context(step, &text);
    let may_convert = has_unseen_effect(step) && text.contains('?');
    if !may_call_a_step && !may_convert {
        return step.item.to_token_stream();
    }
    // The compiler reports a syntax error better than the macro would.
    let Ok(mut body) = syn::parse2::<Block>(step.item.body.clone()) else { return step.item.to_token_stream() };
    let mut signature = step.item.signature.clone();
    let has_checked_calls = may_call_a_step && wrapper::check_calls(step, &mut body);
    let has_watched_errors = may_convert && watch_errors(step, &mut signature, &mut body);
    if has_checked_calls || has_watched_errors {
        step.item.rewritten(&signature, &body)
    } else {
        step.item.to_token_stream()
    }
}

/// Returns whether an error can follow an effect of the step that no transaction rolls back.
fn has_unseen_effect(step: &StepModel) -> bool {
    !step.settings.has("read_only") && !step.settings.has("transactional")
}

/// Lets the engine see each `?` that returns from the step. Returns `false` if there is none.
///
/// A step sends a wire, and then `save_receipt().await?` fails. A hand-written `From` can turn that error into a
/// `transient` variant, which looks like the author's statement that nothing was sent.
fn watch_errors(step: &StepModel, signature: &mut Signature, body: &mut Block) -> bool {
    let Some(FnArg::Typed(context)) = signature.inputs.first_mut() else { return false };
    // The body may shadow its context, so the parameter gets a second name. The first stays, for `#[instrument]`.
    let second_name = inputs::local("cx");
    let pattern = match &*context.pat {
        Pat::Ident(first_name) if first_name.subpat.is_none() => parse_quote!(#first_name @ #second_name),
        Pat::Wild(_) => parse_quote!(#second_name),
        _ => return false,
    };
    let mut errors = Errors { step, context: second_name, has_changed: false };
    errors.visit_block_mut(body);
    if errors.has_changed {
        *context.pat = pattern;
    }
    errors.has_changed
}

struct Errors<'a> {
    step: &'a StepModel,
    context: Ident,
    has_changed: bool,
}

impl VisitMut for Errors<'_> {
    fn visit_expr_mut(&mut self, expression: &mut Expr) {
        // A `?` in a closure or an async block does not return from the step.
        if !matches!(expression, Expr::Closure(_) | Expr::Async(_) | Expr::TryBlock(_)) {
            visit_mut::visit_expr_mut(self, expression);
        }
    }

    fn visit_expr_try_mut(&mut self, question: &mut ExprTry) {
        visit_mut::visit_expr_try_mut(self, question);
        let operand = &question.expr;
        let at = question.question_token.span;
        let krate = krate_span(&self.step.krate, at);
        let mut cx = self.context.clone();
        cx.set_span(cx.span().located_at(at));
        *question.expr = parse_quote_spanned!(at=> #operand.map_err(#krate::__private::watch_error(#cx)));
        self.has_changed = true;
    }

    fn visit_item_mut(&mut self, _: &mut syn::Item) {}
}
