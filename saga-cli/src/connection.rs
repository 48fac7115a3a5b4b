//! Resolves the arguments to a store, an operator, a run or a review.

use crate::arguments::{Arguments, ReviewSelector, RunSelector};
use crate::escape::key;
use crate::exit::Exit;
use saga_core::RunId;
use saga_core::journal::Action;
use saga_core::operator::{Identity, Operator, OperatorClient, Principal, ReviewView};
use saga_core::shards::{ShardTable, ShardedStore};
use saga_core::store::OperatorStore;
use saga_core::store::audit::{Actor, ActorKind};
use saga_mysql::MySqlOptions;
use saga_postgres::PgOptions;
use saga_sqlite::SqliteOptions;
use std::path::Path;
use std::sync::Arc;

const POSTGRES_SCHEMES: [&str; 2] = ["postgres://", "postgresql://"];
const MYSQL_SCHEMES: [&str; 2] = ["mysql://", "mariadb://"];

/// The location of the store.
pub(crate) enum StoreAddress {
    File(String),
    Postgres(String),
    MySql(String),
    Shards(ShardTable),
}

/// The kinds of database servers that an address refers to. A shard table can have both.
pub(crate) struct Servers {
    pub(crate) mysql: bool,
    pub(crate) postgres: bool,
}

impl StoreAddress {
    pub(crate) fn of(arguments: &Arguments) -> Result<StoreAddress, Exit> {
        let address = StoreAddress::resolve(arguments)?;
        address.check_mysql_flags(arguments)?;
        if arguments.pool_only && !address.servers().postgres {
            return Err(Exit::Usage("`--pool-only` is for PostgreSQL".to_owned()));
        }
        Ok(address)
    }

    fn resolve(arguments: &Arguments) -> Result<StoreAddress, Exit> {
        let usage = |message: &str| Err(Exit::Usage(message.to_owned()));
        let store = arguments.store.as_deref().filter(|store| !store.is_empty());
        match (store, &arguments.shards, &arguments.shard) {
            (Some(_), Some(_), _) => {
                usage("use `--store` or `--shards`, not both; SAGA_STORE and SAGA_SHARDS count too")
            }
            (_, None, Some(_)) => usage("`--shard` requires a shard table: add `--shards FILE`, or set SAGA_SHARDS"),
            (None, None, None) => usage(
                "a store is required: add `--store sagas.db`, `--store postgres://..` or `--store mysql://..`, or set \
                 SAGA_STORE",
            ),
            (Some(store), None, None) => StoreAddress::parse(store, "`--store`"),
            (None, Some(file), only) => {
                reject_url(file, "`--shards`")?;
                let table = ShardTable::from_json(&crate::files::text(file)?);
                let table = table.map_err(|error| Exit::Usage(format!("{}: {error}", file.display())))?;
                let Some(only) = only else { return Ok(StoreAddress::Shards(table)) };
                let names: Vec<&str> = table.addresses().map(|(name, _)| name).collect();
                match table.addresses().find(|(name, _)| name == only) {
                    Some((_, address)) => StoreAddress::parse(address, "a shard"),
                    // The message omits the value, which may contain a password.
                    None if looks_like_address(only) => {
                        usage(&format!("`--shard` takes a name, not a URL; the table has: {}", names.join(", ")))
                    }
                    None => usage(&format!("the table has no shard `{only}`; it has: {}", names.join(", "))),
                }
            }
        }
    }

    fn parse(address: &str, subject: &str) -> Result<StoreAddress, Exit> {
        if has_scheme(address, POSTGRES_SCHEMES) {
            return Ok(StoreAddress::Postgres(address.to_owned()));
        }
        if has_scheme(address, MYSQL_SCHEMES) {
            return Ok(StoreAddress::MySql(address.to_owned()));
        }
        // The message omits the address, which may contain a password.
        if looks_like_address(address) {
            return Err(Exit::Usage(format!(
                "{subject} must be the path of a SQLite file, or a connection URL that starts with `postgres://`, \
                 `mysql://` or `mariadb://` in lower case"
            )));
        }
        Ok(StoreAddress::File(address.to_owned()))
    }

