//! Command-line parsing.

use crate::bodies;
use crate::compile_bench::{APPLICATION_SAGAS, Kind, Options};
use crate::fuzz;
use crate::metamorphic;
use crate::suite::{Part, Scope};
use lexopt::{Arg, Parser, ValueExt as _};
use std::ffi::OsString;
use std::path::PathBuf;

/// The output of `cargo xtask --help`.
pub(crate) const USAGE: &str = "\
usage: cargo xtask <task>

  test [..]              run the checks of CI: format, dependencies, lints, docs, tests, compat, the example and the book
      --full             also run the slow stages: storm, upgrade, install, fuzz, mutants, bodies and others
      --quick            run only format, lints and the fast tests; needs and installs no other program
      -p CRATE           run only format and this crate's lints, tests and doctests
      --from STAGE       start at this stage, for example after fixing a failure
      --only STAGES      run only these stages, separated by commas
  fuzz [..]              run the libFuzzer targets; new inputs are saved in the target folder
      --seconds N        time per target (default 60)
      --only TARGET      run only this target
      --keep             then add the inputs that reached new code to fuzz/corpus, and minimise it
  mutants                inject known bugs into the library, and check that the simulator finds each one
  bodies [..]            simulate random code: small bodies that may violate step order, and families of sagas
      --count N          number of small bodies (default 300)
      --families N       number of families (default 100)
      --walks N          random schedules per family (default 100)
      --seed N           seed of the bodies, and number of the first family (default 22)
      --library DIR      compile the small bodies against another checkout; requires --families 0
  metamorphic [..]       rewrite sagas into equivalent forms, and check that the compiler's verdicts stay the same
      --seed N           seed of the generated bodies and of the choice of rewrites (default 1)
  cluster [..]           inject faults into Patroni clusters under load, and look for lost entries (about 30 minutes)
      --only CASE        run only this case; may be repeated
      --rounds N         rounds per case (default: 10 for the five failovers, 1 for the others)
      --jobs N           number of concurrent clusters (default 3)
  conformance [..]       run the conformance suite on a PostgreSQL or MySQL server; creates and drops its own schemas
      --postgres URL     the server (default: SAGA_STORE)
      --mysql URL        the same for MySQL or MariaDB
      --durable-storage  accept settings that do not sync, as on Neon and Aurora
      --only TEXT        run only the cases whose names contain this text
  compat                 check that the public items, JSON keys, programs and stored runs of earlier releases still work
  book                   update the code snippets in the book and the README from their source files
  site                   build the book and the API documentation in target/site, and check all links
  tutorial               follow the book's tutorial in an empty folder, and compare the output
  install-check          install the library outside the checkout, from packages and from git, and run the README's program
  release                require the project's addresses, and publish the packages in a dry run
  bless                  update the goldens (compiler messages, macro expansions, the trace); review the diff before committing
  bench compile [..]     measure what #[step] and #[saga] add to `cargo check`, compared with plain async fns
      --builds           instead measure cold builds and rebuilds of the README's program and of an application
      --library DIR      with --builds, also measure another checkout; may be repeated
      --peers            with --builds, also measure durare
      --rounds N         number of checks of each crate, or rebuilds of each program (default 5)
      --sagas N          sagas per large crate (default 100, or 30 with --builds)
      --only KIND        generate only `plain`, `steps`, `sagas` or `states`; may be repeated
  bench speed [..]       measure throughput, latency and commits for each shape of saga; with --peers, also other engines
  bench scale [..]       measure long sagas, many runs and workers, memory use, and a restart with thousands of open runs
  bench load [..]        count the work and the delays under backlogs, hanging services, long queues and large stores
  bench cluster [..]     measure the cost of a synchronous standby, and two shards against one
  bench lists [..]       measure lists, filters and counts on a large store
  bench profile [..]     run a fixed number of sagas for a profiler; `bench profile --help` lists the options of all six";

