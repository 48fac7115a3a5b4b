//! A tonic server for the service `Stock`, which follows a script.

use saga_recipes::grpc::Stock;
use saga_recipes::orders::fulfil;
use saga_recipes::stock::stock_server::{self, StockServer};
use saga_recipes::stock::{ReleaseReply, ReleaseRequest, ReserveReply, ReserveRequest};
use std::collections::{HashSet, VecDeque};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use tokio::sync::Notify;
use tonic::transport::server::TcpIncoming;
use tonic::transport::{Endpoint, Server};
use tonic::{Code, Request, Response, Status};
use typed_sagas::{Defaults, Engine, MemoryStore};

/// The answer to one `Reserve`. Only `Decline` leaves no reservation.
pub enum Act {
    Decline(Code),
    /// Replies after [`Warehouse::resume`].
    Pause,
    /// Replies with more than the 4 MiB that a tonic client accepts.
    OversizedReply,
}

#[derive(Default)]
pub struct Warehouse {
    script: Mutex<VecDeque<Act>>,
    /// The idempotency key of each `Reserve`.
    pub keys: Mutex<Vec<String>>,
    pub reservations: Mutex<HashSet<String>>,
    /// The reservation key of each `Release`.
    pub releases: Mutex<Vec<String>>,
    pub paused: Notify,
    pub resume: Notify,
}

impl Warehouse {
    pub fn start(script: impl IntoIterator<Item = Act>) -> (Arc<Warehouse>, SocketAddr) {
        let warehouse =
            Arc::new(Warehouse { script: Mutex::new(script.into_iter().collect()), ..Warehouse::default() });
        let incoming = TcpIncoming::bind(([127, 0, 0, 1], 0).into()).unwrap();
        let address = incoming.local_addr().unwrap();
        let service = StockServer::from_arc(warehouse.clone());
        tokio::spawn(async move { Server::builder().serve_with_incoming(service, incoming).await.unwrap() });
        (warehouse, address)
    }
}

#[tonic::async_trait]
impl stock_server::Stock for Warehouse {
    async fn reserve(&self, request: Request<ReserveRequest>) -> Result<Response<ReserveReply>, Status> {
        let key = request.metadata().get("idempotency-key").map_or("", |key| key.to_str().unwrap()).to_owned();
        self.keys.lock().unwrap().push(key.clone());
        let act = self.script.lock().unwrap().pop_front();
        if let Some(Act::Decline(code)) = act {
            return Err(Status::new(code, "declined"));
        }
        self.reservations.lock().unwrap().insert(key);
        if let Some(Act::Pause) = act {
            self.paused.notify_one();
            self.resume.notified().await;
        }
        let shelf = if let Some(Act::OversizedReply) = act { "A".repeat(5 << 20) } else { "A7".to_owned() };
        Ok(Response::new(ReserveReply { shelf }))
    }

    async fn release(&self, request: Request<ReleaseRequest>) -> Result<Response<ReleaseReply>, Status> {
        let key = request.into_inner().reservation_key;
        self.reservations.lock().unwrap().remove(&key);
        self.releases.lock().unwrap().push(key);
        Ok(Response::new(ReleaseReply {}))
    }
}

pub fn endpoint(address: SocketAddr) -> Endpoint {
    Endpoint::from_shared(format!("http://{address}")).unwrap()
}

pub fn client(address: SocketAddr) -> Stock {
    Stock::new(endpoint(address).connect_lazy())
}

pub async fn start_engine(store: &MemoryStore, address: SocketAddr) -> Engine<Stock> {
    let builder = Engine::builder(Arc::new(store.clone()), client(address));
    builder.defaults(Defaults::V1).saga::<fulfil>().start().await.unwrap()
}
