//! Lints for the companions of a step: its undo and its check. They apply only to functions in the same file as the
//! step.

use super::key_usage::{self, Key};
use super::{shortened_keys, transactions};
use crate::errors::Errors;
use crate::lint::{Lint, Warning};
use crate::messages;
use crate::model::{StepModel, arguments, names};
use crate::source;
use crate::syntax::{Nodes, as_ident, as_path, is_call_of, last_ident, mentions, typed_inputs};
use quote::ToTokens;
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Block, Expr, ExprAwait, FnArg, Ident, ItemFn, Local, Pat, Path, Stmt, Type};

/// Warns about a missing `.await`, and about a companion that identifies the wrong effect or causes one itself.
pub(in crate::check) fn check(step: &StepModel, errors: &mut Errors) {
    let Ok(body) = syn::parse2::<Block>(step.item.body.clone()) else { return };
    if let Some(context) = &step.context
        && let Some(unawaited) = Calls::of(&body).unawaited(context, &[])
    {
        errors.warn(unawaited.name.span(), messages::never_runs(&unawaited.name));
    }
    for (group, property, role) in [("compensable", "undo", Role::Undo), ("verifiable", "check", Role::Check)] {
        if let Some(path) = step.settings.inside(group).and_then(|inside| inside.path(property))
            && let Some(companion) = Companion::of(path, role)
        {
            companion.report(path, step, &body, errors);
        }
    }
}

enum Role {
    Undo,
    Check,
}

/// An undo or a check.
struct Companion {
    role: Role,
    /// Parsed from the text of the file, so a warning cannot point into it.
    function: ItemFn,
    line: usize,
    context: Ident,
    /// Whether it takes a `StepCx`. In an undo, `StepCx::key` returns the undo's own key, not the step's.
    takes_step_cx: bool,
    /// The source of its body, without spaces.
    text: String,
}

impl Companion {
    fn of(path: &Path, role: Role) -> Option<Companion> {
        let name = path.get_ident()?;
        let file = source::around(name)?;
        let function = file.function(name, "Cx")?;
        let head = format!("async fn {name}(");
        let line = file.text.lines().position(|line| line.contains(&head))? + 1;
        let Some(FnArg::Typed(first)) = function.sig.inputs.first() else { return None };
        let (Type::Reference(borrowed), Pat::Ident(context)) = (&*first.ty, &*first.pat) else { return None };
        let context = context.ident.clone();
        let takes_step_cx = arguments(&borrowed.elem, "StepCx").is_some();
        let text = function.block.to_token_stream().to_string().replace(' ', "");
        Some(Companion { role, function, line, context, takes_step_cx, text })
    }

    fn is_undo(&self) -> bool {
        matches!(self.role, Role::Undo)
    }

    /// Reports the problems of this companion at `path`, which names it in the step's attribute. `body` is that of the
    /// step.
    fn report(&self, path: &Path, step: &StepModel, body: &Block, errors: &mut Errors) {
        if self.is_undo()
            && let Some(input) = self.input_in_place_of_output(step)
        {
            errors.at(path, messages::input_in_place_of_output(&self.function.sig.ident, input));
        }
        if let Some(warning) = self.first_warning(step, body, errors.is_allowed(Lint::HashedKey)) {
            let defined = format!("`{}` is defined", self.function.sig.ident);
            errors.warn(path.span(), warning.with_line(&defined, self.line));
        }
    }

    /// Returns the first warning that applies to this companion. `body` is that of the step.
    fn first_warning(&self, step: &StepModel, body: &Block, may_hash_key: bool) -> Option<Warning> {
        let step_calls = Calls::of(body);
        let calls = Calls::of(&self.function.block);
        if let Some(unawaited) = calls.unawaited(&self.context, &step_calls.awaited) {
            return Some(messages::never_runs(&unawaited.name));
        }
        if let Some(warning) = self.transaction_warning(step) {
            return Some(warning);
        }
        let repeats_the_step = || only_awaits(body) && calls.repeats(&step_calls);
        if !self.is_undo() && repeats_the_step() {
            return Some(messages::CHECK_THAT_SENDS);
        }
        if let Some(warning) = self.sent_key_warning() {
            return Some(warning);
        }
        // The remaining warnings apply only if nothing but the key can identify the effect, and they do not follow a
        // key through a hash.
        if self.uses_other_parameters() || may_hash_key {
            return None;
        }
        let uses_only_its_own_key = self.takes_step_cx && self.uses_key("key") && !self.uses_key("effect_key");
        if self.is_undo() && uses_only_its_own_key {
            return Some(messages::UNDO_WITH_ITS_OWN_KEY);
        }
        if self.uses_key("effect_key") && step.transaction.is_none() {
            return self.effect_key_warning(step, body, &step_calls);
        }
        None
    }

