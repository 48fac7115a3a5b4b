//! Finds the store, the person, the run and the review that the arguments name. Opens stores that exist; only `migrate`
//! creates or changes one.

use crate::arguments::{Arguments, Asked, Named};
use crate::exit::Exit;
use saga_core::RunId;
use saga_core::journal::{Action, Reason};
use saga_core::operator::{Operator, OperatorClient, Principal, ReviewView};
use saga_core::shards::{ShardTable, ShardedStore};
use saga_core::store::OperatorStore;
use saga_core::store::audit::{Actor, ActorKind};
use saga_postgres::PgOptions;
use saga_sqlite::SqliteOptions;
use std::sync::Arc;

/// Where runs are.
pub(crate) enum StoreAddress {
    File(String),
    Server(String),
    Shards(ShardTable),
}

impl StoreAddress {
    pub(crate) fn of(arguments: &Arguments) -> Result<StoreAddress, Exit> {
        let usage = |words: &str| Err(Exit::Usage(words.to_owned()));
        let store = arguments.store.as_deref().filter(|store| !store.is_empty());
        match (store, &arguments.shards, &arguments.shard) {
            (Some(_), Some(_), _) => {
                usage("give `--store` or `--shards`, not both; SAGA_STORE and SAGA_SHARDS count too")
            }
            (_, None, Some(_)) => usage("`--shard` names a shard of a table: add `--shards FILE`, or set SAGA_SHARDS"),
            (None, None, None) => {
                usage("no store is given: add `--store sagas.db` or `--store postgres://..`, or set SAGA_STORE")
            }
            (Some(store), None, None) => StoreAddress::one(store, "`--store`"),
            (None, Some(file), only) => {
                let table = ShardTable::from_json(&crate::files::text(file)?);
                let table = table.map_err(|error| Exit::Usage(format!("{}: {error}", file.display())))?;
                let Some(only) = only else { return Ok(StoreAddress::Shards(table)) };
                let names: Vec<&str> = table.addresses().map(|(name, _)| name).collect();
                match table.addresses().find(|(name, _)| name == only) {
                    Some((_, address)) => StoreAddress::one(address, "a shard"),
                    None => usage(&format!("the table has no shard `{only}`; it has: {}", names.join(", "))),
                }
            }
        }
    }

    fn one(address: &str, whose: &str) -> Result<StoreAddress, Exit> {
        if address.starts_with("postgres://") || address.starts_with("postgresql://") {
            return Ok(StoreAddress::Server(address.to_owned()));
        }
        // Not printed: there may be a password in it.
        if is_like_an_address(address) {
            return Err(Exit::Usage(format!(
                "{whose} takes the path of a SQLite file, or an address that begins with `postgres://` in lower case"
            )));
        }
        Ok(StoreAddress::File(address.to_owned()))
    }

    /// Opens the store; only `make` may change anything about it.
    pub(crate) async fn open(self, arguments: &Arguments, make: bool) -> Result<Arc<dyn OperatorStore>, Exit> {
        Ok(match self {
            StoreAddress::File(_) if arguments.replicated => {
                return Err(Exit::Usage("`--replicated` is for PostgreSQL: a SQLite file has no standby".to_owned()));
            }
            StoreAddress::File(_) if arguments.durable_storage => {
                return Err(Exit::Usage("`--durable-storage` is for PostgreSQL, not for a SQLite file".to_owned()));
            }
            StoreAddress::File(path) => {
                let options = SqliteOptions::file(path).readers(1);
                Arc::new(if make { options.open()? } else { options.existing().open()? })
            }
            StoreAddress::Server(url) => {
                let options = PgOptions::url(&url).schema(&arguments.schema).listen(false);
                let options = if arguments.replicated { options.replicated() } else { options };
                let options = if arguments.durable_storage { options.durable_storage() } else { options };
                Arc::new(if make { options.open().await? } else { options.existing().open().await? })
            }
            StoreAddress::Shards(table) => {
                let open =
                    async |address: &str| Box::pin(StoreAddress::one(address, "a shard")?.open(arguments, make)).await;
                Arc::new(ShardedStore::new(table.open(open).await.map_err(|failed| {
                    let shard = failed.shard;
                    match failed.error {
                        Exit::Failed(words) => {
                            Exit::Failed(format!("shard `{shard}`: {words}. `--shard NAME` works on another one alone"))
                        }
                        Exit::Usage(words) => Exit::Usage(format!("shard `{shard}`: {words}")),
                        other => other,
                    }
                })?))
            }
        })
    }
}