    pub(crate) fn servers(&self) -> Servers {
        match self {
            StoreAddress::File(_) => Servers { mysql: false, postgres: false },
            StoreAddress::Postgres(_) => Servers { mysql: false, postgres: true },
            StoreAddress::MySql(_) => Servers { mysql: true, postgres: false },
            StoreAddress::Shards(table) => {
                let any = |schemes| table.addresses().any(|(_, address)| has_scheme(address, schemes));
                Servers { mysql: any(MYSQL_SCHEMES), postgres: any(POSTGRES_SCHEMES) }
            }
        }
    }

    /// Rejects the flags that MySQL cannot honour, before a prompt or a dry run suggests that they work.
    fn check_mysql_flags(&self, arguments: &Arguments) -> Result<(), Exit> {
        let Servers { mysql, postgres } = self.servers();
        let message = if mysql && arguments.replicated {
            "`--replicated` is for PostgreSQL: the MySQL store does not check replicas"
        // In a table with both kinds of shards, the schema applies to those on PostgreSQL.
        } else if mysql && !postgres && arguments.has_schema {
            "`--schema` and SAGA_SCHEMA are for PostgreSQL: on MySQL, name the store's database in the URL"
        } else {
            return Ok(());
        };
        Err(Exit::Usage(message.to_owned()))
    }

    /// Opens the store. It is created or migrated only if `migrate` is true.
    pub(crate) async fn open(self, arguments: &Arguments, migrate: bool) -> Result<Arc<dyn OperatorStore>, Exit> {
        Ok(match self {
            StoreAddress::File(_) if arguments.replicated => {
                return Err(Exit::Usage("`--replicated` is for PostgreSQL: a SQLite file has no standby".to_owned()));
            }
            StoreAddress::File(_) if arguments.durable_storage => {
                return Err(Exit::Usage(
                    "`--durable-storage` is for PostgreSQL and MySQL, not for a SQLite file".to_owned(),
                ));
            }
            StoreAddress::File(path) => {
                let options = SqliteOptions::file(path).readers(1);
                Arc::new(if migrate { options.open()? } else { options.existing().open()? })
            }
            StoreAddress::Postgres(url) => {
                let options = PgOptions::url(&url).schema(&arguments.schema).listen(false);
                let options = if arguments.pool_only { options.pool_only() } else { options };
                let options = if arguments.replicated { options.replicated() } else { options };
                let options = if arguments.durable_storage { options.durable_storage() } else { options };
                Arc::new(if migrate { options.open().await? } else { options.existing().open().await? })
            }
            StoreAddress::MySql(url) => {
                let options = MySqlOptions::url(&url);
                let options = if arguments.durable_storage { options.durable_storage() } else { options };
                Arc::new(if migrate { options.open().await? } else { options.existing().open().await? })
            }
            StoreAddress::Shards(table) => {
                let open = async |address: &str| {
                    Box::pin(StoreAddress::parse(address, "a shard")?.open(arguments, migrate)).await
                };
                Arc::new(ShardedStore::new(table.open(open).await.map_err(|failed| {
                    let shard = failed.shard;
                    match failed.error {
                        Exit::Failed(message) => Exit::Failed(format!(
                            "shard `{shard}`: {message}. Use `--shard NAME` to work on another shard"
                        )),
                        Exit::Usage(message) => Exit::Usage(format!("shard `{shard}`: {message}")),
                        other => other,
                    }
                })?))
            }
        })
    }
}

fn has_scheme(address: &str, schemes: [&str; 2]) -> bool {
    schemes.iter().any(|scheme| address.starts_with(scheme))
}

/// Fails if a connection URL was given in place of a path, because messages and audit records quote paths.
pub(crate) fn reject_url(path: &Path, subject: &str) -> Result<(), Exit> {
    let text = path.to_string_lossy().to_ascii_lowercase();
    if has_scheme(&text, POSTGRES_SCHEMES) || has_scheme(&text, MYSQL_SCHEMES) {
        return Err(Exit::Usage(format!("{subject} must be a path, not a connection URL")));
    }
    Ok(())
}

