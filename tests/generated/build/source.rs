//! Renders a generated family as Rust: its sagas in one or two versions, its parts, and the simulator's setup.

use crate::steps::{CHARGE, Class, DELIVER, Step, Takes};

/// The versions of a saga in which a line or a property appears.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Versions {
    Both,
    Old,
    New,
}

pub(crate) type Lines = Vec<(Versions, String)>;

pub(crate) enum Kind {
    Saga { has_two_versions: bool },
    Part { output: String },
}

pub(crate) struct Function {
    pub(crate) name: String,
    pub(crate) kind: Kind,
    pub(crate) properties: Lines,
    pub(crate) body: Lines,
}

/// The path of each signal type in a body, and an expression for a value of that type.
const MESSAGES: [(&str, &str); 7] = [
    ("Go", "Go"),
    ("Verdict", "Verdict(true)"),
    ("Countersign", "Countersign(true)"),
    ("Vote", "Vote { voter: 1 }"),
    ("Quote", "Quote"),
    ("asked::Consent", "asked::Consent(true)"),
    ("unasked::Consent", "unasked::Consent(true)"),
];

/// The functions of one family. Each comes after the functions that it calls, so the root saga is last.
pub(crate) struct Family<'a> {
    pub(crate) functions: Vec<Function>,
    pub(crate) pool: &'a [Step],
}

fn select(lines: &Lines, version: Versions) -> impl Iterator<Item = &str> {
    lines.iter().filter(move |(has, _)| [Versions::Both, version].contains(has)).map(|(_, line)| line.as_str())
}

fn calls(code: &str, name: &str) -> bool {
    code.split(|character: char| !character.is_alphanumeric() && character != '_').any(|word| word == name)
}

impl Function {
    fn code(&self, version: Versions) -> String {
        select(&self.body, version).map(|line| format!("{line}\n")).collect()
    }

    fn has_two_versions(&self) -> bool {
        matches!(self.kind, Kind::Saga { has_two_versions: true })
    }
}

