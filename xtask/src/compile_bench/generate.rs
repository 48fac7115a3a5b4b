//! Generates the benchmark's crates. They have the same types, steps, undos and bodies, and differ in the macros that
//! they use.
//!
//! Each saga has one payload type, three steps with an undo each, and a body of three calls. All sagas share one error
//! type, as they typically do in a real service.

use super::{Kind, Options};
use crate::workspace::Workspace;
use crate::{Result, files};
use std::fmt::Write as _;
use std::path::Path;

/// A generated crate.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Crate {
    /// The macros that its sagas use.
    pub(super) kind: Kind,
    /// The number of sagas.
    pub(super) sagas: usize,
}

impl Crate {
    /// Returns the package name.
    pub(super) fn name(self) -> String {
        format!("{}-{}", self.kind, self.sagas)
    }
}

/// Writes a separate workspace with a small and a large crate of each kind. The small crate measures the fixed cost.
pub(super) fn write(workspace: &Workspace, folder: &Path, options: &Options) -> Result<Vec<Crate>> {
    let crates: Vec<Crate> = Kind::ALL
        .into_iter()
        .filter(|kind| options.kinds.contains(kind))
        .flat_map(|kind| [Crate { kind, sagas: 1 }, Crate { kind, sagas: options.sagas }])
        .collect();
    let members: Vec<String> = crates.iter().map(|krate| format!("{:?}", krate.name())).collect();
    files::create(
        &folder.join("Cargo.toml"),
        format!("[workspace]\nresolver = \"3\"\nmembers = [{}]\n", members.join(", ")),
    )?;
    // Use the same dependency versions as the main workspace.
    files::copy(&workspace.root.join("Cargo.lock"), &folder.join("Cargo.lock"))?;
    for krate in &crates {
        files::create(&folder.join(krate.name()).join("Cargo.toml"), manifest(*krate, &workspace.root))?;
        files::create(&folder.join(krate.name()).join("src/lib.rs"), source(*krate, "saga_core"))?;
    }
    Ok(crates)
}

fn manifest(krate: Crate, root: &Path) -> String {
    let core = match krate.kind {
        Kind::Plain => String::new(),
        // A TOML literal string, because the path may contain backslashes.
        Kind::Steps | Kind::Sagas | Kind::States => {
            format!("saga-core = {{ path = '{}' }}\n", root.join("saga-core").display())
        }
    };
    format!(
        "[package]\nname = \"{}\"\nversion = \"0.0.0\"\nedition = \"2024\"\n\n[dependencies]\n{core}\
         serde = {{ version = \"1\", features = [\"derive\"] }}\nthiserror = \"2\"\n",
        krate.name()
    )
}

/// Returns the crate's types, steps and sagas. `library` is the crate from which it imports our macros.
pub(super) fn source(krate: Crate, library: &str) -> String {
    let mut text = match krate.kind {
        Kind::Plain => PLAIN_HEADER.to_owned(),
        Kind::Steps | Kind::Sagas | Kind::States => LIBRARY_HEADER.replace("<library>", library),
    };
    for index in 0..krate.sagas {
        append_saga(&mut text, krate.kind, index);
    }
    text
}

const PLAIN_HEADER: &str = "\
//! Generated: plain async fns.
#![allow(dead_code)]
use serde::{Deserialize, Serialize};
#[derive(Debug, thiserror::Error, Serialize, Deserialize)]
pub enum GatewayError { #[error(\"refused\")] Refused }
pub struct Cx { key: String }
impl Cx { fn key(&self) -> &str { &self.key } }
fn send(key: &str) -> usize { key.len() }
";

/// The header of the crates that use our macros, with `<library>` for the crate that they import them from.
const LIBRARY_HEADER: &str = "\
//! Generated: steps, called from sagas or from plain async fns.
#![allow(dead_code, unused_imports)]
use <library>::{Done, Failure, Saga, StepCx, StepError, saga, step};
use serde::{Deserialize, Serialize};
#[derive(Debug, thiserror::Error, Serialize, Deserialize, Failure)]
pub enum GatewayError { #[failure(refused)] #[error(\"refused\")] Refused }
fn send(key: &str) -> usize { key.len() }
";

/// Appends one saga. The bodies of the steps and of the saga are identical in all kinds.
fn append_saga(text: &mut String, kind: Kind, n: usize) {
    let plain = kind == Kind::Plain;
    let cx = if plain { "&Cx" } else { "&StepCx" };
    let done = |step: &str, output: &str| if plain { format!("&{output}") } else { format!("&Done<{step}{n}>") };
    let mut add = |line: String| {
        // Writing to a String cannot fail.
        let _ = writeln!(text, "{line}");
    };
    add(format!("#[derive(Debug, Clone, Serialize, Deserialize)]\npub struct P{n} {{ input: String }}"));
    let steps = [
        ("a", format!("p: &P{n}"), "String", format!("Ok(format!(\"{{}}{{}}a{n}\", send(cx.key()), p.input))")),
        ("b", format!("a: {}", done("a", "String")), "u64", format!("Ok((send(cx.key()) + a.len()) as u64 + {n})")),
        ("c", format!("b: {}", done("b", "u64")), "bool", format!("Ok(b.wrapping_add(send(cx.key()) as u64) > {n})")),
    ];
    for (step, input, output, body) in steps {
        if !plain {
            add(format!("#[step(compensable(undo = u{step}{n}), idempotent(key))]"));
        }
        add(format!("pub async fn {step}{n}(cx: {cx}, {input}) -> Result<{output}, GatewayError> {{ {body} }}"));
        let arguments = format!("_cx: {cx}, _{input}, _made: Option<&{output}>");
        add(format!("pub async fn u{step}{n}({arguments}) -> Result<(), GatewayError> {{ Ok(()) }}"));
    }
    match kind {
        Kind::Plain | Kind::Steps => {}
        Kind::Sagas => add("#[saga(version = 1, owner = \"bench\")]".to_owned()),
        Kind::States => add(format!("#[saga(version = 1, owner = \"bench\", state = State{n})]")),
    }
    let (cx, error, outputs) = match kind {
        Kind::Plain => ("&Cx", "GatewayError", "a, b, c"),
        Kind::Steps | Kind::Sagas | Kind::States => ("&mut Saga", "StepError<GatewayError>", "*a, *b, *c"),
    };
    add(format!(
        "pub async fn saga{n}(cx: {cx}, input: P{n}) -> Result<String, {error}> {{\n    \
         let a = a{n}(cx, &input).await?;\n    let b = b{n}(cx, &a).await?;\n    let c = c{n}(cx, &b).await?;\n    \
         Ok(format!(\"{{}}{{}}{{}}\", {outputs}))\n}}"
    ));
}