/// Returns whether the text looks like a mistyped connection string, such as `postgres:/me:secret@host` or
/// `host=db password=secret`.
fn looks_like_address(text: &str) -> bool {
    let text = text.to_ascii_lowercase();
    // Skip the prefix of a Windows verbatim or device path.
    let local = text.strip_prefix(r"\\?\").or_else(|| text.strip_prefix(r"\\.\")).unwrap_or(&text);
    // A colon after a Windows drive letter or in a Unix path does not start a password.
    let rest = match local.as_bytes() {
        [b'a'..=b'z', b':', b'\\' | b'/', ..] => &local[2..],
        [b'/', b'/', ..] => local,
        [b'/', ..] | [b'.', b'/', ..] | [b'.', b'.', b'/', ..] => "",
        _ => local,
    };
    let has_credentials = || rest.split_once('@').is_some_and(|(before, _)| before.contains(':'));
    let is_postgres_url = text.starts_with("postgres") && text.contains(":/");
    let is_mysql_url = text.starts_with("mysql:") || text.starts_with("mariadb:");
    let is_url = text.contains("://") || is_postgres_url || is_mysql_url;
    let has_password_option = text.contains("password=") || text.contains(";pwd=");
    is_url || has_password_option || has_credentials()
}

/// Opens the existing store and returns its operator client.
pub(crate) async fn client(arguments: &Arguments) -> Result<OperatorClient, Exit> {
    let client = OperatorClient::new(StoreAddress::of(arguments)?.open(arguments, false).await?);
    Ok(if let Some(prepare) = &arguments.prepare { prepare(client) } else { client })
}

/// Returns the name of the person who runs this command.
pub(crate) fn actor_name(arguments: &Arguments) -> Result<String, Exit> {
    let login =
        || ["USER", "LOGNAME", "USERNAME"].iter().find_map(|name| std::env::var(name).ok()).or_else(account_name);
    let name =
        arguments.actor.clone().or_else(login).map(|name| name.trim().to_owned()).filter(|name| !name.is_empty());
    name.ok_or_else(|| Exit::Usage("cannot determine your name: add `--as NAME`, or set SAGA_ACTOR".to_owned()))
}

/// Asks the system for the account name, because containers often do not set `USER`.
fn account_name() -> Option<String> {
    let output = std::process::Command::new("id").arg("-un").output().ok()?;
    if !output.status.success() {
        return None;
    }
    Some(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Opens the store as the person who runs this command. `payloads` grants the permission to read inputs and results.
pub(crate) async fn operator(arguments: &Arguments, payloads: bool) -> Result<Operator, Exit> {
    let principal = principal(arguments, payloads)?;
    Ok(client(arguments).await?.operator_for(Identity::new(principal, arguments.access()).with_role(arguments.role)))
}

/// Like [`operator`], for read-only commands, which do not require a name.
pub(crate) async fn reader(arguments: &Arguments, payloads: bool) -> Result<Operator, Exit> {
    let name = actor_name(arguments).unwrap_or_else(|_| "unknown".to_owned());
    Ok(client(arguments).await?.operator_for(
        Identity::new(principal_named(arguments, name, payloads), arguments.access()).with_role(arguments.role),
    ))
}

/// Returns the person who runs this command, without opening the store.
pub(crate) fn principal(arguments: &Arguments, payloads: bool) -> Result<Principal, Exit> {
    Ok(principal_named(arguments, actor_name(arguments)?, payloads))
}

fn principal_named(arguments: &Arguments, name: String, payloads: bool) -> Principal {
    let actor = Actor { id: name.clone(), name, kind: ActorKind::Person };
    let host = std::fs::read_to_string("/proc/sys/kernel/hostname").ok().or_else(|| std::env::var("HOSTNAME").ok());
    let origin =
        host.map_or_else(|| "the saga command".to_owned(), |host| format!("the saga command on {}", host.trim()));
    Principal { actor, role: arguments.role.base(), payloads, origin }
}

/// Resolves an ID or a key with [`Operator::run_named`], and checks the tenant if one is given.
pub(crate) async fn find_run(operator: &Operator, selector: &RunSelector) -> Result<RunId, Exit> {
    let RunSelector { run: name, tenant } = selector;
    let Some(found) = operator.run_named(tenant, name).await? else {
        return Err(no_such_run(operator, name, tenant).await);
    };
    match operator.client().store().run(found).await? {
        Some(row) if !tenant.is_empty() && row.tenant != *tenant => {
            Err(Exit::Refused(format!("run {found} does not belong to the tenant `{tenant}`")))
        }
        _ => Ok(found),
    }
}

/// Returns the error for a name that identifies no run. It names the runs of other tenants that have this key.
pub(crate) async fn no_such_run(operator: &Operator, name: &str, tenant: &str) -> Exit {
    let of_tenant = if tenant.is_empty() { String::new() } else { format!(" of the tenant `{tenant}`") };
    Exit::Refused(match &operator.runs_with_key(name).await.unwrap_or_default()[..] {
        [] => {
            format!("no run{of_tenant} has the ID or the key `{name}`: see `saga run find` and `saga run list --all`")
        }
        runs => {
            let of_tenant = if tenant.is_empty() { " without a tenant" } else { &of_tenant };
            let keys = Vec::from_iter(runs.iter().map(|run| format!("`{}`", key(&run.tenant, &run.key)))).join(", ");
            format!("no run{of_tenant} has the ID or the key `{name}`, but there is {keys}")
        }
    })
}

/// Returns the review with the given number, or else the open one.
pub(crate) async fn find_review(operator: &Operator, selector: &ReviewSelector) -> Result<ReviewView, Exit> {
    find_review_where(operator, selector, |_| true).await
}

/// Like [`find_review`], but prefers an open review that offers `action`.
pub(crate) async fn find_review_offering(
    operator: &Operator,
    selector: &ReviewSelector,
    action: Action,
) -> Result<ReviewView, Exit> {
    find_review_where(operator, selector, |view| view.offers.iter().any(|offer| offer.action == action)).await
}

/// Like [`find_review`], but prefers open reviews for which `fits` is true, and among those, blocking reviews.
pub(crate) async fn find_review_where(
    operator: &Operator,
    selector: &ReviewSelector,
    fits: impl Fn(&ReviewView) -> bool,
) -> Result<ReviewView, Exit> {
    let run = find_run(operator, &selector.run).await?;
    let mut reviews = operator.run(run, false).await?.questions;
    let found = match selector.number {
        Some(number) => reviews.into_iter().find(|view| view.review == number),
        None => {
            let open = reviews.iter().enumerate().filter(|(_, view)| !view.offers.is_empty());
            // `false` sorts before `true`.
            match open.min_by_key(|(_, view)| (!fits(view), !view.is_blocking())) {
                Some((index, _)) => Some(reviews.swap_remove(index)),
                // If no review is open, use the last one, so that a person who is too late is told who decided it.
                None => reviews.pop(),
            }
        }
    };
    found.ok_or_else(|| {
        Exit::Refused(match selector.number {
            Some(number) => format!("run {run} has no review {number}: see `saga run show {run}`"),
            None => format!("run {run} has no review"),
        })
    })
}

#[cfg(test)]
mod tests {
    use super::looks_like_address;

    #[test]
    fn a_path_with_a_colon_and_an_at_sign_is_not_an_address() {
        for path in [
            r"C:\Users\ann@corp\sagas.db",
            "c:/Users/ann@corp/sagas.db",
            r"\\?\C:\Users\ann@corp\sagas.db",
            r"\\.\C:\Users\ann@corp\sagas.db",
            "/backups/09:00/ann@corp/sagas.db",
            "./09:00/ann@corp.db",
            "../09:00/ann@corp.db",
            "mysql/sagas.db",
        ] {
            assert!(!looks_like_address(path), "{path}");
        }
        for address in [
            "me:secret@host/db",
            "u:secret@host/db",
            r"me:\secret@host",
            "//me:secret@host/db",
            "postgres:/me:secret@host",
            "mysql:/host/db",
            "MariaDB:host=db",
            "me:secret@tcp(host:3306)/db",
            "Server=db;Uid=me;Pwd=secret",
            "x://me:secret@host",
            r"C:\me:secret@host",
            "host=db password=secret",
        ] {
            assert!(looks_like_address(address), "{address}");
        }
    }
}