/// A task and its options.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Task {
    /// Print the usage.
    Help,
    /// Check the workspace.
    Test(Scope),
    /// Run the fuzz targets.
    Fuzz(fuzz::Options),
    /// Check that the simulator finds injected bugs.
    Mutants,
    /// Search generated sagas for bugs.
    Bodies(bodies::Options),
    /// Compare the compiler's verdicts on sagas and on equivalent rewrites.
    Metamorphic { seed: u64 },
    /// Inject faults into replicated clusters. The arguments are forwarded.
    Cluster(Vec<OsString>),
    /// Run the conformance suite on a server. The arguments are forwarded.
    Conformance(Vec<OsString>),
    /// Check compatibility with earlier releases.
    Compat,
    /// Update the book's code snippets.
    Book,
    /// Build the site.
    Site,
    /// Prepare the packages of a release.
    Release,
    /// Follow the tutorial.
    Tutorial,
    /// Install the library as a new user would.
    InstallCheck,
    /// Update the goldens.
    Bless,
    /// Measure compile times.
    BenchCompile(Options),
    /// Run a benchmark of `saga-benches`. The arguments are forwarded.
    Bench(Vec<OsString>),
}

/// Parses the command line.
pub(crate) fn parse(mut parser: Parser) -> Result<Task, lexopt::Error> {
    let Some(first) = parser.next()? else { return Err("a task is required".into()) };
    let task = match first {
        Arg::Short('h') | Arg::Long("help") => Task::Help,
        Arg::Value(name) if name == "help" => Task::Help,
        Arg::Value(name) if name == "test" => return parse_test(parser),
        Arg::Value(name) if name == "fuzz" => return parse_fuzz(parser),
        Arg::Value(name) if name == "mutants" => Task::Mutants,
        Arg::Value(name) if name == "bodies" => return parse_bodies(parser),
        Arg::Value(name) if name == "metamorphic" => return parse_metamorphic(parser),
        Arg::Value(name) if name == "cluster" => forward(&mut parser, Task::Cluster)?,
        Arg::Value(name) if name == "conformance" => forward(&mut parser, Task::Conformance)?,
        Arg::Value(name) if name == "compat" => Task::Compat,
        Arg::Value(name) if name == "book" => Task::Book,
        Arg::Value(name) if name == "site" => Task::Site,
        Arg::Value(name) if name == "release" => Task::Release,
        Arg::Value(name) if name == "tutorial" => Task::Tutorial,
        Arg::Value(name) if name == "install-check" => Task::InstallCheck,
        Arg::Value(name) if name == "bless" => Task::Bless,
        Arg::Value(name) if name == "bench" => return parse_bench(parser),
        other => return Err(other.unexpected()),
    };
    match parser.next()? {
        None => Ok(task),
        Some(extra) => Err(extra.unexpected()),
    }
}

/// Collects the remaining arguments for a task whose own program parses them.
fn forward(parser: &mut Parser, task: fn(Vec<OsString>) -> Task) -> Result<Task, lexopt::Error> {
    let arguments: Vec<OsString> = parser.raw_args()?.collect();
    Ok(if arguments.iter().any(|name| name == "--help" || name == "-h") { Task::Help } else { task(arguments) })
}

fn parse_test(mut parser: Parser) -> Result<Task, lexopt::Error> {
    let mut scope = Scope::All { full: false, part: Part::Whole };
    while let Some(argument) = parser.next()? {
        scope = match (argument, scope) {
            (Arg::Long("quick"), Scope::All { full: false, part: Part::Whole }) => Scope::Quick,
            (Arg::Short('p') | Arg::Long("package"), Scope::All { full: false, part: Part::Whole }) => {
                Scope::Package(parser.value()?.string()?)
            }
            (Arg::Long("full"), Scope::All { full: false, part }) => Scope::All { full: true, part },
            (Arg::Long("from"), Scope::All { full, part: Part::Whole }) => {
                Scope::All { full, part: Part::From(parser.value()?.string()?) }
            }
            (Arg::Long("only"), Scope::All { full, part: Part::Whole }) => {
                let names = parser.value()?.string()?.split(',').map(|name| name.trim().to_owned()).collect();
                Scope::All { full, part: Part::Only(names) }
            }
            (other, _) => return Err(other.unexpected()),
        };
    }
    Ok(Task::Test(scope))
}

