//! The list of programs, and how to get each one.

use std::fmt;

/// An external program, or a set of packages that `cargo xtask` installs into the target folder.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[allow(missing_docs, reason = "`Program::details` describes each variant")]
pub enum Program {
    Postgres,
    MySql,
    PgBouncer,
    Nats,
    Chromium,
    Chromedriver,
    Faketime,
    Promtool,
    Curl,
    CppCompiler,
    Git,
    Gzip,
    OpenSsl,
    Script,
    Node,
    Etcd,
    Patroni,
    HaProxy,
    NpmPackages,
    Localstripe,
}

pub(crate) struct Details {
    name: &'static str,
    pub(crate) location: Location,
    /// The environment variable that overrides the search.
    pub(crate) variable: Option<&'static str>,
}

pub(crate) enum Location {
    /// On `PATH`, under one of these names. `debian` has the packages that provide it.
    Path { commands: &'static [&'static str], debian: &'static [&'static str] },
    /// In this folder below `target/tools`. The installation writes `marker` last.
    Tools { folder: &'static str, marker: &'static str, tested_crate: &'static str },
}

impl Program {
    pub(crate) fn details(self) -> Details {
        let path = |name, commands, debian, variable| Details {
            name,
            location: Location::Path { commands, debian },
            variable,
        };
        let tools = |name, folder, marker, tested_crate| Details {
            name,
            location: Location::Tools { folder, marker, tested_crate },
            variable: None,
        };
        match self {
            // The tests of the Diesel adapters link to libpq.
            Program::Postgres => path("PostgreSQL", &["initdb"], &["postgresql", "libpq-dev"], Some("SAGA_POSTGRES")),
            Program::MySql => path(
                "MariaDB or MySQL",
                &["mariadbd", "mysqld"],
                &["mariadb-server-core", "mariadb-client-core"],
                Some("SAGA_MYSQL"),
            ),
            Program::PgBouncer => path("PgBouncer", &["pgbouncer"], &["pgbouncer"], Some("SAGA_PGBOUNCER")),
            Program::Nats => path("NATS", &["nats-server"], &["nats-server"], Some("SAGA_NATS_SERVER")),
            Program::Chromium => path(
                "Chromium",
                &["chromium", "chromium-browser", "google-chrome"],
                &["chromium"],
                Some("SAGA_CHROMIUM"),
            ),
            Program::Chromedriver => {
                path("ChromeDriver", &["chromedriver"], &["chromium-driver"], Some("SAGA_CHROMEDRIVER"))
            }
            Program::Faketime => path("faketime", &["faketime"], &["faketime"], Some("SAGA_FAKETIME")),
            Program::Promtool => path("promtool", &["promtool"], &["prometheus"], Some("SAGA_PROMTOOL")),
            Program::Curl => path("curl", &["curl"], &["curl"], None),
            Program::CppCompiler => path("a C++ compiler", &["c++"], &["g++"], None),
            Program::Git => path("git", &["git"], &["git"], None),
            Program::Gzip => path("gzip", &["gzip"], &["gzip"], None),
            Program::OpenSsl => path("OpenSSL", &["openssl"], &["openssl"], None),
            Program::Script => path("util-linux's script", &["script"], &["bsdutils"], None),
            Program::Node => path("Node.js", &["node"], &["nodejs"], None),
            Program::Etcd => path("etcd", &["etcd"], &["etcd-server"], None),
            Program::Patroni => path("Patroni", &["patroni"], &["patroni", "python3-etcd"], None),
            Program::HaProxy => path("HAProxy", &["haproxy"], &["haproxy"], Some("SAGA_HAPROXY")),
            Program::NpmPackages => {
                tools("the console's npm packages", "npm", "node_modules/.package-lock.json", "saga-console")
            }
            Program::Localstripe => tools("localstripe", "localstripe", "requirements.txt", "saga-testing"),
        }
    }

    /// Returns this program, preceded by the one without which the tests cannot use it.
    pub fn with_companion(self) -> impl Iterator<Item = Program> {
        let companion = match self {
            Program::Chromium => Some(Program::Chromedriver),
            Program::NpmPackages => Some(Program::Node),
            _ => None,
        };
        companion.into_iter().chain([self])
    }

    /// Returns the Debian packages that provide this program.
    pub fn debian_packages(self) -> &'static [&'static str] {
        match self.details().location {
            Location::Path { debian, .. } => debian,
            Location::Tools { .. } => &[],
        }
    }

    /// Returns the instructions for getting this program.
    pub fn advice(self) -> String {
        let details = self.details();
        let mut advice = match details.location {
            Location::Path { commands, debian } => {
                format!("put `{}` on PATH (Debian: `apt-get install {}`)", commands[0], debian.join(" "))
            }
            Location::Tools { tested_crate, .. } => format!("run `cargo xtask test -p {tested_crate}`"),
        };
        if let Some(variable) = details.variable {
            let what = if self == Program::Postgres { "its folder" } else { "its path" };
            advice += &format!(", or set {variable} to {what}");
        }
        advice
    }
}

impl fmt::Display for Program {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.details().name)
    }
}
