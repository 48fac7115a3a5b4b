//! The files of a new service, from the folder `template`. `cargo xtask install-check` builds and tests them.
//!
//! Cargo would leave a folder with a `Cargo.toml` out of this package, so some files have other names there. The Rust
//! files have no placeholders, so that no package name can change their formatting.

use super::library::Library;
use crate::exit::Exit;

pub(super) const ORDER_COMMAND: &str = concat!(
    "curl -X PUT http://127.0.0.1:3000/orders/order-1 -H 'Content-Type: application/json' ",
    r#"-d '{"item": "book", "cents": 1500}'"#
);

#[derive(Clone, Copy)]
pub(super) enum StoreKind {
    Sqlite,
    Postgres,
}

impl StoreKind {
    pub(super) fn parse(flag: Option<&str>) -> Result<StoreKind, Exit> {
        match flag {
            None | Some("sqlite") => Ok(StoreKind::Sqlite),
            Some("postgres") => Ok(StoreKind::Postgres),
            // The value may be a URL with a password, so the message leaves it out.
            Some(_) => Err(Exit::Usage("expected `--store sqlite` or `--store postgres`".to_owned())),
        }
    }

    pub(super) fn run_command(self) -> &'static str {
        match self {
            StoreKind::Sqlite => "cargo run",
            StoreKind::Postgres => "DATABASE_URL=postgres://user@localhost/database cargo run",
        }
    }
}

pub(super) struct Project<'a> {
    pub(super) name: &'a str,
    pub(super) store: StoreKind,
    pub(super) library: &'a Library,
}

impl Project<'_> {
    /// Returns the path and the text of each file.
    pub(super) fn files(&self) -> Vec<(&'static str, String)> {
        let (feature, variable, store) = match self.store {
            StoreKind::Sqlite => (
                "sqlite",
                "| `DATABASE_FILE` | `sagas.db` | the SQLite file that holds the runs |",
                include_str!("../../../template/store_sqlite.rs"),
            ),
            // Most hosted databases require TLS.
            StoreKind::Postgres => (
                "postgres-tls",
                "| `DATABASE_URL` | | the PostgreSQL database that holds the runs. The user must be able to create a schema |",
                include_str!("../../../template/store_postgres.rs"),
            ),
        };
        // The library comes last, because its path could contain a placeholder.
        let manifest = include_str!("../../../template/Cargo.toml.in")
            .replace("{name}", self.name)
            .replace("{store_feature}", feature)
            .replace("{library}", &self.library.to_toml());
        let readme = include_str!("../../../template/README.md.in")
            .replace("{name}", self.name)
            .replace("{store_variable}", variable)
            .replace("{run}", self.store.run_command())
            .replace("{order}", ORDER_COMMAND);
        vec![
            (".gitignore", include_str!("../../../template/gitignore").to_owned()),
            ("Cargo.toml", manifest),
            ("README.md", readme),
            ("sagas.lock", include_str!("../../../template/sagas.lock").to_owned()),
            ("src/main.rs", include_str!("../../../template/main.rs").to_owned()),
            ("src/order.rs", include_str!("../../../template/order.rs").to_owned()),
            ("src/routes.rs", include_str!("../../../template/routes.rs").to_owned()),
            ("src/services.rs", include_str!("../../../template/services.rs").to_owned()),
            ("src/store.rs", store.to_owned()),
            ("src/tests.rs", include_str!("../../../template/tests.rs").to_owned()),
        ]
    }
}
