//! Diagnoses missing tables and privileges, and tells the operator how to fix them.

use crate::fault::Fault;
use crate::statements::Statements;
use sqlx::PgConnection;

/// Finds missing tables, and privileges that workers lack. Each role that listens for notifications counts as a worker.
/// The current role counts only if `$1` is true, because a read-only client needs fewer privileges. A column-level
/// privilege is accepted, because it may be enough.
const MISSING: &str = "
    WITH needed (name, privileges) AS (VALUES
        ('saga_runs', ARRAY['SELECT', 'INSERT', 'UPDATE']), ('saga_journal', ARRAY['SELECT', 'INSERT']),
        ('saga_inbox', ARRAY['SELECT', 'INSERT', 'UPDATE']), ('saga_reviews', ARRAY['SELECT', 'INSERT', 'UPDATE']),
        ('saga_workers', ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE']),
        ('saga_worker_definitions', ARRAY['SELECT', 'INSERT', 'DELETE']),
        ('saga_writers', ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE'])),
    roles AS (
        SELECT current_user AS role WHERE $1
        UNION SELECT usename FROM pg_stat_activity
        WHERE application_name = 'typed-sagas listen' AND datname = current_database() AND usename IS NOT NULL),
    schema AS (SELECT oid, nspname FROM pg_namespace WHERE oid = to_regnamespace('{schema}')),
    found AS (
        SELECT n.name, s.nspname, r.role, t.oid, ARRAY(
            SELECT p FROM unnest(n.privileges) p WHERE NOT CASE p
                WHEN 'DELETE' THEN has_table_privilege(r.role, t.oid, p)
                ELSE has_any_column_privilege(r.role, t.oid, p) END) AS lacks
        FROM needed n CROSS JOIN schema s LEFT JOIN roles r ON true
        LEFT JOIN pg_class t ON t.relnamespace = s.oid AND t.relname = n.name)
    SELECT 'the schema {schema} is missing' WHERE NOT EXISTS (SELECT FROM schema)
    UNION ALL
    SELECT format('the privilege to use the schema is missing: GRANT USAGE ON SCHEMA %I TO %I', nspname, role) FROM schema, roles
    WHERE NOT has_schema_privilege(role, oid, 'USAGE')
    UNION ALL
    SELECT 'the server takes no writes, as its setting default_transaction_read_only is on'
    WHERE current_setting('default_transaction_read_only')::boolean
    UNION
    SELECT CASE WHEN oid IS NULL THEN format('the table %I.%I is missing', nspname, name)
                ELSE format('a privilege is missing: GRANT %s ON %I.%I TO %I', array_to_string(lacks, ', '), nspname, name, role) END
    FROM found WHERE oid IS NULL OR role IS NOT NULL AND lacks <> '{}'";

/// Describes what is missing, if anything. Set `is_worker` to check the current role's privileges too.
pub(crate) async fn missing(
    connection: &mut PgConnection,
    statements: &Statements,
    is_worker: bool,
) -> Result<Option<String>, Fault> {
    let query = sqlx::query_scalar(statements.get(MISSING)).persistent(false).bind(is_worker);
    let missing: Vec<String> = query.fetch_all(connection).await?;
    if missing.is_empty() {
        return Ok(None);
    }
    Ok(Some(format!("runs wait until this is fixed: {}", missing.join("; "))))
}