fn parse_fuzz(mut parser: Parser) -> Result<Task, lexopt::Error> {
    let mut options = fuzz::Options::default();
    while let Some(argument) = parser.next()? {
        match argument {
            Arg::Long("seconds") => options.seconds = parser.value()?.parse()?,
            Arg::Long("only") => options.only = Some(parser.value()?.string()?),
            Arg::Long("keep") => options.keep = true,
            other => return Err(other.unexpected()),
        }
    }
    if options.seconds == 0 {
        return Err("--seconds must be at least 1".into());
    }
    Ok(Task::Fuzz(options))
}

fn parse_bodies(mut parser: Parser) -> Result<Task, lexopt::Error> {
    let mut options = bodies::Options::default();
    while let Some(argument) = parser.next()? {
        match argument {
            Arg::Long("count") => options.count = parser.value()?.parse()?,
            Arg::Long("seed") => options.seed = parser.value()?.parse()?,
            Arg::Long("families") => options.families = parser.value()?.parse()?,
            Arg::Long("walks") => options.walks = parser.value()?.parse()?,
            Arg::Long("library") => options.library = Some(absolute_path(&mut parser)?),
            other => return Err(other.unexpected()),
        }
    }
    Ok(Task::Bodies(options))
}

/// Parses an option's value as a path. It is relative to the caller's directory, but cargo will run elsewhere.
fn absolute_path(parser: &mut Parser) -> Result<PathBuf, lexopt::Error> {
    Ok(std::path::absolute(parser.value()?).map_err(|error| error.to_string())?)
}

fn parse_metamorphic(mut parser: Parser) -> Result<Task, lexopt::Error> {
    let mut seed = metamorphic::DEFAULT_SEED;
    while let Some(argument) = parser.next()? {
        match argument {
            Arg::Long("seed") => seed = parser.value()?.parse()?,
            other => return Err(other.unexpected()),
        }
    }
    Ok(Task::Metamorphic { seed })
}

