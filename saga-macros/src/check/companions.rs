//! What the undo and the check of a step do, as far as it can be read: their functions stand in the file of the step.
//!
//! Only warns.

use super::key::{self, Key};
use super::sent::{Form, Origin, Role, Sent};
use super::shortened;
use crate::errors::Errors;
use crate::lint::Warning;
use crate::messages;
use crate::model::{StepModel, arguments, mentions, names, words};
use crate::source;
use proc_macro2::TokenStream;
use quote::{ToTokens, quote};
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Block, Expr, ExprAwait, FnArg, Ident, ItemFn, Local, Pat, Path, Type};

/// Warns of an undo and a check that name another effect than the step makes, or that make one themselves.
pub(super) fn check(step: &StepModel, sent: &Sent, errors: &mut Errors) {
    let Ok(body) = syn::parse2::<Block>(step.item.body.clone()) else { return };
    if let Some(context) = &step.context
        && let Some(forgotten) = Calls::of(&body).forgotten(context, &[])
    {
        errors.warn(forgotten.name.span(), messages::never_runs(&forgotten.name));
    }
    for (outer, name) in [("compensable", "undo"), ("verifiable", "check")] {
        if let Some(path) = step.settings.inside(outer).and_then(|inside| inside.path(name))
            && let Some(companion) = Companion::of(path, step)
        {
            let forms = Forms::compare(step, sent, &companion.forms());
            if let Some(warning) = companion.wrong(step, &body, sent, &forms, name == "undo") {
                errors.warn(path.span(), &warning);
            } else if let Forms::DifferIf(condition) = forms {
                errors.warn_if(path.span(), &condition, messages::KEY_FORMS_DIFFER);
            }
        }
    }
}

/// An undo or a check.
struct Companion {
    function: ItemFn,
    context: Ident,
    /// Whether it takes the context of a step, where `cx.key()` is its own key.
    as_a_step: bool,
    sent: Sent,
    /// Its body, without spaces.
    text: String,
}

impl Companion {
    fn of(path: &Path, step: &StepModel) -> Option<Companion> {
        let name = path.get_ident()?;
        let function = source::around(name).and_then(|file| file.function(name, "Cx"))?;
        let Some(FnArg::Typed(first)) = function.sig.inputs.first() else { return None };
        let (Type::Reference(borrowed), Pat::Ident(context)) = (&*first.ty, &*first.pat) else { return None };
        let (context, as_a_step) = (context.ident.clone(), arguments(&borrowed.elem, "StepCx").is_some());
        let body = function.block.to_token_stream();
        let (sent, text) = (Sent::by(&body, &context, &step.item.signature.ident), body.to_string().replace(' ', ""));
        Some(Companion { function, context, as_a_step, sent, text })
    }

