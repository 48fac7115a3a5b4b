//! An actix-web service that starts runs, with the console on a second port.

use crate::grpc::Stock;
use crate::orders::{Order, fulfil};
use actix_web::{App, HttpResponse, HttpServer, web};
use std::io;
use typed_sagas::console::ConsoleServer;
use typed_sagas::store::Refused;
use typed_sagas::time::seconds;
use typed_sagas::{ClientError, Engine};

// ANCHOR: handler
async fn place_order(engine: web::Data<Engine<Stock>>, web::Json(order): web::Json<Order>) -> HttpResponse {
    let key = order.id.clone();
    match engine.start(fulfil(order)).key(key).await {
        Ok(run) => HttpResponse::Accepted().body(run.id().to_string()),
        Err(ClientError::Refused(Refused::KeyTaken { .. } | Refused::KeyPurged { .. })) => {
            HttpResponse::Conflict().body("an earlier order has this ID")
        }
        Err(ClientError::Refused(reason)) => HttpResponse::BadRequest().body(reason.to_string()),
        Err(error) => {
            tracing::error!(%error, "cannot start a run");
            HttpResponse::ServiceUnavailable().finish() // the run may exist, and a retry finds it
        }
    }
}
// ANCHOR_END: handler

// ANCHOR: serve
/// Serves orders and the console until `shutdown` completes, for example on SIGTERM.
pub async fn serve(
    engine: web::Data<Engine<Stock>>,
    listener: std::net::TcpListener,
    console: ConsoleServer,
    console_listener: tokio::net::TcpListener,
    shutdown: impl Future<Output = ()> + Send + 'static,
) -> io::Result<()> {
    let data = engine.clone();
    let app = move || App::new().app_data(data.clone()).route("/orders", web::post().to(place_order));
    let stop_engine = async move {
        shutdown.await;
        engine.stop(seconds(15)).await;
    };
    let server = HttpServer::new(app).listen(listener)?.shutdown_signal(stop_engine).shutdown_timeout(5).run();
    tokio::select! {
        result = server => result,
        result = console.serve(console_listener, std::future::pending()) => result,
    }
}
// ANCHOR_END: serve
