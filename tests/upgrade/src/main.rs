//! Upgrades the library `examples/payments` under an application's open runs, rolls it back, and upgrades it again.
//!
//! `cargo xtask install-check` builds this program against two packaged releases. Release 1.1 is the example, and 1.0 is
//! the example with the files of `payments-1.0`.
#![allow(clippy::print_stdout, reason = "the application reports to the scenario on its standard output")]

mod application;
mod process;
mod scenario;

type Result<T = ()> = std::result::Result<T, Box<dyn std::error::Error>>;

fn main() -> Result {
    let arguments = Vec::from_iter(std::env::args().skip(1));
    let runtime = tokio::runtime::Runtime::new()?;
    match Vec::from_iter(arguments.iter().map(String::as_str))[..] {
        ["application", store, provider] => runtime.block_on(application::run(store, provider)),
        ["scenario", store, old, new] => scenario::run(&runtime, store, old, new),
        _ => Err("expected `scenario STORE OLD_BINARY NEW_BINARY` or `application STORE PROVIDER_URL`".into()),
    }
}