    /// What is wrong with it first.
    fn wrong(&self, step: &StepModel, body: &Block, sent: &Sent, forms: &Forms, is_undo: bool) -> Option<Warning> {
        let text = &self.text;
        let uses =
            |method: &str| ["()", "_in("].iter().any(|end| text.contains(&format!("{}.{method}{end}", self.context)));
        let (in_step, here) = (Calls::of(body), Calls::of(&self.function.block));
        if let Some(forgotten) = here.forgotten(&self.context, &in_step.awaited) {
            return Some(messages::never_runs(&forgotten.name));
        }
        if let Some(transaction) = step.transaction.as_ref().filter(|_| is_undo)
            && !matches!(self.function.sig.inputs.iter().nth(1), Some(FnArg::Typed(second))
                if matches!(&*second.ty, Type::Reference(borrowed) if borrowed.mutability.is_some()))
        {
            return Some(messages::undo_without_the_transaction(transaction));
        }
        if let (Some(_), Some(FnArg::Typed(transaction))) = (&step.transaction, self.function.sig.inputs.iter().nth(1))
            && let Some(name) = names(&transaction.pat).first()
            && key::beside_a_transaction(&self.function.block, name).is_some()
        {
            return Some(messages::NOT_ROLLED_BACK);
        }
        if !is_undo && here.repeats(&in_step) {
            return Some(messages::CHECK_THAT_SENDS);
        }
        if is_undo && self.sends_the_key_of_the_step(text) {
            let own = if self.as_a_step { "key" } else { "undo_key" };
            let call = if text.contains(".effect_key_in(") { format!("{own}_in(..)") } else { format!("{own}()") };
            return Some(messages::undo_with_the_key_of_the_step(&call));
        }
        let is_named_otherwise = self.names_it_otherwise();
        if let Some((_, warning)) = shortened::find(&self.sent, !is_named_otherwise) {
            return Some(warning);
        }
        if matches!(forms, Forms::Differ) {
            return Some(messages::KEY_FORMS_DIFFER);
        }
        if is_named_otherwise {
            return None;
        }
        if is_undo && self.as_a_step && uses("key") && !uses("effect_key") {
            return Some(messages::UNDO_WITH_ITS_OWN_KEY);
        }
        let (Some(context), true) = (&step.context, uses("effect_key") && step.transaction.is_none()) else {
            return None;
        };
        let looks_for_all_of_it = key::is_sent_as_it_is(&self.function.block, &self.context);
        match key::of(&step.item.body, context) {
            // The step has a warning of its own.
            _ if shortened::find(sent, step.sends_its_key()).is_some() => None,
            Key::Sent if looks_for_all_of_it && !key::is_sent_as_it_is(body, context) => {
                Some(messages::KEY_IN_ANOTHER_FORM)
            }
            Key::NotSent | Key::ThrownAway(_) if !in_step.awaited.is_empty() && !step.sends_its_key() => {
                Some(messages::KEY_THAT_WAS_NOT_SENT)
            }
            _ => None,
        }
    }

    /// With an input, or with what the step made, it can name the effect, and a key is for its request.
    fn names_it_otherwise(&self) -> bool {
        let body = self.function.block.to_token_stream();
        let given = self.function.sig.inputs.iter().skip(1).filter_map(|input| match input {
            FnArg::Typed(input) => Some(names(&input.pat)),
            FnArg::Receiver(_) => None,
        });
        given.flatten().any(|name| mentions(body.clone(), &name) || self.text.contains(&format!("{{{name}")))
    }

    /// `request.header("Idempotency-Key", cx.effect_key())`: the key of another request.
    fn sends_the_key_of_the_step(&self, text: &str) -> bool {
        let (text, key) = (text.to_lowercase().replace('&', ""), format!("{}.effect_key", self.context).to_lowercase());
        ["idempotency-key\",", "idempotency_key("].iter().any(|name| text.contains(&format!("{name}{key}")))
    }

    /// The forms in which it names the effect. A description names nothing if an input or the step's output can.
    fn forms(&self) -> Vec<&Form> {
        let keys = self.sent.whole().map(|sent| &sent.key).filter(|key| key.origin != Origin::Own);
        keys.filter(|key| key.role >= Role::Unknown || !self.names_it_otherwise()).map(|key| &key.form).collect()
    }
}

/// Whether a companion names the effect only in forms that the step does not send.
enum Forms {
    MayAgree,
    Differ,
    /// They differ if this constant expression is true.
    DifferIf(TokenStream),
}