/// Whether somebody may have meant a server: `postgres:/me:secret@host`, or `host=db password=secret`.
fn is_like_an_address(text: &str) -> bool {
    let text = text.to_ascii_lowercase();
    let local = text.strip_prefix(r"\\?\").or_else(|| text.strip_prefix(r"\\.\")).unwrap_or(&text);
    // The colon of a Windows drive, or one in a Unix path, does not begin a password.
    let rest = match local.as_bytes() {
        [b'a'..=b'z', b':', b'\\' | b'/', ..] => &local[2..],
        [b'/', b'/', ..] => local,
        [b'/', ..] | [b'.', b'/', ..] | [b'.', b'.', b'/', ..] => "",
        _ => local,
    };
    let has_a_person = || rest.split_once('@').is_some_and(|(before, _)| before.contains(':'));
    text.contains("://")
        || text.starts_with("postgres") && text.contains(":/")
        || text.contains("password=")
        || has_a_person()
}

/// The operator client of the store.
pub(crate) async fn client(arguments: &Arguments) -> Result<OperatorClient, Exit> {
    let store = StoreAddress::of(arguments)?.open(arguments, false).await?;
    Ok(arguments.prepare.client(OperatorClient::new(store)))
}

/// The name of the person who runs this command.
pub(crate) fn name(arguments: &Arguments) -> Result<String, Exit> {
    let login = || ["USER", "LOGNAME", "USERNAME"].iter().find_map(|name| std::env::var(name).ok()).or_else(account);
    let name =
        arguments.actor.clone().or_else(login).map(|name| name.trim().to_owned()).filter(|name| !name.is_empty());
    name.ok_or_else(|| Exit::Usage("your name is not known: add `--as NAME`, or set SAGA_ACTOR".to_owned()))
}

/// What the system calls the account. Containers often set no `USER`.
fn account() -> Option<String> {
    let said = std::process::Command::new("id").arg("-un").output().ok()?;
    said.status.success().then(|| String::from_utf8_lossy(&said.stdout).into_owned())
}

/// The person who runs this command, with what they may do in the store.
pub(crate) async fn operator(arguments: &Arguments, payloads: bool) -> Result<Operator, Exit> {
    named(arguments, name(arguments)?, payloads).await
}

/// The same for a command that only reads: nobody has to say who they are.
pub(crate) async fn reader(arguments: &Arguments, payloads: bool) -> Result<Operator, Exit> {
    named(arguments, name(arguments).unwrap_or_else(|_| "unknown".to_owned()), payloads).await
}

async fn named(arguments: &Arguments, name: String, payloads: bool) -> Result<Operator, Exit> {
    Ok(client(arguments).await?.operator(person(arguments, name, payloads)))
}

/// The person who runs this command.
pub(crate) fn principal(arguments: &Arguments, payloads: bool) -> Result<Principal, Exit> {
    Ok(person(arguments, name(arguments)?, payloads))
}

fn person(arguments: &Arguments, name: String, payloads: bool) -> Principal {
    let actor = Actor { id: name.clone(), name, kind: ActorKind::Person };
    let host = std::fs::read_to_string("/proc/sys/kernel/hostname").ok().or_else(|| std::env::var("HOSTNAME").ok());
    let origin =
        host.map_or_else(|| "the saga command".to_owned(), |host| format!("the saga command on {}", host.trim()));
    Principal { actor, role: arguments.role, payloads, origin }
}

/// The run that somebody names: see [`Operator::run_named`].
pub(crate) async fn run(operator: &Operator, named: &Named) -> Result<RunId, Exit> {
    let Named { run: name, tenant } = named;
    let found = operator.run_named(tenant, name).await?.ok_or_else(|| no_such_run(name, tenant))?;
    match operator.client().store().run(found).await? {
        Some(row) if !tenant.is_empty() && row.tenant != *tenant => {
            Err(Exit::Refused(format!("run {found} does not belong to the tenant `{tenant}`")))
        }
        _ => Ok(found),
    }
}

pub(crate) fn no_such_run(name: &str, tenant: &str) -> Exit {
    let whose = if tenant.is_empty() { String::new() } else { format!(" of the tenant `{tenant}`") };
    Exit::Refused(format!(
        "no run{whose} has the ID or the key `{name}`: see `saga run find` and `saga run list --all`"
    ))
}

/// The review that somebody names: by its number, or the open one.
pub(crate) async fn question(operator: &Operator, asked: &Asked) -> Result<ReviewView, Exit> {
    question_where(operator, asked, |_| true).await
}

/// The same for a decision: of several open reviews, one that offers it.
pub(crate) async fn question_for(operator: &Operator, asked: &Asked, action: Action) -> Result<ReviewView, Exit> {
    question_where(operator, asked, |question| question.offers.iter().any(|offer| offer.action == action)).await
}

/// Of several open reviews, one that fits; and one that stops the run before one that does not.
pub(crate) async fn question_where(
    operator: &Operator,
    asked: &Asked,
    fits: impl Fn(&ReviewView) -> bool,
) -> Result<ReviewView, Exit> {
    let run = run(operator, &asked.run).await?;
    let mut questions = operator.run(run, false).await?.questions;
    let found = match asked.number {
        Some(number) => questions.into_iter().find(|question| question.review == number),
        // Where none is open, the last one: a person who is late learns who decided it.
        None => {
            let is_side = |question: &ReviewView| matches!(question.reason, Reason::AnswerWanted | Reason::Discrepancy);
            let open = questions.iter().enumerate().filter(|(_, question)| !question.offers.is_empty());
            let open = open.min_by_key(|(_, question)| (!fits(question), is_side(question))).map(|(place, _)| place);
            open.map(|open| questions.swap_remove(open)).or_else(|| questions.pop())
        }
    };
    found.ok_or_else(|| {
        Exit::Refused(match asked.number {
            Some(number) => format!("run {run} has no review {number}: see `saga run show {run}`"),
            None => format!("run {run} has no review"),
        })
    })
}

#[cfg(test)]
mod tests {
    use super::is_like_an_address;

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
        ] {
            assert!(!is_like_an_address(path), "{path}");
        }
        for address in [
            "me:secret@host/db",
            "u:secret@host/db",
            r"me:\secret@host",
            "//me:secret@host/db",
            "postgres:/me:secret@host",
            "x://me:secret@host",
            r"C:\me:secret@host",
            "host=db password=secret",
        ] {
            assert!(is_like_an_address(address), "{address}");
        }
    }
}