fn parse_bench(mut parser: Parser) -> Result<Task, lexopt::Error> {
    match parser.next()? {
        Some(Arg::Value(name)) if name == "compile" => {}
        Some(Arg::Value(name))
            if ["speed", "scale", "load", "cluster", "lists", "profile"].iter().any(|known| name == *known) =>
        {
            return Ok(Task::Bench(std::iter::once(name).chain(parser.raw_args()?).collect()));
        }
        _ => {
            return Err(
                "expected a benchmark: `compile`, `speed`, `scale`, `load`, `cluster`, `lists` or `profile`".into()
            );
        }
    }
    let mut options = Options::default();
    let mut only = Vec::new();
    let mut sagas = None;
    while let Some(argument) = parser.next()? {
        match argument {
            Arg::Long("rounds") => options.rounds = parser.value()?.parse()?,
            Arg::Long("sagas") => sagas = Some(parser.value()?.parse()?),
            Arg::Long("builds") => options.builds = true,
            Arg::Long("library") => options.libraries.push(absolute_path(&mut parser)?),
            Arg::Long("peers") => options.peers = true,
            Arg::Long("only") => only.push(parser.value()?.parse::<Kind>()?),
            other => return Err(other.unexpected()),
        }
    }
    if !only.is_empty() {
        options.kinds = only;
    }
    let default_sagas = if options.builds { APPLICATION_SAGAS } else { options.sagas };
    options.sagas = sagas.unwrap_or(default_sagas);
    let compares_libraries = options.peers || !options.libraries.is_empty();
    if compares_libraries && !options.builds {
        return Err("--library and --peers require --builds".into());
    }
    if options.rounds == 0 || options.sagas < 2 {
        return Err("a marginal cost requires at least 1 round and 2 sagas".into());
    }
    Ok(Task::BenchCompile(options))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(arguments: &[&str]) -> Result<Task, String> {
        parse(Parser::from_args(arguments)).map_err(|error| error.to_string())
    }

    #[test]
    fn parses_tasks_and_rejects_extra_arguments() {
        assert_eq!(parsed(&["test"]), Ok(Task::Test(Scope::All { full: false, part: Part::Whole })));
        assert_eq!(parsed(&["test", "--quick"]), Ok(Task::Test(Scope::Quick)));
        assert_eq!(parsed(&["test", "-p", "xtask"]), Ok(Task::Test(Scope::Package("xtask".to_owned()))));
        let part = Part::Only(vec!["public items".to_owned(), "book".to_owned()]);
        assert_eq!(parsed(&["test", "--only", "public items, book"]), Ok(Task::Test(Scope::All { full: false, part })));
        let from_compat = |full| Ok(Task::Test(Scope::All { full, part: Part::From("compat".to_owned()) }));
        assert_eq!(parsed(&["test", "--from", "compat"]), from_compat(false));
        assert_eq!(parsed(&["test", "--from", "compat", "--full"]), from_compat(true));
        assert_eq!(parsed(&["test", "--full"]), Ok(Task::Test(Scope::All { full: true, part: Part::Whole })));
        assert!(parsed(&["test", "--full", "--quick"]).is_err() && parsed(&["test", "--quick", "--full"]).is_err());
        assert_eq!(parsed(&["mutants"]), Ok(Task::Mutants));
        let options = bodies::Options { count: 7, ..bodies::Options::default() };
        assert_eq!(parsed(&["bodies", "--count", "7"]), Ok(Task::Bodies(options)));
        assert_eq!(parsed(&["metamorphic", "--seed", "7"]), Ok(Task::Metamorphic { seed: 7 }));
        assert_eq!(parsed(&["compat"]), Ok(Task::Compat));
        assert_eq!(parsed(&["bless"]), Ok(Task::Bless));
        for invalid in
            [&[][..], &["tests"], &["test", "--fast"], &["test", "--quick", "x"], &["bless", "x"], &["bench"]]
        {
            assert!(parsed(invalid).is_err(), "{invalid:?} was accepted");
        }
    }

    #[test]
    fn fuzzing_requires_a_positive_time_limit() {
        let Ok(Task::Fuzz(options)) = parsed(&["fuzz", "--seconds", "5", "--only", "decide", "--keep"]) else {
            panic!("expected the fuzz task");
        };
        assert_eq!((options.seconds, options.only.as_deref(), options.keep), (5, Some("decide"), true));
        for invalid in [&["fuzz", "--seconds", "0"][..], &["fuzz", "--seconds", "long"], &["fuzz", "decide"]] {
            assert!(parsed(invalid).is_err(), "{invalid:?} was accepted");
        }
    }

    #[test]
    fn whole_builds_have_a_smaller_default_size() {
        let sagas = |arguments: &[&str]| match parsed(&[&["bench", "compile"], arguments].concat()) {
            Ok(Task::BenchCompile(options)) => options.sagas,
            other => panic!("expected the compile benchmark, found {other:?}"),
        };
        assert_eq!([sagas(&[]), sagas(&["--builds"]), sagas(&["--sagas", "7", "--builds"])], [100, 30, 7]);
    }

    #[test]
    fn compile_benchmark_rejects_options_that_prevent_a_comparison() {
        let Ok(Task::BenchCompile(options)) = parsed(&["bench", "compile", "--rounds", "3", "--only", "plain"]) else {
            panic!("expected the compile benchmark");
        };
        assert_eq!((options.rounds, options.kinds), (3, vec![Kind::Plain]));
        for invalid in ["--rounds 0", "--sagas 1", "--only fast", "--peers", "--library ."] {
            let arguments: Vec<&str> = ["bench", "compile"].into_iter().chain(invalid.split(' ')).collect();
            assert!(parsed(&arguments).is_err(), "{invalid} was accepted");
        }
    }
}
