//! `Participant`: duplicate, reordered and concurrent requests.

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
async fn detects_duplicates_and_undos_in_any_order() {
    let cluster = Cluster::start().unwrap();
    let (participant, mut tx) = service(&cluster).await;
    assert_eq!(participant.action(&mut tx, "a").await.unwrap(), Action::Act);
    assert_eq!(participant.action(&mut tx, "a").await.unwrap(), Action::Done);
    assert_eq!(participant.undo(&mut tx, "a").await.unwrap(), Undo::Undo);
    assert_eq!(participant.undo(&mut tx, "a").await.unwrap(), Undo::Nothing);
    assert_eq!(participant.action(&mut tx, "a").await.unwrap(), Action::Undone, "it arrives after its undo");
    assert_eq!(participant.undo(&mut tx, "b").await.unwrap(), Undo::Nothing, "its action never arrived");
    assert_eq!(participant.action(&mut tx, "b").await.unwrap(), Action::Undone);
    let message = Uuid::now_v7();
    assert!(participant.is_new(&mut tx, "kitchen", message).await.unwrap());
    assert!(!participant.is_new(&mut tx, "kitchen", message).await.unwrap());
    assert!(participant.is_new(&mut tx, "bar", message).await.unwrap(), "another consumer");
    assert_eq!(participant.forget(&mut tx, Duration::from_secs(3_600)).await.unwrap(), 0);
    assert_eq!(participant.forget(&mut tx, Duration::ZERO).await.unwrap(), 4);
    assert!(Participant::in_schema("Pay ments").is_err());
}

#[tokio::test(flavor = "multi_thread")]
async fn rolled_back_request_is_not_recorded() {
    let cluster = Cluster::start().unwrap();
    let (participant, mut connection) = service(&cluster).await;
    let mut tx = connection.begin().await.unwrap();
    assert_eq!(participant.action(&mut tx, "a").await.unwrap(), Action::Act);
    tx.rollback().await.unwrap();
    assert_eq!(participant.action(&mut connection, "a").await.unwrap(), Action::Act);
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_requests_act_and_undo_at_most_once() {
    let cluster = Cluster::start().unwrap();
    let (participant, _) = service(&cluster).await;
    for round in 0..12 {
        let key = format!("round {round}");
        let requests: Vec<_> = (0..6)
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
                    // Keep the transaction open, so that later requests must wait.
                    tokio::time::sleep(Duration::from_millis(5)).await;
                    tx.commit().await.unwrap();
                    answer
                })
            })
            .collect();
        let mut answers = Vec::new();
        for request in requests {
            answers.push(request.await.unwrap());
        }
        let count = |word: &str| answers.iter().filter(|answer| *answer == word).count();
        assert!(count("Act") <= 1, "{answers:?}");
        assert_eq!(count("Act"), count("Undo"), "an undo runs exactly if the action did: {answers:?}");
        assert_eq!(count("Nothing") + count("Undo"), 2, "{answers:?}");
    }
}
