//! The class that `?` gives to an error of the server in a step.

use crate::common::{TABLES, connect, execute};
use saga_cluster::MySqlServer;
use saga_core::contract::Class;
use saga_core::{Failure, PlainFailure};
use sqlx::Executor;

#[tokio::test]
async fn errors_without_a_specific_sqlstate_are_classified() {
    let server = MySqlServer::with(&["innodb_lock_wait_timeout=1"]).unwrap();
    let url = server.url();
    execute(&url, &format!("{TABLES}; CREATE USER app; GRANT ALL ON shop.* TO app")).await;
    let (mut other, mut step) = (connect(&url).await, connect(&url.replace("root@", "app@")).await);
    let mut check = async |statement: &'static str, expected: Class| {
        let error = step.execute(statement).await.unwrap_err();
        assert_eq!(PlainFailure::from(&error).class(), expected, "{statement}: {error}");
    };
    check("INSERT INTO orders VALUES ('abc')", Class::Refused).await;
    check("INSERT INTO orders VALUES ('1x')", Class::Refused).await;
    check("SIGNAL SQLSTATE '45001'", Class::Refused).await;

    other.execute("BEGIN; INSERT INTO locks VALUES (1)").await.unwrap();
    check("INSERT INTO locks VALUES (1)", Class::Transient).await;
    check("SELECT * FROM locks FOR UPDATE NOWAIT", Class::Transient).await;
    other.execute("ROLLBACK; SET GLOBAL read_only = ON").await.unwrap();
    check("INSERT INTO orders VALUES (1)", Class::Transient).await;

    // This is the error of a failed commit, with a message that resembles another error.
    check("SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1180, MESSAGE_TEXT = '1205 (HY000): '", Class::Unknown).await;
}
