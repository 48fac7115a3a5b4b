//! The actix-web recipe: starts, the console, and a shutdown during a step.

use crate::in_time;
use crate::warehouse::{Act, Warehouse, start_engine};
use actix_web::web;
use saga_recipes::actix::serve;
use saga_recipes::orders::fulfil;
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::oneshot;
use typed_sagas::console::{ConsoleServer, Users, fresh_token};
use typed_sagas::operator::OperatorClient;
use typed_sagas::time::millis;
use typed_sagas::{MemoryStore, RunOutcome};

/// Returns the status and the body of the response.
async fn request(address: SocketAddr, method_and_path: &str, body: &str) -> (u16, String) {
    let mut stream = TcpStream::connect(address).await.unwrap();
    let headers = format!("host: {address}\r\nconnection: close\r\ncontent-type: application/json");
    let request = format!("{method_and_path} HTTP/1.1\r\n{headers}\r\ncontent-length: {}\r\n\r\n{body}", body.len());
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).await.unwrap();
    let (head, body) = response.split_once("\r\n\r\n").unwrap();
    (head.split(' ').nth(1).unwrap().parse().unwrap(), body.to_owned())
}

async fn place(address: SocketAddr, id: &str, quantity: u32) -> (u16, String) {
    request(address, "POST /orders", &format!(r#"{{"id": "{id}", "quantity": {quantity}}}"#)).await
}

fn console(store: &MemoryStore) -> ConsoleServer {
    let (_, digest) = fresh_token();
    let people = format!(r#"[{{"token": "{digest}", "id": "anna", "name": "Anna", "role": "operator"}}]"#);
    ConsoleServer::new(OperatorClient::new(Arc::new(store.clone())), Users::read(&people).unwrap())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_order_starts_one_run_whose_step_survives_the_shutdown() {
    let (warehouse, stock) = Warehouse::start([Act::Pause]);
    let store = MemoryStore::new();
    let engine = web::Data::new(start_engine(&store, stock).await);
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let console_listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (address, console_address) = (listener.local_addr().unwrap(), console_listener.local_addr().unwrap());
    let (stop, stopped) = oneshot::channel();
    let server = serve(engine.clone(), listener, console(&store), console_listener, async { stopped.await.unwrap() });

    let user = async {
        let first = place(address, "order-1", 2).await;
        assert_eq!(first.0, 202);
        assert_eq!(place(address, "order-1", 2).await, first);
        assert_eq!(place(address, "order-1", 3).await.0, 409);
        assert_eq!(place(address, "", 1).await.0, 400);
        assert_eq!(request(console_address, "GET /login", "").await.0, 200);

        warehouse.paused.notified().await;
        assert!(engine.health().is_ready());
        stop.send(()).unwrap();
        while engine.health().is_ready() {
            tokio::time::sleep(millis(5)).await;
        }
        assert_eq!(place(address, "order-2", 1).await.0, 202);
        warehouse.resume.notify_one();
    };
    in_time(async { tokio::join!(server, user) }).await.0.unwrap();
    assert_eq!(warehouse.keys.lock().unwrap().len(), 1);

    let next = start_engine(&store, stock).await;
    for key in ["order-1", "order-2"] {
        let run = next.find::<fulfil>(key).await.unwrap().unwrap();
        assert_eq!(in_time(run.outcome()).await.unwrap(), RunOutcome::Completed("A7".to_owned()));
    }
    assert_eq!(warehouse.keys.lock().unwrap().len(), 2, "each order is sent once");
}
