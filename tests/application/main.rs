//! An application that has its own TLS provider and an old rusqlite. The stage `neighbours` generates its manifests,
//! because they conflict with the workspace's dependencies, and runs one check in each process.

mod sqlite;
mod tls;

fn main() {
    let check = std::env::args().nth(1).expect("expected the name of a check");
    match check.as_str() {
        "sqlite" => sqlite::check(),
        "conformance" => sqlite::conformance(),
        "https" => tls::https(),
        "postgres" => tls::postgres(),
        #[cfg(feature = "ring")]
        "installed-provider" => tls::installed_provider(),
        "no-provider" => tls::no_provider(),
        _ => panic!("there is no check `{check}`"),
    }
}
