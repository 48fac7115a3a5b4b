//! The arguments of `saga limit`.

use super::ReasonArg;
use clap::{ArgGroup, Args, Subcommand};
use saga_operator::text::parse_duration;
use std::time::Duration;

#[derive(Debug, Subcommand)]
pub(crate) enum LimitCommand {
    /// Lists the limits that workers have, and the keys that have their own size
    #[command(visible_alias = "ls")]
    List,
    /// Replaces both the concurrency and the rate of a limit. Workers apply the change within a few seconds
    #[command(group(ArgGroup::new("size").required(true).multiple(true)))]
    Set {
        #[command(flatten)]
        target: LimitArgs,
        /// The most attempts in flight
        #[arg(long, group = "size", value_name = "ATTEMPTS")]
        max_concurrent: Option<u32>,
        /// The most attempts that start in a period, for example 100/1s or 20/5m
        #[arg(long, group = "size", value_name = "ATTEMPTS/PERIOD", value_parser = rate)]
        rate: Option<(u32, Duration)>,
    },
    /// Removes a setting, so that the declared size applies again
    Reset(LimitArgs),
}

#[derive(Debug, Args)]
pub(crate) struct LimitArgs {
    /// The name of the limit
    pub(crate) name: String,
    /// Only this value of the steps' `limit_key`; defaults to all keys that have no size of their own
    #[arg(long)]
    pub(crate) key: Option<String>,
    #[command(flatten)]
    pub(crate) reason: ReasonArg,
}

fn rate(text: &str) -> Result<(u32, Duration), &'static str> {
    let parse = |(attempts, period): (&str, &str)| Some((attempts.parse().ok()?, parse_duration(period).ok()?));
    text.split_once('/').and_then(parse).ok_or("expected attempts and a period, such as 100/1s or 20/5m")
}