impl Forms {
    /// Every form that the step sends counts, because the other side may also find an effect by its metadata.
    fn compare(step: &StepModel, sent: &Sent, asked: &[&Form]) -> Forms {
        let variants = asked.iter().map(|form| match form {
            Form::Long => Some(quote!(Long)),
            Form::Short => Some(quote!(Short)),
            Form::Uuid => Some(quote!(Uuid)),
            Form::Constant(_) | Form::Unknown => None,
        });
        let Some(variants) = variants.collect::<Option<Vec<_>>>() else { return Forms::MayAgree };
        if asked.is_empty() || sent.whole().next().is_none() {
            return Forms::MayAgree;
        }
        let krate = &step.krate;
        let mut conditions = Vec::new();
        for form in sent.whole().map(|sent| &sent.key.form) {
            match form {
                Form::Constant(path) if is_visible_beside(step, path) => {
                    conditions.push(quote!(!::core::matches!(#path, #(#krate::KeyForm::#variants)|*)));
                }
                Form::Long | Form::Short | Form::Uuid if !asked.contains(&form) => {}
                _ => return Forms::MayAgree,
            }
        }
        if conditions.is_empty() { Forms::Differ } else { Forms::DifferIf(quote!(#(#conditions)&&*)) }
    }
}

/// Whether a path in the body of a step is sure to name the same constant outside of it.
fn is_visible_beside(step: &StepModel, path: &Path) -> bool {
    let declares =
        |word: &String| ["cfg", "const", "enum", "impl", "mod", "static", "type", "use"].contains(&word.as_str());
    !words(step.item.body.clone()).iter().any(declares) && !step.inputs.iter().any(|input| path.is_ident(&input.name))
}

/// A call of a function or a method.
struct Call {
    name: Ident,
    args: Vec<Expr>,
    /// What it is called on, if that is the environment: `cx` in `cx.env().delete(id)`.
    env_of: Option<Expr>,
    text: String,
}

impl Call {
    fn of(expr: &Expr) -> Option<Call> {
        let text = expr.to_token_stream().to_string().replace(' ', "");
        match expr {
            Expr::MethodCall(call) => {
                let env_of = match &*call.receiver {
                    Expr::MethodCall(env) if env.method == "env" => Some((*env.receiver).clone()),
                    _ => None,
                };
                Some(Call { name: call.method.clone(), args: call.args.iter().cloned().collect(), env_of, text })
            }
            Expr::Call(call) => {
                let Expr::Path(function) = &*call.func else { return None };
                let name = function.path.segments.last()?.ident.clone();
                Some(Call { name, args: call.args.iter().cloned().collect(), env_of: None, text })
            }
            _ => None,
        }
    }

    /// Whether it only asks, as far as its name tells.
    fn is_a_question(&self) -> bool {
        let name = self.name.to_string();
        ["fetch", "find", "get", "is_", "list", "look", "query", "sleep", "status"]
            .iter()
            .any(|word| name.starts_with(word))
    }
}

/// The calls of a function.
#[derive(Default)]
struct Calls {
    awaited: Vec<Call>,
    /// `let _ = cx.env().delete(id);`
    dropped: Vec<Call>,
    /// The variables that it binds.
    bound: Vec<String>,
}

impl Calls {
    fn of(body: &Block) -> Calls {
        let mut calls = Calls::default();
        calls.visit_block(body);
        calls
    }

    /// A call on the environment that is dropped without `.await`, where others on it are awaited, here or `elsewhere`.
    fn forgotten(&self, context: &Ident, elsewhere: &[Call]) -> Option<&Call> {
        let is_async = self.awaited.iter().chain(elsewhere).any(|call| call.env_of.is_some());
        let is_here = |call: &&Call| call.env_of.as_ref().is_some_and(|env| is_path(env, &context.to_string()));
        self.dropped.iter().find(is_here).filter(|_| is_async)
    }

    /// Whether all that a step awaits is awaited here once more, word for word.
    fn repeats(&self, step: &Calls) -> bool {
        let is_repeated = |call: &Call| {
            let is_made_before =
                step.bound.iter().any(|name| call.args.iter().any(|part| mentions(part.to_token_stream(), name)));
            self.awaited.iter().any(|here| here.text == call.text) && !call.is_a_question() && !is_made_before
        };
        !step.awaited.is_empty() && step.awaited.iter().all(is_repeated)
    }
}

impl Visit<'_> for Calls {
    fn visit_expr_await(&mut self, wait: &ExprAwait) {
        self.awaited.extend(Call::of(&wait.base));
        visit::visit_expr_await(self, wait);
    }
    fn visit_local(&mut self, local: &Local) {
        self.bound.extend(names(&local.pat));
        if let (Pat::Wild(_), Some(init)) = (&local.pat, &local.init) {
            self.dropped.extend(Call::of(&init.expr));
        }
        visit::visit_local(self, local);
    }
    fn visit_item(&mut self, _: &syn::Item) {}
}

fn is_path(expr: &Expr, name: &str) -> bool {
    matches!(expr, Expr::Path(path) if path.path.is_ident(name))
}
