//! A payment provider's mock, and a client in the style of a vendor's SDK.

use axum::Router;
use axum::extract::{Path, State};
use axum::http::HeaderMap;
use axum::routing::post;
use saga_core::simulate::Network;
use std::sync::{Arc, Mutex};

struct Charge {
    id: String,
    order: String,
    key: Option<String>,
    is_refunded: bool,
}

#[derive(Default)]
pub(crate) struct Provider(Mutex<Vec<Charge>>);

impl Provider {
    /// Returns the ID of the charge. It is random, as at a real provider.
    pub(crate) fn charge(&self, order: &str, key: Option<&str>) -> String {
        let mut charges = self.0.lock().unwrap();
        if let Some(earlier) = charges.iter().find(|charge| key.is_some() && charge.key.as_deref() == key) {
            return earlier.id.clone();
        }
        let id = saga_core::RunId::fresh().to_string();
        charges.push(Charge {
            id: id.clone(),
            order: order.to_owned(),
            key: key.map(str::to_owned),
            is_refunded: false,
        });
        id
    }

    /// Counts the charges that are not refunded.
    pub(crate) fn charges(&self) -> i64 {
        self.0.lock().unwrap().iter().map(|charge| i64::from(!charge.is_refunded)).sum()
    }

    /// Serves the mock on loopback, and returns its URL.
    pub(crate) async fn serve(self: &Arc<Self>, network: &Network) -> String {
        type Mock = State<Arc<Provider>>;
        let charge = async |mock: Mock, Path(order): Path<String>, headers: HeaderMap| {
            mock.charge(&order, headers.get("idempotency-key").map(|key| key.to_str().unwrap()))
        };
        let find = async |mock: Mock, Path(order): Path<String>| {
            let charges = mock.0.0.lock().unwrap();
            let standing = charges.iter().find(|charge| charge.order == order && !charge.is_refunded);
            standing.map(|charge| charge.id.clone()).unwrap_or_default()
        };
        let refund = async |mock: Mock, Path(id): Path<String>| {
            mock.0.0.lock().unwrap().iter_mut().find(|charge| charge.id == id).unwrap().is_refunded = true;
        };
        let router = Router::new()
            .route("/v1/orders/{order}/charge", post(charge).get(find))
            .route("/v1/charges/{id}/refund", post(refund))
            .with_state(self.clone());
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}/v1", listener.local_addr().unwrap());
        network.spawn(axum::serve(listener, router).into_future());
        url
    }
}

#[derive(Debug, thiserror::Error)]
pub enum SdkError {
    #[error("the provider answered {0}")]
    Status(u16),
    #[error("no answer from the provider: {0}")]
    Connection(#[from] reqwest::Error),
}

pub struct Sdk {
    http: reqwest::Client,
    url: String,
}

impl Sdk {
    pub(crate) fn new(url: String) -> Sdk {
        Sdk { http: reqwest::Client::builder().no_proxy().build().unwrap(), url }
    }

    pub(crate) async fn charge(&self, order: &str, key: Option<&str>) -> Result<String, SdkError> {
        let request = self.http.post(format!("{}/orders/{order}/charge", self.url));
        send(key.into_iter().fold(request, |request, key| request.header("idempotency-key", key))).await
    }

    pub(crate) async fn find(&self, order: &str) -> Result<Option<String>, SdkError> {
        let id = send(self.http.get(format!("{}/orders/{order}/charge", self.url))).await?;
        Ok(Some(id).filter(|id| !id.is_empty()))
    }

    pub(crate) async fn refund(&self, id: &str) -> Result<(), SdkError> {
        send(self.http.post(format!("{}/charges/{id}/refund", self.url))).await.map(drop)
    }
}

async fn send(request: reqwest::RequestBuilder) -> Result<String, SdkError> {
    let response = request.send().await?;
    match response.status().as_u16() {
        200 => Ok(response.text().await?),
        status => Err(SdkError::Status(status)),
    }
}
