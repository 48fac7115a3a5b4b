//! The command line.

use crate::harness::selection::Selection;
use lexopt::{Arg, Parser, ValueExt};
use std::num::{NonZeroU32, NonZeroUsize};
use std::path::PathBuf;
use std::time::Duration;

pub(crate) const USAGE: &str = "\
speed   throughput, latency and database work for each shape of saga
lists   lists, filters and counts on a store with many runs
scale   long sagas, many runs, many workers, memory use, a restart
load    counts under backlogs, hanging services, long queues and large stores, each at two sizes
cluster the cost of a synchronous standby, and two shards compared with one
profile a fixed number of sagas of one shape on one store, for use with a profiler
    --rounds N     number of rounds per measurement (default 5)
    --seconds S    duration of each measurement, from 0.1 to 600 (default 1.5 for speed, otherwise 3)
                   peers: default 10, after a warm-up of half as long
                   load: shortens the periods of observation, and the soak test (default 600)
    --runs N       lists, scale, profile: number of runs (default 100000)
                   load: scales the large sizes by N / 100000; a small size is at most a tenth of the large one
    --at-once N    profile: number of concurrent sagas (default 16)
    --items N      profile: number of items in each run of steps, children, loop or replay (default 1000)
    --only WORDS   run only the measurements with these words, such as `signal,child,sqlite,64`
    --json FILE    also write the figures to this file
    --plot FILE    speed: plot the ratios to the bare databases to this SVG file
    --peers        speed: also measure other engines, which are installed into the target folder
    --assert       exit with status 1 if a figure misses its threshold

Words of one kind are alternatives. The words of speed and profile are:
    table          bare, shapes, counts, items, peers
    shape          plain, client, signal, child, exclusive, limit, realistic; steps, children, loop, replay
    store          memory, sqlite, postgres, mysql
    concurrency    1, 16, 128 (bare); 1, 64 (shapes); 2000 (realistic)
    peer           dbos, durare, restate, temporal
    delay          0ms, 1ms, 5ms (peers: the time that is added to each round trip to PostgreSQL)
profile takes one shape (default plain) and one store (default memory).

The words of load are the stores sqlite, postgres and mysql, and these scenarios:
    all stores     backlog, hang, queue, rate, limit, overload, share, poison, fallback, refund, payroll, payload
    postgres       keys, tenants, snapshot, history, fleet; soak, which runs only if it is named

The store mysql runs on MariaDB, or on the `mysqld` whose path is in SAGA_MYSQL. The tables counts and peers do not
measure it, and cluster measures only postgres.";

pub(crate) const DEFAULT_RUNS: u32 = 100_000;

/// The command-line options.
#[derive(Debug, Clone)]
pub(crate) struct Options {
    pub(crate) rounds: usize,
    pub(crate) length: Duration,
    /// The value of `--seconds`, for the measurements that have their own default.
    pub(crate) seconds: Option<Duration>,
    pub(crate) runs: u32,
    pub(crate) at_once: usize,
    pub(crate) items: u32,
    pub(crate) only: Selection,
    pub(crate) json: Option<PathBuf>,
    pub(crate) plot: Option<PathBuf>,
    pub(crate) assert: bool,
    /// Whether to measure other engines too.
    pub(crate) peers: bool,
    /// The store's file path or connection URL, for the internal commands.
    pub(crate) store: Option<String>,
    /// Whether the internal command `client` counts its SQLite statements.
    pub(crate) count: bool,
}

/// Returns the name of the benchmark and its options, or `None` for `--help`.
pub(crate) fn parse(mut parser: Parser) -> Result<Option<(String, Options)>, lexopt::Error> {
    let mut options = Options {
        rounds: 5,
        length: Duration::ZERO,
        seconds: None,
        runs: DEFAULT_RUNS,
        at_once: 16,
        items: 1_000,
        only: Selection::default(),
        json: None,
        plot: None,
        assert: false,
        peers: false,
        store: None,
        count: false,
    };
    let (mut benchmark, mut seconds) = (None, None);
    while let Some(argument) = parser.next()? {
        match argument {
            Arg::Value(name) if benchmark.is_none() => benchmark = Some(name.string()?),
            Arg::Long("rounds") => options.rounds = parser.value()?.parse::<NonZeroUsize>()?.get(),
            Arg::Long("seconds") => seconds = Some(parser.value()?.parse()?),
            Arg::Long("runs") => options.runs = parser.value()?.parse()?,
            Arg::Long("at-once") => options.at_once = parser.value()?.parse::<NonZeroUsize>()?.get(),
            Arg::Long("items") => options.items = parser.value()?.parse::<NonZeroU32>()?.get(),
            Arg::Long("only") => options.only.add(&parser.value()?.string()?),
            Arg::Long("json") => options.json = Some(parser.value()?.into()),
            Arg::Long("plot") => options.plot = Some(parser.value()?.into()),
            Arg::Long("assert") => options.assert = true,
            Arg::Long("peers") => options.peers = true,
            Arg::Long("store") => options.store = Some(parser.value()?.string()?),
            Arg::Long("count") => options.count = true,
            Arg::Long("help") | Arg::Short('h') => return Ok(None),
            other => return Err(other.unexpected()),
        }
    }
    let benchmark = benchmark.ok_or("a benchmark name is required")?;
    let is_given = seconds.is_some();
    // `speed` has many more measurements than the others.
    let seconds = seconds.unwrap_or(if benchmark == "speed" { 1.5 } else { 3.0 });
    if !(0.1..=600.0).contains(&seconds) {
        return Err(format!("--seconds: expected a number from 0.1 to 600, found {seconds}").into());
    }
    options.length = Duration::from_secs_f64(seconds);
    options.seconds = is_given.then_some(options.length);
    Ok(Some((benchmark, options)))
}
