//! Two instances of the shop with their database, services and customers.

use super::traffic::{Phase, Traffic};
use crate::mocks::{self, carrier, provider};
use crate::process::{Shop, Surroundings};
use axum::extract::Request;
use axum::middleware::{Next, from_fn};
use saga_cluster::{Cluster, Proxy};
use sqlx::PgPool;
use std::collections::BTreeSet;
use std::sync::Arc;
use tokio::task::JoinHandle;
use tokio::time::sleep;
use typed_sagas::prelude::seconds;

pub(super) struct Deployment {
    shops: Vec<Shop>,
    /// The database's address, which stays the same when its server is replaced.
    address: Proxy,
    pub(super) outside: Surroundings,
    pub(super) provider_url: String,
    pub(super) carrier_url: String,
    pub(super) traffic: Arc<Traffic>,
    pub(super) customers: JoinHandle<()>,
}

impl Deployment {
    pub(super) async fn start(outside: Surroundings) -> Deployment {
        let traffic = Arc::new(Traffic::new());
        let phase = traffic.phase.subscribe();
        // With slow services, the loss finds runs before and after the effect of each step.
        let slow = from_fn(move |request: Request, next: Next| {
            let delay = seconds((*phase.borrow() == Phase::Normal).into());
            async move {
                sleep(delay).await;
                let response = next.run(request).await;
                sleep(delay).await;
                response
            }
        });
        let mut deployment = Deployment {
            shops: Vec::new(),
            address: Proxy::to(outside.database.port()).unwrap(),
            provider_url: mocks::serve(provider::router(outside.provider.clone()).layer(slow.clone())).await.unwrap(),
            carrier_url: mocks::serve(carrier::router(outside.depot.clone()).layer(slow)).await.unwrap(),
            customers: tokio::spawn(traffic.clone().run()),
            traffic,
            outside,
        };
        deployment.start_workers();
        deployment
    }

    pub(super) fn start_workers(&mut self) {
        let mut command = self.outside.command();
        command.env("PAYMENTS_URL", &self.provider_url).env("CARRIER_URL", &self.carrier_url);
        command.env("DATABASE_URL", self.address.url()).env("RUST_LOG", "error,shop::server=info,shop::error=off");
        self.shops = vec![Shop::start(&mut command), Shop::start(&mut command)];
        self.traffic.shops.send_replace(self.shops.iter().map(|shop| shop.url.clone()).collect());
    }

    pub(super) fn kill_workers(&mut self) {
        self.traffic.shops.send_replace(Vec::new());
        self.shops.clear();
    }

    pub(super) async fn replace_database(&mut self, server: Cluster) {
        self.address.lead_to(server.port());
        self.outside.pool = PgPool::connect(&server.url()).await.unwrap();
        self.outside.database = server;
        self.traffic.phase.send_replace(Phase::Recovering);
    }

    pub(super) fn select(&self, query: &str) -> BTreeSet<String> {
        select(&self.outside.database, query)
    }

    /// Returns the order that has a payment, a refund or a label with this key or ID.
    pub(super) fn order_of(&self, reference: &str) -> String {
        let (provider, carrier) = (self.outside.provider.ledger(), self.outside.depot.ledger());
        if let Some(label) = carrier.labels.iter().find(|label| label.key == reference || label.id == reference) {
            return label.order_id.clone();
        }
        let refund = provider.refunds.iter().find(|refund| refund.key == reference);
        let reference = refund.map_or(reference, |refund| &refund.payment_id);
        let payment = provider.payments.iter().find(|payment| payment.key == reference || payment.id == reference);
        payment.unwrap_or_else(|| panic!("no service has {reference}")).order_id.clone()
    }

    /// Describes each payment, refund and label that the services have twice.
    pub(super) fn doubled_effects(&self) -> Vec<String> {
        let (provider, carrier) = (self.outside.provider.ledger(), self.outside.depot.ledger());
        let payments = provider.payments.iter().filter(|payment| payment.state != "voided");
        let effects = (payments.map(|payment| format!("the payment of {}", payment.order_id)))
            .chain(provider.refunds.iter().map(|refund| format!("{} cents of {}", refund.cents, refund.payment_id)))
            .chain(carrier.labels.iter().map(|label| format!("the {} of {}", label.item, label.order_id)));
        let mut seen = BTreeSet::new();
        effects.filter(|effect| !seen.insert(effect.clone())).collect()
    }
}

/// Returns the distinct rows of a query.
pub(super) fn select(server: &Cluster, query: &str) -> BTreeSet<String> {
    server.sql(query).unwrap().lines().map(str::to_owned).collect()
}
