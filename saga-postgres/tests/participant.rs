//! A service that is called by sagas: duplicates, an undo that comes first, and an action that comes last, also all at once.

use saga_cluster::Cluster;
use saga_core::participant::{Action, Undo};
use saga_postgres::Participant;
use sqlx::{Connection, PgConnection};
use std::time::Duration;
use uuid::Uuid;

async fn service(cluster: &Cluster) -> (Participant, PgConnection) {
    let participant = Participant::in_schema("payments").unwrap();
    let mut connection = PgConnection::connect(&cluster.url()).await.unwrap();
    participant.install(&mut connection).await.unwrap();
    participant.install(&mut connection).await.unwrap();
    (participant, connection)
}

#[tokio::test(flavor = "multi_thread")]
async fn duplicates_and_undos_in_any_order_are_told_apart() {
    let cluster = Cluster::start().unwrap();
    let (participant, mut tx) = service(&cluster).await;
    assert_eq!(participant.action(&mut tx, "a").await.unwrap(), Action::Act);
    assert_eq!(participant.action(&mut tx, "a").await.unwrap(), Action::Done);
    assert_eq!(participant.undo(&mut tx, "a").await.unwrap(), Undo::Undo);
    assert_eq!(participant.undo(&mut tx, "a").await.unwrap(), Undo::Nothing);
    assert_eq!(participant.action(&mut tx, "a").await.unwrap(), Action::Undone, "it arrives after its undo");
    assert_eq!(participant.undo(&mut tx, "b").await.unwrap(), Undo::Nothing, "it never came");
    assert_eq!(participant.action(&mut tx, "b").await.unwrap(), Action::Undone);
    let message = Uuid::now_v7();
    assert!(participant.is_new(&mut tx, "kitchen", message).await.unwrap());
    assert!(!participant.is_new(&mut tx, "kitchen", message).await.unwrap());
    assert!(participant.is_new(&mut tx, "bar", message).await.unwrap(), "another consumer");
    assert_eq!(participant.forget(&mut tx, Duration::from_secs(3_600)).await.unwrap(), 0);
    assert_eq!(participant.forget(&mut tx, Duration::ZERO).await.unwrap(), 4);
    assert!(Participant::in_schema("Pay ments").is_err());
}

/// What is not committed was not there.
#[tokio::test(flavor = "multi_thread")]
async fn a_transaction_that_is_rolled_back_remembers_nothing() {
    let cluster = Cluster::start().unwrap();
    let (participant, mut connection) = service(&cluster).await;
    let mut tx = connection.begin().await.unwrap();
    assert_eq!(participant.action(&mut tx, "a").await.unwrap(), Action::Act);
    tx.rollback().await.unwrap();
    assert_eq!(participant.action(&mut connection, "a").await.unwrap(), Action::Act);
}

#[tokio::test(flavor = "multi_thread")]
async fn of_many_at_once_one_acts_and_at_most_one_undoes() {
    let cluster = Cluster::start().unwrap();
    let (participant, _) = service(&cluster).await;
    for round in 0..12 {
        let key = format!("round {round}");
        let asking: Vec<_> = (0..6)
            .map(|number| {
                let (participant, url, key) = (participant.clone(), cluster.url(), key.clone());
                tokio::spawn(async move {
                    let mut connection = PgConnection::connect(&url).await.unwrap();
                    let mut tx = connection.begin().await.unwrap();
                    let answer = if number % 3 == 2 {
                        format!("{:?}", participant.undo(&mut tx, &key).await.unwrap())
                    } else {
                        format!("{:?}", participant.action(&mut tx, &key).await.unwrap())
                    };
                    // Whoever comes later has to wait for this.
                    tokio::time::sleep(Duration::from_millis(5)).await;
                    tx.commit().await.unwrap();
                    answer
                })
            })
            .collect();
        let mut answers = Vec::new();
        for ask in asking {
            answers.push(ask.await.unwrap());
        }
        let count = |word: &str| answers.iter().filter(|answer| *answer == word).count();
        assert!(count("Act") <= 1, "{answers:?}");
        assert_eq!(count("Act"), count("Undo"), "what was done is taken back, and nothing else: {answers:?}");
        assert_eq!(count("Nothing") + count("Undo"), 2, "{answers:?}");
    }
}
