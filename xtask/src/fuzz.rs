//! Builds the targets of `saga-fuzz` for libFuzzer, and runs them with a time limit.
//!
//! Stable Rust can instrument code through the same LLVM passes that `cargo fuzz` enables. No sanitizer is used: it
//! would require a nightly compiler, and finds little in code that forbids `unsafe`.

use crate::Result;
use crate::command::{command_line, run_command};
use crate::workspace::Workspace;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

const PACKAGE: &str = "saga-fuzz";

const TARGETS: [&str; 4] = ["journal_decode", "decide", "definition", "policy"];

/// Compiler flags for edge counters and comparison tracing. One codegen unit keeps libFuzzer's tables contiguous.
const INSTRUMENTATION_FLAGS: &[&str] = &[
    "--cfg fuzzing",
    "-Ccodegen-units=1",
    "-Cdebug-assertions",
    "-Cpasses=sancov-module",
    "-Cllvm-args=-sanitizer-coverage-level=4",
    "-Cllvm-args=-sanitizer-coverage-inline-8bit-counters",
    "-Cllvm-args=-sanitizer-coverage-pc-table",
    "-Cllvm-args=-sanitizer-coverage-trace-compares",
];

/// The maximum input length in bytes. Longer inputs only cost time, because no target needs more.
const MAX_INPUT_LENGTH: u32 = 1_024;

/// The time per target in `cargo xtask test --full`.
const CHECK_SECONDS: u32 = 8;

/// A run with fewer inputs or less coverage than this indicates a broken setup.
const MIN_INPUTS: u64 = 2_000;
const MIN_EDGES: u64 = 1_000;

/// The options of `cargo xtask fuzz`.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Options {
    /// The time per target.
    pub(crate) seconds: u32,
    /// The only target to run, or `None` for all.
    pub(crate) only: Option<String>,
    /// Whether to merge new inputs into the repository's corpus.
    pub(crate) keep: bool,
}

impl Default for Options {
    fn default() -> Options {
        Options { seconds: 60, only: None, keep: false }
    }
}

/// A built fuzz target.
struct Fuzzer {
    name: &'static str,
    program: PathBuf,
    /// The corpus in the repository.
    repository_corpus: PathBuf,
    /// The corpus that accumulates on this machine.
    local_corpus: PathBuf,
    /// The output of the last run.
    log: PathBuf,
}

/// Runs each target for a few seconds, two at a time. Returns the number of targets.
pub(crate) fn check(workspace: &Workspace) -> Result<u64> {
    let fuzzers = build(workspace)?;
    for pair in fuzzers.chunks(2) {
        let running: Vec<(&Fuzzer, Child)> =
            pair.iter().map(|fuzzer| Ok((fuzzer, fuzzer.start(CHECK_SECONDS)?))).collect::<Result<_>>()?;
        let results: Vec<Result<()>> = running.into_iter().map(|(fuzzer, child)| fuzzer.finish(child)).collect();
        results.into_iter().collect::<Result<()>>()?;
    }
    Ok(fuzzers.len() as u64)
}

/// Runs `cargo xtask fuzz`.
pub(crate) fn run(workspace: &Workspace, options: &Options) -> Result<()> {
    let wanted = |name: &str| options.only.as_deref().is_none_or(|only| only == name);
    let fuzzers: Vec<Fuzzer> = build(workspace)?.into_iter().filter(|fuzzer| wanted(fuzzer.name)).collect();
    if fuzzers.is_empty() {
        return Err(format!("unknown target; expected one of {}", TARGETS.join(", ")));
    }
    for fuzzer in &fuzzers {
        fuzzer.finish(fuzzer.start(options.seconds)?)?;
        if options.keep {
            fuzzer.update_corpus()?;
        }
    }
    Ok(())
}

fn build(workspace: &Workspace) -> Result<Vec<Fuzzer>> {
    let host = workspace.host()?;
    let mut build = workspace.cargo_optimised(&["build", "--locked", "--package", PACKAGE, "--bins"]);
    // An explicit `--target` leaves build scripts and proc macros uninstrumented, so the mutants' build can reuse them.
    build.args(["--target", &host]).env("RUSTFLAGS", INSTRUMENTATION_FLAGS.join(" "));
    run_command(build)?;
    let folder = |path: PathBuf| {
        let created = std::fs::create_dir_all(&path);
        created.map(|()| path.clone()).map_err(|error| format!("cannot create {}: {error}", path.display()))
    };
    let output_folder = workspace.target.join("fuzz");
    let fuzzer = |name: &'static str| {
        Ok(Fuzzer {
            name,
            program: workspace.optimised_target().join(&host).join("debug").join(name),
            repository_corpus: folder(workspace.root.join("fuzz/corpus").join(name))?,
            local_corpus: folder(output_folder.join("corpus").join(name))?,
            log: output_folder.join(name).with_extension("log"),
        })
    };
    TARGETS.into_iter().map(fuzzer).collect()
}

impl Fuzzer {
    fn start(&self, seconds: u32) -> Result<Child> {
        let log = std::fs::File::create(&self.log);
        let log = log.map_err(|error| format!("cannot write {}: {error}", self.log.display()))?;
        let mut command = Command::new(&self.program);
        command.args([
            format!("-max_total_time={seconds}"),
            format!("-max_len={MAX_INPUT_LENGTH}"),
            // Allow more memory: the targets leak each generated definition, because it must be `'static`.
            "-rss_limit_mb=4096".to_owned(),
            "-print_final_stats=1".to_owned(),
            format!("-artifact_prefix={}-", self.log.with_extension("").display()),
        ]);
        command
            .arg(&self.local_corpus)
            .arg(&self.repository_corpus)
            .stdin(Stdio::null())
            .stderr(log)
            .stdout(Stdio::null());
        println!("  $ {} for {seconds} s", self.name);
        command.spawn().map_err(|error| format!("cannot start `{}`: {error}", command_line(&command)))
    }

