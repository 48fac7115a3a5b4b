//! Checks many programs as modules of one generated package.

use crate::Outcome;
use crate::verdict::Verdict;
use serde_json::Value;
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The last modules of the crate, which contain a flow error, a flow warning and a borrow error. If rustc reports all
/// three, it has also run those phases on the other modules.
const CANARIES: [&str; 3] = [
    "use saga_tests::prelude::*;
    #[saga(version = 1, owner = \"me\")]
    pub async fn order(cx: &mut Saga) -> Result<(), Refusal> { publish_any(cx).await?; Ok(()) }",
    "use saga_tests::prelude::*;
    #[saga(version = 1, owner = \"me\")]
    pub async fn order(cx: &mut Saga) -> Result<(), Refusal> { reserve(cx, 1).await; publish(cx, 1).await?; Ok(()) }",
    "fn twice(text: String) -> [String; 2] { [text, text] }",
];

/// The number of programs in one crate. The time that rustc takes for a program grows with the size of its crate.
const BATCH: usize = 100;

pub(crate) struct Package {
    folder: PathBuf,
    target: PathBuf,
}

impl Package {
    /// Writes the manifest, and a library with the preludes, each given by its module name and source. That library
    /// replaces `saga-tests`, to avoid building SQLite.
    pub(crate) fn create(root: &Path, folder: &Path, target: &Path, preludes: &[(String, String)]) -> Outcome<Package> {
        let package = Package { folder: folder.to_owned(), target: target.to_owned() };
        fs::create_dir_all(folder.join("src"))?;
        let manifest = format!(
            "[package]\nname = \"metamorphic\"\nversion = \"0.0.0\"\nedition = \"2024\"\n\n[lib]\nname = \"saga_tests\"\n\n\
             [dependencies]\ntyped-sagas = {{ path = {:?}, features = [\"schedules\"] }}\n\
             saga-core = {{ path = {:?}, features = [\"simulate\"] }}\n\
             serde = {{ version = \"1\", features = [\"derive\"] }}\nserde_json = \"1\"\nthiserror = \"2\"\n\
             tokio = \"1\"\ntracing = {{ version = \"0.1\", default-features = false }}\nuuid = \"1\"\n\n[workspace]\n",
            root.join("typed-sagas"),
            root.join("saga-core"),
        );
        fs::write(folder.join("Cargo.toml"), manifest)?;
        fs::copy(root.join("Cargo.lock"), folder.join("Cargo.lock"))?;
        for (module, source) in preludes {
            fs::write(folder.join(format!("src/{module}.rs")), source)?;
        }
        let library: String = preludes.iter().map(|(module, _)| format!("pub mod {module};\n")).collect();
        fs::write(folder.join("src/lib.rs"), library)?;
        Ok(package)
    }

    /// Returns the verdict on each program. `prefix` distinguishes the files of one call from those of another.
    pub(crate) fn verdicts(&self, prefix: &str, programs: &[&str]) -> Outcome<Vec<Verdict>> {
        let batches =
            programs.chunks(BATCH).enumerate().map(|(number, batch)| self.batch(&format!("{prefix}{number}_"), batch));
        Ok(batches.collect::<Outcome<Vec<_>>>()?.concat())
    }

    fn batch(&self, prefix: &str, programs: &[&str]) -> Outcome<Vec<Verdict>> {
        for (index, program) in programs.iter().chain(&CANARIES).enumerate() {
            fs::write(self.folder.join(format!("src/{prefix}{index}.rs")), program)?;
        }
        let mut verdicts = vec![Verdict::default(); programs.len()];
        let mut pending: BTreeSet<usize> = (0..programs.len()).collect();
        // Some errors, such as an unresolved import, stop rustc. The check is then repeated without the refused
        // programs.
        loop {
            let canaries = programs.len()..programs.len() + CANARIES.len();
            verdicts.resize(canaries.end, Verdict::default());
            let modules: String =
                pending.iter().copied().chain(canaries).map(|index| format!("mod {prefix}{index};\n")).collect();
            let main = format!("#![allow(unused)]\nuse saga_tests::bodies as prelude;\n{modules}fn main() {{}}\n");
            fs::write(self.folder.join("src/main.rs"), main)?;
            let (diagnostics, output) = self.check()?;
            let mut stray = String::new();
            for diagnostic in &diagnostics {
                match culprit(diagnostic, prefix).and_then(|index| verdicts.get_mut(index)) {
                    Some(verdict) => verdict.add(diagnostic),
                    None if diagnostic["level"] == "error" => stray.extend(diagnostic["rendered"].as_str()),
                    None => {}
                }
            }
            let is_complete = verdicts.split_off(programs.len()).iter().all(|canary| !canary.is_accepted());
            if is_complete && stray.is_empty() {
                return Ok(verdicts);
            }
            let before = pending.len();
            pending.retain(|index| !verdicts[*index].is_refused());
            if pending.len() == before {
                return Err(
                    format!("the check failed outside the programs, or accepted a canary:\n{stray}{output}").into()
                );
            }
        }
    }

    /// Returns rustc's diagnostics, and cargo's own output.
    fn check(&self) -> Outcome<(Vec<Value>, String)> {
        let mut cargo = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
        cargo.args(["check", "--quiet", "--message-format", "json", "--target-dir"]).arg(&self.target);
        let output = cargo.current_dir(&self.folder).env("CARGO_INCREMENTAL", "0").stdin(Stdio::null()).output()?;
        let lines = String::from_utf8_lossy(&output.stdout);
        let messages = lines.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
        let diagnostics = messages.filter_map(|mut message| message.get_mut("message").map(Value::take)).collect();
        Ok((diagnostics, String::from_utf8_lossy(&output.stderr).into_owned()))
    }
}

/// Returns the index of the program that a diagnostic is about. If it points into the library, one of its notes may
/// name the program.
fn culprit(diagnostic: &Value, prefix: &str) -> Option<usize> {
    let own = diagnostic["spans"].as_array()?.iter().find_map(|span| module(span, prefix));
    own.or_else(|| diagnostic["children"].as_array()?.iter().find_map(|note| culprit(note, prefix)))
}

/// Returns the index of the program that contains the span, or the macro invocation that produced it.
fn module(span: &Value, prefix: &str) -> Option<usize> {
    let file = Path::new(span["file_name"].as_str()?).file_stem()?.to_str()?;
    let index = file.strip_prefix(prefix).and_then(|index| index.parse().ok());
    index.or_else(|| module(&span["expansion"]["span"], prefix))
}
