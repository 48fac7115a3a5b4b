//! Expands `wraps = ..`, and reports a step that tries to call another step instead.

use crate::model::{Evidence, Parameter, Passed, StepModel, arguments, krate_span};
use crate::syntax::{as_ident, as_path, is_capitalized, last_ident, words};
use proc_macro2::TokenStream;
use quote::{ToTokens, quote, quote_spanned};
use syn::spanned::Spanned;
use syn::visit_mut::{self, VisitMut};
use syn::{Block, Expr, ExprAwait, Path, Type, parse_quote_spanned};

/// Generates `<wrapped as Step>`.
pub(super) fn wrapped(step: &StepModel) -> Option<TokenStream> {
    let (path, krate) = with_library(step)?;
    Some(quote_spanned!(path.span()=> <#path as #krate::Step>))
}

fn with_library(step: &StepModel) -> Option<(&Path, Path)> {
    step.wrapped().map(|path| (path, krate_span(&step.krate, path.span())))
}

/// Generates the call that passes an attempt to the wrapped step.
pub(super) fn delegation(step: &StepModel) -> Option<TokenStream> {
    step.wrapped().map(|path| quote_spanned!(path.span()=> .wrap::<#path>()))
}

/// Generates `Step::STANDS_FOR`.
pub(super) fn constant(step: &StepModel) -> Option<TokenStream> {
    let krate = &step.krate;
    let wrapped = wrapped(step)?;
    let chain = quote!(#krate::__private::outline::Chain);
    Some(quote! {
        const STANDS_FOR: #chain<#krate::contract::StepName> =
            #chain { here: &[<Self as #krate::Step>::CONTRACT.id()], rest: ::core::option::Option::Some(&#wrapped::STANDS_FOR) };
    })
}

/// Generates the traits that a wrapper has if the wrapped step has them.
pub(super) fn traits(step: &StepModel) -> Option<TokenStream> {
    let krate = &step.krate;
    let path = step.wrapped()?;
    let name = &step.item.signature.ident;
    let everywhere = &step.item.attributes.everywhere;
    let generated = quote!(#krate::__private::generated);
    let attributes = quote!(#(#everywhere)* #[allow(unused_lifetimes)] #[diagnostic::do_not_recommend]);
    // Without `for<..>`, the compiler would reject a bound that is false.
    Some(quote! {
        #attributes impl #generated::Compensable for #name where for<'a> #path: #generated::Compensable {}
        #attributes impl #generated::DeclaresOnce for #name where for<'a> #path: #generated::DeclaresOnce {}
        #attributes impl<__S> #generated::StandsFor<__S> for #name where #path: #generated::StandsFor<__S> {}
    })
}

/// Generates the statements that compare a wrapper's inputs and properties with those of the wrapped step.
pub(super) fn assertions(step: &StepModel) -> Option<TokenStream> {
    let (path, krate) = with_library(step)?;
    let wrapped = wrapped(step)?;
    let name = &step.item.signature.ident;
    let mut steps = Vec::new();
    let mut bounds = Vec::new();
    let mut parameter = |input: &Parameter| {
        let Passed::Evidence(evidence) = input.passed else { return input.ty.to_token_stream() };
        let done = if let Type::Reference(borrowed) = &input.ty { &*borrowed.elem } else { &input.ty };
        let own = arguments(done, "Done").and_then(|mut steps| steps.pop());
        let theirs = quote::format_ident!("__S{}", steps.len());
        bounds.push(quote!(#own: #krate::__private::generated::StandsFor<#theirs>));
        steps.push(quote!(#theirs: #krate::Step));
        let reference = match evidence {
            Evidence::Needed => quote!(&),
            Evidence::Consumed => quote!(),
        };
        quote!(#reference #krate::Done<#theirs>)
    };
    let types: Vec<_> = step.inputs.iter().map(&mut parameter).collect();
    // A function pointer allows no coercion between inputs, which could be serialized differently.
    let has_inputs = quote! {
        #[allow(clippy::type_complexity)]
        const fn __same_inputs<__W: #krate::Step, #(#steps),*>(_: for<'a> fn(&'a mut #krate::Saga, #(#types),*) -> #krate::Call<'a, __W>) where #(#bounds),* {}
    };
    let requirements = step.requires().into_iter().map(|steps| quote!(&[#(<#steps as #krate::Step>::STANDS_FOR),*]));
    let own = quote!(<#name as #krate::Step>);
    Some(quote_spanned! {path.span()=>
        #has_inputs
        __same_inputs(#path);
        #krate::contract::StepContract::check_wrapper(&#own::CONTRACT, #own::OUTLINE, &#wrapped::CONTRACT, &[#(#requirements),*]);
    })
}

/// Returns whether the text of the step's body passes its context to a function.
pub(super) fn passes_context(step: &StepModel, body: &str) -> bool {
    let is_passed = |context: &syn::Ident| [',', ')'].iter().any(|end| body.contains(&format!("({context}{end}")));
    step.context.as_ref().is_some_and(is_passed)
}

/// Adds a check to each awaited `f(cx, ..)` that `f` is not a step. Returns `false` if there is no such call.
pub(super) fn check_calls(step: &StepModel, body: &mut Block) -> bool {
    let mut calls = Calls { step, has_changed: false };
    calls.visit_block_mut(body);
    if calls.has_changed {
        let krate = &step.krate;
        body.stmts.insert(0, syn::parse_quote!(#[allow(unused_imports)] use #krate::__private::generated::{IsAFunction as _, IsAStep as _};));
    }
    calls.has_changed
}

struct Calls<'a> {
    step: &'a StepModel,
    has_changed: bool,
}

impl Calls<'_> {
    /// Returns whether the path certainly names a function. The check would move a variable or a static.
    fn is_function(&self, path: &Path) -> bool {
        let item = &self.step.item;
        let occurs_once = |name: &syn::Ident| words(item).iter().filter(|word| name == word).count() == 1;
        last_ident(path).is_some_and(|name| !is_capitalized(name)) && path.get_ident().is_none_or(occurs_once)
    }
}

impl VisitMut for Calls<'_> {
    fn visit_expr_await_mut(&mut self, wait: &mut ExprAwait) {
        visit_mut::visit_expr_await_mut(self, wait);
        if let Expr::Call(call) = &mut *wait.base
            && call.args.first().and_then(as_ident) == self.step.context.as_ref()
            // The check would hide the signature from which a closure gets its types. No step takes one.
            && !call.args.iter().any(|argument| argument.to_token_stream().to_string().contains('|'))
            && as_path(&call.func).is_some_and(|path| self.is_function(path))
        {
            let function = &call.func;
            let at = call.func.span();
            let krate = krate_span(&self.step.krate, at);
            *call.func = parse_quote_spanned!(at=> #krate::__private::generated::Callee(#function).__callable());
            self.has_changed = true;
        }
    }

    fn visit_item_mut(&mut self, _: &mut syn::Item) {}
}