    /// Waits for the fuzzer and checks its statistics. Fails if it ran too few inputs or covered too little code.
    fn finish(&self, mut child: Child) -> Result<()> {
        let status = child.wait().map_err(|error| format!("cannot wait for {}: {error}", self.name))?;
        let output = std::fs::read(&self.log).map_err(|error| format!("{}: {error}", self.log.display()))?;
        let output = String::from_utf8_lossy(&output);
        if !status.success() {
            return Err(format!("{}\n{}", self.name, describe_failure(&output, self.name)));
        }
        match (executed_inputs(&output), covered_edges(&output)) {
            (Some(inputs), Some(edges)) if inputs >= MIN_INPUTS && edges >= MIN_EDGES => {
                println!("    {}: {inputs} inputs, {edges} edges", self.name);
                Ok(())
            }
            (inputs, edges) => Err(format!("{} ran only {inputs:?} inputs and covered {edges:?} edges", self.name)),
        }
    }

    /// Replaces the repository's corpus with a minimal one that has the coverage of both corpora.
    fn update_corpus(&self) -> Result<()> {
        let merged = self.local_corpus.with_extension("merged");
        let write_error = |error: std::io::Error| format!("cannot write the corpus of {}: {error}", self.name);
        if merged.exists() {
            std::fs::remove_dir_all(&merged).map_err(write_error)?;
        }
        std::fs::create_dir_all(&merged).map_err(write_error)?;
        let mut merge = Command::new(&self.program);
        // Keep the fewest files that reach every edge. With hit counters, libFuzzer would keep thousands of files.
        merge.args(["-set_cover_merge=1", "-use_counters=0"]).arg(format!("-max_len={MAX_INPUT_LENGTH}"));
        merge.args([&merged, &self.repository_corpus, &self.local_corpus]);
        merge.stdout(Stdio::null()).stderr(Stdio::null());
        run_command(merge)?;
        for file in files(&self.repository_corpus).map_err(write_error)? {
            // Past crashes stay as regression tests, even if they add no coverage.
            if !name(&file).starts_with("crash-") {
                std::fs::remove_file(file).map_err(write_error)?;
            }
        }
        for file in files(&merged).map_err(write_error)? {
            std::fs::copy(&file, self.repository_corpus.join(name(&file))).map_err(write_error)?;
        }
        Ok(())
    }
}

fn files(folder: &Path) -> std::io::Result<Vec<PathBuf>> {
    std::fs::read_dir(folder)?.map(|entry| Ok(entry?.path())).collect()
}

fn name(file: &Path) -> String {
    file.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

/// Extracts the panic message from libFuzzer's output, and adds the command that reproduces it.
fn describe_failure(output: &str, target: &str) -> String {
    let panic = output.lines().skip_while(|line| !line.contains("panicked at")).take(3);
    let mut lines: Vec<String> = panic.map(str::to_owned).collect();
    let file = output.lines().find_map(|line| line.split_once("Test unit written to ")).map(|(_, file)| file.trim());
    match file {
        Some(file) => lines.push(format!("  cargo run -p {PACKAGE} --bin {target} -- {file}")),
        None => lines.extend(output.lines().rev().take(5).map(str::to_owned)),
    }
    lines.join("\n")
}

/// Parses `stat::number_of_executed_units: 158466`.
fn executed_inputs(output: &str) -> Option<u64> {
    let line = output.lines().find_map(|line| line.strip_prefix("stat::number_of_executed_units:"))?;
    line.trim().parse().ok()
}

/// Parses the last line of the form `#158466 DONE   cov: 4027 ft: 16459 ..`.
fn covered_edges(output: &str) -> Option<u64> {
    let (_, after) = output.lines().filter_map(|line| line.split_once(" cov: ")).next_back()?;
    after.split_whitespace().next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const OUTPUT: &str = "INFO: Loaded 1 modules\n#12\tNEW    cov: 7 ft: 9 corp: 2\n#158466\tDONE   cov: 4027 ft: 16459 corp: 1839/39Kb\nstat::number_of_executed_units: 158466\n";

    #[test]
    fn parses_the_statistics_of_libfuzzer() {
        assert_eq!((executed_inputs(OUTPUT), covered_edges(OUTPUT)), (Some(158_466), Some(4_027)));
        assert_eq!((executed_inputs(""), covered_edges("")), (None, None));
    }

    #[test]
    fn a_failure_shows_the_panic_and_how_to_reproduce_it() {
        let output =
            "#1 cov: 5\nthread '<unnamed>' panicked at a.rs:1:2:\nit is wrong\nTest unit written to dir/crash-1\n";
        let lines = describe_failure(output, "decide");
        assert!(lines.contains("it is wrong") && lines.contains("cargo run -p saga-fuzz --bin decide -- dir/crash-1"));
    }

    #[test]
    fn every_target_is_built_and_has_a_corpus() {
        let root = crate::workspace::root().unwrap();
        let manifest = std::fs::read_to_string(root.join("fuzz/Cargo.toml")).unwrap();
        let named = manifest.lines().filter(|line| line.starts_with("path = \"targets/")).count();
        assert_eq!(named, TARGETS.len());
        for target in TARGETS {
            assert!(manifest.contains(&format!("targets/{target}.rs")), "{target} is not built");
            assert!(root.join("fuzz/corpus").join(target).is_dir(), "{target} has no corpus");
        }
    }
}
