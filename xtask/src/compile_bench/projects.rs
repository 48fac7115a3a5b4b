//! The projects whose builds are measured: the README's program and a generated application, for a checkout of this
//! library and for durare.

use super::generate::{self, Crate};
use super::{Kind, Options};
use crate::workspace::Workspace;
use crate::{Result, files};
use std::path::{Path, PathBuf};

/// A user's package. Its programs share their dependencies, which are therefore built only once.
pub(super) struct Project {
    /// The name of the library in the report.
    pub(super) library: String,
    /// The lines under `[dependencies]`.
    pub(super) dependencies: String,
    /// The lock file that pins the versions of the dependencies.
    pub(super) lock: PathBuf,
    pub(super) programs: Vec<Program>,
}

/// A binary of a [`Project`].
pub(super) struct Program {
    pub(super) name: String,
    pub(super) source: String,
    /// A part of a string literal in the body of one step.
    editable_text: &'static str,
}

impl Program {
    fn readme(file: &Path) -> Result<Program> {
        Ok(Program { name: "readme".to_owned(), source: files::read(file)?, editable_text: "reserve a seat" })
    }

    fn application(krate: Crate, source: String) -> Program {
        Program { name: krate.name(), source, editable_text: "{}{}a0" }
    }

    /// Returns the source with a change in the body of one step. Each round makes the body longer. As with most real
    /// edits, that moves the code after it, which makes a rebuild slower than a change of the same length does.
    pub(super) fn edited(&self, round: usize) -> Result<String> {
        let text = self.editable_text;
        if !self.source.contains(text) {
            return Err(format!("cannot edit the program {}: it does not contain `{text}`", self.name));
        }
        Ok(self.source.replacen(text, &format!("{text}{}", "x".repeat(round)), 1))
    }
}

/// Returns the projects that the options select, starting with the one for this checkout.
pub(super) fn selected(workspace: &Workspace, options: &Options) -> Result<Vec<Project>> {
    let selected = |kinds: &[Kind]| -> Vec<Crate> {
        let kinds = kinds.iter().filter(|kind| options.kinds.contains(kind));
        kinds.map(|&kind| Crate { kind, sagas: options.sagas }).collect()
    };
    let applications = selected(&[Kind::Sagas, Kind::States]);
    let mut projects = vec![checkout("this checkout".to_owned(), &workspace.root, &applications)?];
    // An earlier release does not know `state = ..`, and durare has nothing like it.
    let comparable = selected(&[Kind::Sagas]);
    for root in &options.libraries {
        projects.push(checkout(root.display().to_string(), root, &comparable)?);
    }
    if options.peers {
        projects.push(durare(workspace, &comparable)?);
    }
    Ok(projects)
}

/// Returns the project for the library in `root`. Each checkout builds its own README's program, because that of
/// this one may use newer syntax.
fn checkout(library: String, root: &Path, applications: &[Crate]) -> Result<Project> {
    let mut programs = vec![Program::readme(&root.join("typed-sagas/examples/trip.rs"))?];
    programs.extend(applications.iter().map(|&krate| Program::application(krate, application(krate))));
    // A TOML literal string, because the path may contain backslashes. Only the application needs serde and thiserror,
    // but the library depends on both with the same features.
    let dependencies = format!(
        "typed-sagas = {{ path = '{}' }}\nserde = {{ version = \"1\", features = [\"derive\"] }}\nthiserror = \"2\"\n",
        root.join("typed-sagas").display()
    );
    Ok(Project { library, dependencies, lock: root.join("Cargo.lock"), programs })
}

/// Returns a program that registers and starts each saga. Otherwise the compiler would generate no code for them.
fn application(krate: Crate) -> String {
    let register = |n| format!(".saga::<saga{n}>()");
    let start = |n| {
        format!(
            "    let run = engine.start(saga{n}(P{n} {{ input: String::new() }})).await?;\n    \
             println!(\"{{:?}}\", run.outcome().await?);\n"
        )
    };
    let registrations: String = (0..krate.sagas).map(register).collect();
    let starts: String = (0..krate.sagas).map(start).collect();
    format!(
        "{}#[typed_sagas::main]\nasync fn main() -> Result<(), Box<dyn std::error::Error>> {{\n    \
         use typed_sagas::{{Defaults, prelude::{{Engine, SqliteStore}}}};\n    \
         let store = std::sync::Arc::new(SqliteStore::open(\"runs.db\")?);\n    \
         let engine = Engine::builder(store, ()).defaults(Defaults::V1){registrations}.start().await?;\n\
         {starts}    Ok(())\n}}\n",
        generate::source(krate, "typed_sagas")
    )
}