    /// Returns whether the companion calls this method on its context, or the method's `_in(..)` variant.
    fn uses_key(&self, method: &str) -> bool {
        ["()", "_in("].iter().any(|end| self.text.contains(&format!("{}.{method}{end}", self.context)))
    }

    /// Warns if the step is transactional, and the companion lacks the transaction or has an effect outside it.
    fn transaction_warning(&self, step: &StepModel) -> Option<Warning> {
        let transaction = step.transaction.as_ref()?;
        // The transaction is the parameter after the context.
        let parameter = match self.function.sig.inputs.iter().nth(1) {
            Some(FnArg::Typed(parameter)) => Some(parameter),
            _ => None,
        };
        let takes_transaction = parameter.is_some_and(|parameter| is_mutable_reference(&parameter.ty));
        if self.is_undo() && !takes_transaction {
            return Some(messages::undo_without_the_transaction(transaction));
        }
        if let Some(parameter) = parameter
            && let Some(name) = names(&parameter.pat).first()
            && transactions::effect_outside_transaction(&self.function.block, name).is_some()
        {
            return Some(messages::NOT_ROLLED_BACK);
        }
        None
    }

    /// Warns if the companion sends the wrong key or a shortened key.
    fn sent_key_warning(&self) -> Option<Warning> {
        if self.is_undo() && self.sends_the_key_of_the_step() {
            let method = if self.takes_step_cx { "key" } else { "undo_key" };
            let names_a_form = self.text.contains(".effect_key_in(");
            let call = if names_a_form { format!("{method}_in(..)") } else { format!("{method}()") };
            return Some(messages::undo_with_the_key_of_the_step(&call));
        }
        shortened_keys::find(&self.function.block, &self.context, true).map(|(_, warning)| warning)
    }

    /// Warns if the companion looks up the effect by `effect_key`, but the step has altered its key or not sent it.
    /// `body` is that of the step.
    fn effect_key_warning(&self, step: &StepModel, body: &Block, step_calls: &Calls) -> Option<Warning> {
        let context = step.context.as_ref()?;
        let uses_whole_key = key_usage::is_sent_unchanged(&self.function.block, &self.context);
        let sends_whole_key = key_usage::is_sent_unchanged(body, context) || key_usage::is_parsed(body, context);
        match key_usage::analyse(&step.item.body, context) {
            // The step already gets a warning for its shortened key.
            _ if shortened_keys::in_step(step).is_some() => None,
            Key::Sent if uses_whole_key && !sends_whole_key => Some(messages::KEY_IN_ANOTHER_FORM),
            Key::NotSent | Key::Discarded(_) if !step_calls.awaited.is_empty() && !step.sends_its_key() => {
                Some(messages::KEY_THAT_WAS_NOT_SENT)
            }
            _ => None,
        }
    }

