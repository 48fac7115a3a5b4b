//! The tonic recipe: the class of each failure, and the key of each request.

use crate::in_time;
use crate::warehouse::{Act, Warehouse, client, endpoint, start_engine};
use saga_recipes::grpc::{Stock, classify, reserve};
use saga_recipes::orders::{Order, fulfil};
use saga_recipes::stock::ReserveRequest;
use std::sync::Arc;
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tonic::Code;
use typed_sagas::contract::Class;
use typed_sagas::time::millis;
use typed_sagas::{Defaults, Engine, Failure, MemoryStore, PlainFailure, RunOutcome, Saga, saga};

async fn failure(mut stock: Stock) -> (Code, Class) {
    let status = in_time(stock.reserve(ReserveRequest { quantity: 1 })).await.unwrap_err();
    (status.code(), classify(status).class())
}

fn order() -> Order {
    Order { id: "order-1".to_owned(), quantity: 2 }
}

#[tokio::test]
async fn each_status_of_the_service_has_its_class() {
    let (_warehouse, address) = Warehouse::start((1..=16).map(Code::from_i32).map(Act::Decline));
    for number in 1..=16 {
        let expected = match number {
            3 | 5 | 9 => Class::Refused,
            7 | 16 => Class::Transient,
            _ => Class::Unknown,
        };
        assert_eq!(failure(client(address)).await, (Code::from_i32(number), expected));
    }
}

#[tokio::test]
async fn a_refused_connection_is_transient() {
    // The socket holds the port, but does not listen.
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
    assert_eq!(failure(client(socket.local_addr().unwrap())).await, (Code::Unavailable, Class::Transient));
}

#[tokio::test]
async fn a_connection_that_breaks_after_the_effect_is_unknown() {
    let (warehouse, address) = Warehouse::start([Act::Pause]);
    let proxy = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let stock = client(proxy.local_addr().unwrap());
    tokio::spawn(async move {
        let (mut incoming, _) = proxy.accept().await.unwrap();
        let mut outgoing = TcpStream::connect(address).await.unwrap();
        tokio::select! {
            _ = tokio::io::copy_bidirectional(&mut incoming, &mut outgoing) => {}
            () = warehouse.paused.notified() => {}
        }
    });
    assert_eq!(failure(stock).await.1, Class::Unknown);
}

#[tokio::test]
async fn a_timeout_of_the_client_is_unknown() {
    let (_warehouse, address) = Warehouse::start([Act::Pause]);
    let stock = Stock::new(endpoint(address).timeout(millis(100)).connect_lazy());
    assert_eq!(failure(stock).await, (Code::Cancelled, Class::Unknown));
}

#[tokio::test]
async fn an_oversized_reply_is_out_of_range_and_unknown() {
    let (warehouse, address) = Warehouse::start([Act::OversizedReply]);
    assert_eq!(failure(client(address)).await, (Code::OutOfRange, Class::Unknown));
    assert_eq!(warehouse.reservations.lock().unwrap().len(), 1);
}

#[tokio::test]
async fn a_retry_after_a_lost_reply_has_the_same_key() {
    let (warehouse, address) = Warehouse::start([Act::OversizedReply]);
    let engine = start_engine(&MemoryStore::new(), address).await;
    let run = engine.start(fulfil(order())).await.unwrap();
    assert_eq!(in_time(run.outcome()).await.unwrap(), RunOutcome::Completed("A7".to_owned()));
    let keys = warehouse.keys.lock().unwrap();
    assert!(keys[0].contains(&run.id().to_string()), "{keys:?}");
    assert_eq!(*keys, [keys[0].as_str(); 2]);
}

#[tokio::test]
async fn a_declined_step_needs_no_undo() {
    let (warehouse, address) = Warehouse::start([Code::Unauthenticated, Code::FailedPrecondition].map(Act::Decline));
    let engine = start_engine(&MemoryStore::new(), address).await;
    let run = engine.start(fulfil(order())).await.unwrap();
    assert!(matches!(in_time(run.outcome()).await.unwrap(), RunOutcome::Refused(_)));
    assert_eq!(warehouse.keys.lock().unwrap().len(), 2);
    assert!(warehouse.releases.lock().unwrap().is_empty());
}

#[saga(version = 1, owner = "shop")]
async fn unpaid(cx: &mut Saga) -> Result<(), PlainFailure> {
    reserve(cx, 2).await?;
    Err(PlainFailure::refused("the card was declined"))
}

#[tokio::test]
async fn the_undo_releases_the_reservation() {
    let (warehouse, address) = Warehouse::start([]);
    let builder = Engine::builder(Arc::new(MemoryStore::new()), client(address));
    let engine = builder.defaults(Defaults::V1).saga::<unpaid>().start().await.unwrap();
    let run = engine.start(unpaid()).await.unwrap();
    assert!(matches!(in_time(run.outcome()).await.unwrap(), RunOutcome::Refused(_)));
    assert_eq!(warehouse.keys.lock().unwrap().len(), 1);
    assert!(warehouse.reservations.lock().unwrap().is_empty());
}