/// durare has only its SQLite backend, as this library has by default. The lock file selects its version.
const DURARE_DEPENDENCIES: &str = "\
durare = { version = \"*\", default-features = false, features = [\"sqlite\"] }
serde = { version = \"1\", features = [\"derive\"] }
tokio = { version = \"1\", features = [\"macros\", \"rt-multi-thread\"] }
";

fn durare(workspace: &Workspace, applications: &[Crate]) -> Result<Project> {
    let folder = workspace.root.join("benches/peers/durare");
    let mut programs = vec![Program::readme(&folder.join("examples/trip.rs"))?];
    programs.extend(applications.iter().map(|&krate| Program::application(krate, durare_application(krate.sagas))));
    let (library, dependencies) = ("durare".to_owned(), DURARE_DEPENDENCIES.to_owned());
    Ok(Project { library, dependencies, lock: folder.join("Cargo.lock"), programs })
}

/// One generated saga in durare, with `<n>` for its number. Undos are steps, which the workflow calls itself. The last
/// step needs none, because nothing can fail after it.
const DURARE_SAGA: &str = r#"
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct P<n> { input: String }
#[durare::step]
async fn a<n>(ctx: &DurableContext, p: P<n>) -> Result<String> { Ok(format!("{}{}a<n>", send("key"), p.input)) }
#[durare::step]
async fn ua<n>(ctx: &DurableContext, _a: String) -> Result<()> { Ok(()) }
#[durare::step]
async fn b<n>(ctx: &DurableContext, a: String) -> Result<u64> { Ok((send("key") + a.len()) as u64 + <n>) }
#[durare::step]
async fn ub<n>(ctx: &DurableContext, _b: u64) -> Result<()> { Ok(()) }
#[durare::step]
async fn c<n>(ctx: &DurableContext, b: u64) -> Result<bool> { Ok(b.wrapping_add(send("key") as u64) > <n>) }
#[durare::workflow]
async fn saga<n>(ctx: DurableContext, input: P<n>) -> Result<String> {
    let a = a<n>(&ctx, input).await?;
    let b = match b<n>(&ctx, a.clone()).await {
        Ok(b) => b,
        Err(error) => { ua<n>(&ctx, a).await?; return Err(error); }
    };
    let c = match c<n>(&ctx, b).await {
        Ok(c) => c,
        Err(error) => { ub<n>(&ctx, b).await?; ua<n>(&ctx, a).await?; return Err(error); }
    };
    Ok(format!("{}{}{}", a, b, c))
}
"#;

const DURARE_START: &str = r#"
    let run = engine.start_with(Saga<n>, P<n> { input: String::new() }, WorkflowOptions::default()).await?;
    println!("{:?}", run.await);
"#;

fn durare_application(sagas: usize) -> String {
    let repeated = |template: &str| -> String { (0..sagas).map(|n| template.replace("<n>", &n.to_string())).collect() };
    format!(
        "use durare::{{DurableContext, DurableEngine, Result, SqliteProvider, WorkflowOptions}};\n\
         use serde::{{Deserialize, Serialize}};\nfn send(key: &str) -> usize {{ key.len() }}\n{}\
         #[tokio::main]\nasync fn main() -> Result<()> {{\n    \
         let store = std::sync::Arc::new(SqliteProvider::connect(\"sqlite://runs.db\").await?);\n    \
         let engine = DurableEngine::new(store).await?;{}    Ok(())\n}}\n",
        repeated(DURARE_SAGA),
        repeated(DURARE_START)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_round_lengthens_one_line_of_each_program() {
        let options = Options { sagas: 30, peers: true, ..Options::default() };
        let projects = selected(&Workspace::find().unwrap(), &options).unwrap();
        let programs: Vec<&Program> = projects.iter().flat_map(|project| &project.programs).collect();
        let names: Vec<&str> = programs.iter().map(|program| program.name.as_str()).collect();
        assert_eq!(names, ["readme", "sagas-30", "states-30", "readme", "sagas-30"]);
        for program in programs {
            let (first, second) = (program.edited(1).unwrap(), program.edited(2).unwrap());
            let changed = first.lines().zip(second.lines()).filter(|(first, second)| first != second);
            assert_eq!(changed.count(), 1, "{}", program.name);
            assert!(second.len() > first.len(), "{}", program.name);
        }
    }
}