    /// Finds a step's input that an undo names where it receives the output. If it receives a plain reference, both
    /// can have the same type.
    fn input_in_place_of_output<'a>(&self, step: &'a StepModel) -> Option<&'a Ident> {
        let gets_reference = step.transaction.is_some() || step.needs_output();
        let may_be_the_input = step.undo_may_omit_output() && step.inputs.len() == 1;
        let names_its_arguments = step.settings.inside("compensable")?.arguments("undo").is_some();
        if !gets_reference || may_be_the_input || names_its_arguments {
            return None;
        }
        let mut parameters = typed_inputs(&self.function.sig).skip(1 + usize::from(step.transaction.is_some()));
        let only = parameters.next()?;
        if !matches!(*only.ty, Type::Reference(_)) || parameters.next().is_some() {
            return None;
        }
        step.inputs.iter().map(|input| &input.name).find(|name| names(&only.pat).contains(&name.to_string()))
    }

    /// Returns whether the companion uses an input or the step's output. If so, those values may identify the effect,
    /// and the key may serve only to deduplicate the companion's own request.
    fn uses_other_parameters(&self) -> bool {
        let body = self.function.block.to_token_stream();
        let mut parameters = typed_inputs(&self.function.sig).skip(1).flat_map(|input| names(&input.pat));
        parameters.any(|name| mentions(body.clone(), &name) || self.text.contains(&format!("{{{name}")))
    }

    /// Matches `request.header("Idempotency-Key", cx.effect_key())`, which reuses the key of the step's request.
    fn sends_the_key_of_the_step(&self) -> bool {
        let text = self.text.to_lowercase().replace('&', "");
        let key = format!("{}.effect_key", self.context).to_lowercase();
        text.contains(&format!("idempotency-key\",{key}"))
    }
}

fn is_mutable_reference(ty: &Type) -> bool {
    matches!(ty, Type::Reference(borrowed) if borrowed.mutability.is_some())
}

/// Returns whether each statement awaits something or only wraps a value in `Ok`. Any other may be the step's effect.
fn only_awaits(body: &Block) -> bool {
    let is_a_call = |expr: &&Expr| matches!(expr, Expr::Call(_) | Expr::MethodCall(_)) && !is_call_of(expr, "Ok");
    let is_tail_without_calls = |statement: &Stmt| match statement {
        Stmt::Expr(tail, None) => !Nodes::in_expr(tail).exprs.iter().any(is_a_call),
        _ => false,
    };
    body.stmts.iter().all(|statement| mentions(statement, "await") || is_tail_without_calls(statement))
}

struct Call {
    name: Ident,
    args: Vec<Expr>,
    /// The `cx` in `cx.env().delete(id)`. `None` if the receiver is not an environment.
    env_of: Option<Expr>,
    text: String,
}

impl Call {
    fn of(expr: &Expr) -> Option<Call> {
        let text = messages::written(&expr);
        match expr {
            Expr::MethodCall(call) => {
                let env_of = match &*call.receiver {
                    Expr::MethodCall(env) if env.method == "env" => Some((*env.receiver).clone()),
                    _ => None,
                };
                Some(Call { name: call.method.clone(), args: call.args.iter().cloned().collect(), env_of, text })
            }
            Expr::Call(call) => {
                let name = last_ident(as_path(&call.func)?)?.clone();
                Some(Call { name, args: call.args.iter().cloned().collect(), env_of: None, text })
            }
            _ => None,
        }
    }
}

#[derive(Default)]
struct Calls {
    awaited: Vec<Call>,
    /// Calls such as `let _ = cx.env().delete(id);`.
    dropped: Vec<Call>,
    bound: Vec<String>,
}

impl Calls {
    fn of(body: &Block) -> Calls {
        let mut calls = Calls::default();
        calls.visit_block(body);
        calls
    }

    /// Finds a call on the environment that is dropped without `.await`. Such a call is assumed to be async only if
    /// some call on the environment is awaited, in this function or in `elsewhere`.
    fn unawaited(&self, context: &Ident, elsewhere: &[Call]) -> Option<&Call> {
        let is_async = self.awaited.iter().chain(elsewhere).any(|call| call.env_of.is_some());
        if !is_async {
            return None;
        }
        let is_on_environment = |call: &&Call| call.env_of.as_ref().and_then(as_ident) == Some(context);
        self.dropped.iter().find(is_on_environment)
    }

    /// Returns whether this function repeats verbatim each call that the step awaits.
    fn repeats(&self, step: &Calls) -> bool {
        let is_repeated = |call: &Call| {
            let uses_a_local = step.bound.iter().any(|name| call.args.iter().any(|part| mentions(part, name)));
            self.awaited.iter().any(|here| here.text == call.text) && call.name != "sleep" && !uses_a_local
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
