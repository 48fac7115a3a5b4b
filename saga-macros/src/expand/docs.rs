//! Appends a table of the contract to the documentation of a step, part or saga.

use super::outline;
use super::state::{StateType, transitions};
use crate::messages::written;
use crate::model::{Parameter, SagaModel, StepModel};
use crate::parse::{FunctionItem, Settings, Value, duration};
use crate::syntax::typed_inputs;
use quote::ToTokens;
use syn::{Expr, ExprLit, Lit, Path, ReturnType, parse_quote};

/// The properties that a step's table explains, each with its row and its meaning.
const GUARANTEES: &[(&str, &str, &str)] = &[
    ("wraps", "wraps", "its contract applies, except for the rows of this table"),
    ("compensable", "reversibility", "the effect is undone if the saga fails"),
    ("irreversible", "reversibility", "after this step, the saga can only go forward"),
    ("no_undo", "reversibility", "the effect stays if the saga fails"),
    ("read_only", "reversibility", "the step has no effect"),
    ("idempotent", "idempotency", "the step may be sent again after an unknown outcome"),
    ("not_idempotent", "idempotency", "the step is not sent again while its effect may exist"),
    ("transactional", "idempotency", "the effect commits together with a record of it"),
    ("verifiable", "check", "an unknown outcome is looked up"),
];

/// The properties that name private code, or that have a row of their own.
const OMITTED: &[&str] = &["allow", "check", "crate", "name", "undo"];

pub(crate) fn document_step(step: &mut StepModel) {
    let settings = &step.settings;
    let mut table = Table::named(&step.item, settings, &step.inputs);
    if !settings.has("wraps") && !GUARANTEES.iter().any(|(name, row, _)| *row == "reversibility" && settings.has(name))
    {
        table.row("reversibility", "`no_undo`: the effect stays if the saga fails");
    }
    for (name, row, meaning) in GUARANTEES {
        if let Some((_, value)) = settings.all().find(|(given, _)| given == name) {
            let declared = if name == row { describe(value) } else { property(name, value) };
            table.row(row, &format!("`{declared}`: {meaning}"));
        }
    }
    table.properties(settings);
    table.list("context", typed_inputs(&step.item.signature).take(1).map(|context| type_text(&context.ty)));
    table.result(&step.item);
    table.append_to(&mut step.item, "Step");
}

pub(crate) fn document_saga(saga: &mut SagaModel) {
    let settings = &saga.settings;
    let graph = &saga.graph;
    let mut table = Table::named(&saga.item, settings, &saga.inputs);
    if saga.is_part {
        table.row("use", &format!("list it in the caller's `parts({})`", saga.item.signature.ident));
    }
    table.properties(settings);
    table.list("calls", outline::steps(graph).into_iter().map(|step| written(&graph.paths[step])));
    table.list("starts", graph.sites().filter_map(|(_, site)| Some(written(&graph.paths[site.child?]))));
    for (row, is_request) in [("signals", false), ("requests", true)] {
        let waits = graph.sites().filter(|(_, site)| graph.is_request(site) == is_request);
        table.list(row, waits.flat_map(|(_, site)| &site.generics).map(|signal| written(&signal.args)));
    }
    table.list("published state", graph.state.iter().map(|state| written(&state.args)));
    table.result(&saga.item);
    if let Some(state) = StateType::of(saga) {
        table.section("States", transitions(&state));
    }
    table.append_to(&mut saga.item, if saga.is_part { "Part" } else { "Saga" });
}

/// The lines of a table in Markdown, and of the sections after it.
#[derive(Default)]
struct Table(Vec<String>);

impl Table {
    fn named(item: &FunctionItem, settings: &Settings, inputs: &[Parameter]) -> Table {
        let mut table = Table::default();
        table.list("name", [settings.item_name(&item.signature.ident)]);
        table.list("inputs", inputs.iter().map(|input| input.journal_name.clone()));
        table
    }

    /// Adds the result as it was written. The generated function returns another type.
    fn result(&mut self, item: &FunctionItem) {
        if let ReturnType::Type(_, result) = &item.signature.output {
            self.list("result", [type_text(result)]);
        }
    }

    fn row(&mut self, name: &str, value: &str) {
        self.0.push(format!("| {name} | {} |", value.replace('|', "\\|").replace('\n', " ")));
    }

    fn section(&mut self, heading: &str, lines: Vec<String>) {
        self.0.extend([String::new(), format!("# {heading}"), String::new()]);
        self.0.extend(lines);
    }