impl Family<'_> {
    /// Returns the steps that the family calls, and the steps whose evidence those take.
    pub(crate) fn steps(&self) -> Vec<&Step> {
        let code: String = self.functions.iter().map(|function| function.code(Versions::New)).collect();
        let is_called = |step: &Step| calls(&code, &step.name);
        let is_named = |index: usize| {
            let takes = [Some(Takes::Borrowed(index)), Some(Takes::Consumed(index))];
            self.pool.iter().any(|step| takes.contains(&step.takes) && is_called(step))
        };
        let used = self.pool.iter().enumerate().filter(|(index, step)| is_called(step) || is_named(*index));
        used.map(|(_, step)| step).collect()
    }

    pub(crate) fn source(&self, number: u64) -> String {
        let mut source = String::new();
        let old = self.functions.iter().filter(|function| function.has_two_versions());
        let old: String = old.map(|function| self.function(function, Versions::Old)).collect();
        if !old.is_empty() {
            let indented: String = old.trim_end().lines().map(|line| format!("    {line}\n")).collect();
            // Import by name: with a glob import, names that exist in both versions would be ambiguous in the expansion
            // of `#[saga]`.
            let shared = self.functions.iter().filter(|function| !function.has_two_versions());
            let shared: String = shared.map(|function| format!(", {}", function.name)).collect();
            source += &format!("pub mod v1 {{\n    use super::{{steps::*{shared}}};\n\n{indented}}}\n\n");
        }
        source.extend(self.functions.iter().map(|function| self.function(function, Versions::New)));
        source + &self.exploration(number)
    }

    fn parts_called_by<'a>(&'a self, code: &'a str) -> impl Iterator<Item = &'a Function> {
        self.functions.iter().filter(|other| matches!(other.kind, Kind::Part { .. }) && calls(code, &other.name))
    }

    /// Returns the code of a function and of the parts that it calls.
    fn with_parts(&self, function: &Function, version: Versions) -> String {
        let code = function.code(version);
        let parts: String = self.parts_called_by(&code).map(|part| self.with_parts(part, version)).collect();
        code + &parts
    }

    fn function(&self, function: &Function, version: Versions) -> String {
        let (name, code) = (&function.name, function.code(version));
        let (attribute, first, output) = match &function.kind {
            Kind::Part { output } => ("part", None, output.as_str()),
            Kind::Saga { has_two_versions: true } if version == Versions::New => {
                ("saga", Some(format!("version = 2, owner = \"team\", continues = v1::{name}")), "()")
            }
            Kind::Saga { .. } => ("saga", Some("version = 1, owner = \"team\"".to_owned()), "()"),
        };
        let list = |property: &str, names: Vec<&String>| {
            let names: Vec<&str> = names.into_iter().map(String::as_str).collect();
            (!names.is_empty()).then(|| format!("{property}({})", names.join(", ")))
        };
        let mut properties = Vec::from_iter(first);
        if attribute == "saga" {
            properties.push(format!("state = State{}", name.replace('_', "")));
        }
        properties.extend(select(&function.properties, version).map(str::to_owned));
        properties.extend(list("parts", self.parts_called_by(&code).map(|part| &part.name).collect()));
        let (all, charge) = (self.with_parts(function, version), &self.pool[CHARGE].name);
        let conditional = format!("{charge} if {}", self.pool[DELIVER].name);
        let mut keeps = Vec::from_iter((attribute == "saga" && calls(&all, charge)).then_some(&conditional));
        if calls(&code, "continue_as_new") {
            let steps = self.pool.iter().filter(|step| step.class == Class::Compensable).map(|step| &step.name);
            let children = self.functions.iter().map(|other| &other.name).filter(|name| name.starts_with("child"));
            keeps.extend(steps.chain(children).filter(|name| calls(&all, name) && *name != charge));
        }
        properties.extend(list("keeps", keeps));
        let properties = if properties.is_empty() { String::new() } else { format!("({})", properties.join(", ")) };
        format!(
            "#[{attribute}{properties}]\n\
             pub async fn {name}(cx: &mut Saga, account: u64, turn: u64) -> Result<{output}, Refusal> {{\n{code}}}\n\n"
        )
    }

    /// Returns the simulator options for how the root starts and whether payloads go to a blob store. They depend on
    /// the family's number, so that a few consecutive families cover every variant.
    fn options(&self, number: u64) -> impl Iterator<Item = String> {
        let overlap = ["Skip", "Wait", "SideBySide"][(number / 5 % 3) as usize];
        let start = match number % 5 {
            0 => Some([".in_a_transaction()", ".after(hours(1))"][(number / 5 % 2) as usize].to_owned()),
            // The simulator does not combine a deploy with a schedule.
            2 if !self.functions.iter().any(Function::has_two_versions) => {
                Some(format!(".on_a_schedule(schedule::Overlap::{overlap})"))
            }
            _ => None,
        };
        start.into_iter().chain(number.is_multiple_of(3).then(|| ".blobs(1)".to_owned()))
    }

    fn exploration(&self, number: u64) -> String {
        let mut setup = vec!["explore(|| root(7, 1))".to_owned(), ".environment(Services::new)".to_owned()];
        setup.extend(self.options(number));
        if number % 4 == 1 {
            setup.push(".defaults(saga_core::Defaults::V1)".to_owned());
        }
        let mut messages = MESSAGES.to_vec();
        for saga in self.functions.iter().filter(|function| matches!(function.kind, Kind::Saga { .. })) {
            let name = &saga.name;
            setup.extend((name != "root").then(|| format!(".child::<{name}>()")));
            setup.extend(saga.has_two_versions().then(|| match name.as_str() {
                "root" => ".deploy_from(|| v1::root(7, 1))".to_owned(),
                _ => format!(".old_child::<v1::{name}>()"),
            }));
            let code = self.with_parts(saga, Versions::New);
            let awaited = messages.extract_if(.., |(signal, _)| code.contains(&format!("::<{signal}>")));
            setup.extend(awaited.map(|(_, message)| format!(".signal_of::<{name}, _>({message}).times(3)")));
        }
        let transactional = self.steps().into_iter().filter(|step| step.is_transactional);
        setup.extend(transactional.map(|step| format!(".output::<{}>(|| 1)", step.name)));
        format!("pub fn exploration() -> Explore<root, Services> {{\n    {}\n}}\n", setup.join("\n        "))
    }
}
