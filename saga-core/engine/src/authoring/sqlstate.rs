//! The class of a failed SQL statement, by its SQLSTATE. The conversions of all database drivers share it.

use saga_model::contract::Class;

/// Returns whether the server has aborted the transaction in favour of another: a serialization failure or a deadlock.
pub fn is_lost_conflict(code: &str) -> bool {
    matches!(code, "40001" | "40P01")
}

/// The other SQLSTATEs, or their two-character classes, of a statement that had no effect and may succeed later.
const TRANSIENT: &[&str] = &[
    "08001", // sqlclient_unable_to_establish_sqlconnection
    "08004", // sqlserver_rejected_establishment_of_sqlconnection
    "25006", // read_only_sql_transaction, as on a standby during a failover
    "25P02", // in_failed_sql_transaction
    "25P03", // idle_in_transaction_session_timeout
    "53300", // too_many_connections
    "55006", // object_in_use
    "55P03", // lock_not_available
    "57P03", // cannot_connect_now
    "57P05", // idle_session_timeout
    // The rest are mistakes in the deployment. Someone can fix them, and they say nothing about the request.
    "0A", // feature_not_supported, which includes a cached plan that a migration made stale
    "26", // invalid_sql_statement_name
    "28", // invalid_authorization_specification
    "3D", // invalid_catalog_name
    "3F", // invalid_schema_name
    "42", // syntax_error_or_access_rule_violation
];

/// The SQLSTATEs, or their classes, of a statement whose data was rejected.
const REFUSED: &[&str] = &[
    "22",    // data_exception
    "23",    // integrity_constraint_violation
    "40002", // transaction_integrity_constraint_violation
    "44",    // with_check_option_violation
    "45000", // MySQL's conventional code for `SIGNAL`
    "P0001", // raise_exception
];

/// Returns what an error with this code proves about the statement that failed.
pub fn class_of_sqlstate(code: &str) -> Class {
    let is_in = |prefixes: &[&str]| prefixes.iter().any(|prefix| code.starts_with(prefix));
    if is_lost_conflict(code) || is_in(TRANSIENT) {
        Class::Transient
    } else if is_in(REFUSED) {
        Class::Refused
    } else {
        Class::Unknown
    }
}
