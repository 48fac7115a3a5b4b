//! The statements that read or swap many registers at once: see [`crate::batches`].
//!
//! A *register* is a named value in the store. A *swap* is a compare-and-swap of one register.

use crate::decode::{all, decode};
use crate::escape::escape;
use crate::fault::Fault;
use crate::mutation;
use crate::statements::Statements;
use crate::write_back::column;
use saga_store::backend::Mutation;
use sqlx::PgConnection;
use std::collections::BTreeMap;

/// The name of the first register to read, and the most registers.
pub(crate) type Range = (String, u32);

/// The name, the expected value and the new value of a register: see [`Mutation::SwapRegister`].
pub(crate) type Swap = (String, Option<String>, Option<String>);

const READ: &str = r#"
    SELECT w.number, g.name, g.value FROM unnest($1::text[], $2::bigint[]) WITH ORDINALITY w (first, most, number),
    LATERAL (SELECT name, value FROM {schema}.saga_registers WHERE name >= w.first COLLATE "C" ORDER BY name LIMIT w.most) g"#;

/// Inserts first, and then locks existing registers, both in the order of their names. Two such statements therefore
/// cannot deadlock.
const SWAP: &str = "
    WITH swaps AS (SELECT * FROM unnest($1::text[], $2::text[], $3::text[]) s (name, expected, value)),
    added AS (
        INSERT INTO {schema}.saga_registers SELECT name, value FROM swaps WHERE expected IS NULL
        ON CONFLICT DO NOTHING RETURNING name),
    locked AS MATERIALIZED (
        SELECT s.name, s.value FROM swaps s,
        LATERAL (SELECT FROM {schema}.saga_registers g WHERE g.name = s.name AND g.value = s.expected FOR UPDATE) g),
    changed AS (
        UPDATE {schema}.saga_registers g SET value = l.value FROM locked l
        WHERE g.name = ANY($1) AND g.name = l.name AND l.value IS NOT NULL RETURNING g.name),
    deleted AS (
        DELETE FROM {schema}.saga_registers g USING locked l
        WHERE g.name = ANY($1) AND g.name = l.name AND l.value IS NULL RETURNING g.name)
    TABLE added UNION ALL TABLE changed UNION ALL TABLE deleted";

/// Returns the names and values of the registers in each range, in the order of `ranges`.
pub(crate) async fn read(
    connection: &mut PgConnection,
    statements: &Statements,
    ranges: &[Range],
) -> Result<Vec<Vec<(String, String)>>, Fault> {
    let select = statements.query(READ).bind(column(ranges, |(first, _)| escape(first)));
    let mut found = vec![Vec::new(); ranges.len()];
    for row in select.bind(column(ranges, |(_, most)| i64::from(*most))).fetch_all(connection).await? {
        let (number, register): (usize, _) = decode(&row, 0)?;
        found.get_mut(number - 1).ok_or(sqlx::Error::RowNotFound)?.push(register);
    }
    Ok(found)
}

/// See [`Transaction::key_registers`](saga_store::backend::Transaction::key_registers).
pub(crate) async fn of_keys(
    connection: &mut PgConnection,
    statements: &Statements,
    names: &[String],
) -> Result<Vec<(String, String)>, Fault> {
    let select = statements.query("SELECT name, value FROM {schema}.saga_key_registers($1)").bind(names);
    Ok(all(&select.fetch_all(connection).await?)?)
}

/// Splits swaps into rounds in which each register occurs once. Each round is sorted by name, and holds the index of
/// each swap.
pub(crate) fn rounds(swaps: Vec<Swap>) -> Vec<Vec<(usize, Swap)>> {
    let mut rounds: Vec<BTreeMap<String, (usize, Swap)>> = Vec::new();
    for (index, swap) in swaps.into_iter().enumerate() {
        let name = swap.0.clone();
        match rounds.iter_mut().find(|round| !round.contains_key(&name)) {
            Some(round) => {
                round.insert(name, (index, swap));
            }
            None => rounds.push(BTreeMap::from([(name, (index, swap))])),
        }
    }
    rounds.into_iter().map(|round| round.into_values().collect()).collect()
}

/// Applies the swaps of one round, and returns the indexes of those whose expected value matched.
pub(crate) async fn swap(
    connection: &mut PgConnection,
    statements: &Statements,
    round: &[(usize, Swap)],
) -> Result<Vec<usize>, Fault> {
    if let [(index, (name, expected, value))] = round {
        let swap = Mutation::SwapRegister { name: name.clone(), expected: expected.clone(), value: value.clone() };
        let is_swapped = mutation::apply(connection, statements, &swap, None).await?;
        return Ok(if is_swapped { vec![*index] } else { Vec::new() });
    }
    // Not `persistent`: a plan that was cached while the table was small would keep scanning all of it.
    let statement = statements
        .query(SWAP)
        .persistent(false)
        .bind(column(round, |(_, (name, ..))| escape(name)))
        .bind(column(round, |(_, (_, expected, _))| expected.as_deref().map(escape)))
        .bind(column(round, |(_, (.., value))| value.as_deref().map(escape)));
    let mut swapped: Vec<String> = all(&statement.fetch_all(connection).await?)?;
    swapped.sort_unstable();
    let mut indexes = Vec::new();
    for (index, (name, ..)) in round {
        if swapped.binary_search(name).is_ok() {
            indexes.push(*index);
        }
    }
    Ok(indexes)
}
