//! Recognizes waits, and compares waits and timeouts with the saga's deadline.

use super::callees::Callees;
use crate::constant::{Condition, Number};
use crate::errors::Errors;
use crate::messages;
use crate::model::{called, step_called};
use crate::parse::Settings;
use crate::syntax::{as_int, as_path, ends_in, is_named, without_arguments};
use quote::quote;
use syn::spanned::Spanned;
use syn::{Expr, ExprAwait, ExprMethodCall, GenericArgument, Ident, Path, PathArguments};

/// To save compile time, step timeouts are only compared with deadlines up to this length. Longer timeouts are rare.
const LONGEST_ATTEMPT_MICROS: u64 = 3_600_000_000;

const DEADLINE: &str = "the `deadline` is set";

pub(super) struct Waits<'a> {
    callees: Callees<'a>,
    /// The property `deadline`, and its value in microseconds.
    deadline: Option<(&'a Ident, Number)>,
    /// The steps whose `timeout` has been compared with the deadline.
    compared: Vec<Path>,
    /// The longest wait whose length is a literal, in microseconds.
    pub(super) longest: u64,
}

impl<'a> Waits<'a> {
    pub(super) fn new(callees: Callees<'a>, settings: &'a Settings) -> Waits<'a> {
        let deadline = settings.get("deadline").zip(settings.number("deadline"));
        Waits { callees, deadline, compared: Vec::new(), longest: 0 }
    }

    pub(super) fn check(&mut self, handle: &Ident, expr: &Expr, errors: &mut Errors) {
        let Expr::Await(wait) = expr else { return };
        if let Some((step, _)) = step_called(wait, handle) {
            return self.check_timeout(&without_arguments(step), errors);
        }
        let Some(duration) = duration_of(wait) else { return };
        let Some(micros) = micros(duration) else { return };
        self.longest = self.longest.max(micros);
        if let Some((property, deadline)) = &self.deadline {
            let outlasts_deadline = Number::Now(micros).is_below(deadline).negated();
            errors.warn_when(
                duration.span(),
                &outlasts_deadline,
                messages::OUTLASTS_THE_DEADLINE.with_place(DEADLINE, property.span()),
            );
        }
    }

    /// Warns if one attempt of a step, or a wait in a part, may last until the deadline. Only a declared `timeout`
    /// counts, not the default.
    fn check_timeout(&mut self, step: &Path, errors: &mut Errors) {
        let Some((property, deadline)) = &self.deadline else { return };
        if self.compared.contains(step) {
            return;
        }
        self.compared.push(step.clone());
        let krate = self.callees.krate;
        if self.callees.is_part(step) {
            let outlasts_deadline = quote!(<#step as #krate::__private::Part>::LONGEST_WAIT as u128 >= #deadline);
            errors.warn_if(
                step.span(),
                &outlasts_deadline,
                messages::PART_OUTLASTS_THE_DEADLINE.with_place(DEADLINE, property.span()),
            );
        }
        let is_deadline_short = Number::Now(LONGEST_ATTEMPT_MICROS).is_below(deadline).negated();
        let timeout = self.callees.declared_timeout(step);
        let outlasts_deadline = is_deadline_short.and(&Condition::Later(quote!((#timeout >= #deadline))));
        errors.warn_when(
            step.span(),
            &outlasts_deadline,
            messages::ATTEMPT_OUTLASTS_THE_DEADLINE.with_place(DEADLINE, property.span()),
        );
    }
}

/// Returns the `days(2)` in `sleep(cx, days(2)).await` or in `signal::<Vote>(cx).within(days(2)).await`.
fn duration_of(wait: &ExprAwait) -> Option<&Expr> {
    if let Some((path, call)) = called(wait)
        && ends_in(path, &["sleep"])
        && let Some(duration) = call.args.get(1)
    {
        return Some(duration);
    }
    let (limit, _) = signal_wait(wait)?;
    limit.args.first()
}

/// Returns the call of `within` and the `Vote` in `signal::<Vote>(cx).any().within(days(2)).await`.
pub(super) fn signal_wait(wait: &ExprAwait) -> Option<(&ExprMethodCall, &GenericArgument)> {
    let Expr::MethodCall(limit) = &*wait.base else { return None };
    let mut receiver = &*limit.receiver;
    while let Expr::MethodCall(earlier) = receiver {
        receiver = &earlier.receiver;
    }
    let Expr::Call(call) = receiver else { return None };
    let function = as_path(&call.func)?.segments.last().filter(|function| function.ident == "signal")?;
    let PathArguments::AngleBracketed(generics) = &function.arguments else { return None };
    Some((limit, generics.args.first()?))
}

/// Evaluates a literal duration such as `days(3)`, in microseconds.
fn micros(duration: &Expr) -> Option<u64> {
    let Expr::Call(call) = duration else { return None };
    let unit = [("days", 86_400_000_000), ("hours", 3_600_000_000), ("minutes", 60_000_000), ("seconds", 1_000_000)];
    let (_, unit) = unit.into_iter().find(|(name, _)| is_named(&call.func, &[name]))?;
    as_int(call.args.first()?)?.base10_parse::<u64>().ok()?.checked_mul(unit)
}