    /// Adds a row with the distinct values, if there are any.
    fn list(&mut self, name: &str, values: impl IntoIterator<Item = String>) {
        let mut distinct = Vec::new();
        for value in values {
            if !distinct.contains(&value) {
                distinct.push(value);
            }
        }
        if !distinct.is_empty() {
            self.row(name, &format!("`{}`", distinct.join("`, `")));
        }
    }

    fn properties(&mut self, settings: &Settings) {
        for (name, value) in shown(settings).filter(|(name, _)| GUARANTEES.iter().all(|(known, ..)| known != name)) {
            let value = match (name, value) {
                ("unknown", _) => "`review`".to_owned(),
                ("approval", Value::Nothing) => "two people".to_owned(),
                (_, Value::Nothing) => "yes".to_owned(),
                _ => format!("`{}`", describe(value)),
            };
            self.row(&format!("`{name}`"), &value);
        }
    }

    fn append_to(self, item: &mut FunctionItem, kind: &str) {
        let docs = item.attributes.shown.iter().filter(|attribute| attribute.path().is_ident("doc"));
        // Rustdoc removes the indentation that all lines share, so the table must have the same.
        let indentation = docs.filter_map(|doc| indentation(&doc.meta.require_name_value().ok()?.value)).min();
        let line = format!("\n{}", " ".repeat(indentation.unwrap_or(0)));
        let text = format!(
            "\n{line}# {kind} contract\n{line}| property | value |{line}| --- | --- |{line}{}",
            self.0.join(&line)
        );
        // The table alone must not satisfy the lint `missing_docs`, so the compiler does not see it without other docs.
        item.attributes.shown.push(if indentation.is_some() {
            parse_quote!(#[doc = #text])
        } else {
            parse_quote!(#[cfg_attr(any(doc, rust_analyzer), doc = #text)])
        });
    }
}

fn indentation(doc: &Expr) -> Option<usize> {
    let Expr::Lit(ExprLit { lit: Lit::Str(text), .. }) = doc else { return Some(0) };
    text.value().lines().filter_map(|line| line.find(|character| character != ' ')).min()
}

fn shown(settings: &Settings) -> impl Iterator<Item = (&'static str, &Value)> {
    settings.all().filter(|(name, _)| !OMITTED.contains(name))
}

fn property(name: &str, value: &Value) -> String {
    match (value, describe(value)) {
        _ if name == "needs" => "needs = output".to_owned(),
        (_, text) if text.is_empty() => name.to_owned(),
        (Value::Inside(_), text) => format!("{name}({text})"),
        (_, text) => format!("{name} = {text}"),
    }
}

fn describe(value: &Value) -> String {
    let nested = |settings| shown(settings).map(|(name, value)| property(name, value));
    let alternatives = |steps: &Vec<Path>| steps.iter().map(written).collect::<Vec<_>>().join(" | ");
    match value {
        Value::Nothing => String::new(),
        Value::Micros(micros) => duration::text(*micros),
        Value::Text(text) => text.value(),
        Value::Number(number) => number.to_string(),
        Value::Amount(amount) => amount.to_string(),
        Value::Factor(factor) => factor.to_string(),
        Value::Switch(on) => on.to_string(),
        Value::Path(path) | Value::Call(path, _) => written(path),
        Value::Constant(constant) => source(&constant.expression),
        Value::Expression(expression) => source(expression),
        Value::Start(start) => written(&start.saga),
        Value::Inside(settings) => joined(nested(settings)),
        Value::Paths(paths) => joined(paths.iter().map(written)),
        Value::Names(names) => joined(names.iter().map(written)),
        Value::Requirements(all) => joined(all.iter().map(alternatives)),
        Value::Labels(labels) => joined(labels.iter().map(|label| format!("{}: {}", label.name, written(&label.ty)))),
        Value::Keeps(keeps) => joined(keeps.iter().map(|keep| match keep.conditions.is_empty() {
            true => written(&keep.step),
            false => format!("{} if {}", written(&keep.step), alternatives(&keep.conditions)),
        })),
        Value::Named(key) => {
            let name = if key.is_shorthand { String::new() } else { format!("{} = ", key.name) };
            joined([name + &source(&key.value)].into_iter().chain(nested(&key.settings)))
        }
    }
}

fn type_text(ty: &syn::Type) -> String {
    let spaces = [(" :: ", "::"), (" <", "<"), ("< ", "<"), (" >", ">"), ("& ", "&"), (" ,", ",")];
    spaces.iter().fold(ty.to_token_stream().to_string(), |text, (spaced, tight)| text.replace(spaced, tight))
}

fn source(expression: &Expr) -> String {
    expression.to_token_stream().to_string().replace(" :: ", "::")
}

fn joined(items: impl Iterator<Item = String>) -> String {
    items.collect::<Vec<_>>().join(", ")
}
