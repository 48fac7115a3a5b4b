//! The customers' orders and cancels, and the provider's webhooks.

use crate::process::{WEBHOOK_SECRET, with_fraud_check};
use reqwest::{Client, RequestBuilder};
use serde_json::json;
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use typed_sagas::prelude::seconds;

#[derive(Clone, Copy, PartialEq, PartialOrd)]
pub(super) enum Phase {
    Normal,
    /// The database has lost its commits.
    Recovering,
    Finished,
}

/// An order, whose number determines its fate. The moduli are coprime, so the cases combine.
#[derive(Clone, Copy)]
pub(super) struct Order(usize);

impl Order {
    pub(super) fn with_id(id: &str) -> Order {
        Order(id.strip_prefix("order-").unwrap().parse().unwrap())
    }

    pub(super) fn id(self) -> String {
        format!("order-{}", self.0)
    }

    pub(super) fn card(self) -> &'static str {
        if self.0.is_multiple_of(13) { "declined" } else { "visa" }
    }

    pub(super) fn items(self) -> &'static [&'static str] {
        [&["book"][..], &["book", "piano"], &["book", "lamp"], &["piano"]][self.0 % 4]
    }

    fn is_fraud(self) -> bool {
        self.0.is_multiple_of(11)
    }

    /// The longest delay outlasts the recovery.
    fn fraud_check_delay(self) -> Duration {
        seconds([0, 0, 5, 30, 3_600][self.0 % 5])
    }

    /// The longest delay outlasts the lost period, in which the order may have been shipped.
    fn cancel_delay(self) -> Option<Duration> {
        self.0.is_multiple_of(7).then(|| seconds([3, 20, 75][self.0 % 3]))
    }

    /// Returns the phase in which the customer places the order again, if it has disappeared.
    fn repeated_in(self) -> Option<Phase> {
        [Phase::Recovering, Phase::Finished].get(self.0 % 17).copied()
    }
}

/// The accepted requests of one kind, as their sender or an access log records them.
#[derive(Default)]
pub(super) struct Log(Mutex<Vec<(SystemTime, Order)>>);

impl Log {
    fn record(&self, order: Order) {
        self.0.lock().unwrap().push((SystemTime::now(), order));
    }

    pub(super) fn since(&self, start: SystemTime) -> Vec<Order> {
        self.0.lock().unwrap().iter().filter(|(at, _)| *at >= start).map(|(_, order)| *order).collect()
    }
}

pub(super) struct Traffic {
    pub(super) client: Client,
    pub(super) phase: watch::Sender<Phase>,
    /// The URLs of the shop's running instances.
    pub(super) shops: watch::Sender<Vec<String>>,
    pub(super) orders: Log,
    pub(super) webhooks: Log,
    pub(super) cancels: Log,
}

impl Traffic {
    pub(super) fn new() -> Traffic {
        Traffic {
            client: Client::builder().no_proxy().build().unwrap(),
            phase: watch::Sender::new(Phase::Normal),
            shops: watch::Sender::default(),
            orders: Log::default(),
            webhooks: Log::default(),
            cancels: Log::default(),
        }
    }

    /// Places orders until the recovery is finished, and then sends their remaining requests at once.
    pub(super) async fn run(self: Arc<Self>) {
        let mut customers = JoinSet::new();
        for number in 1.. {
            let interval = match *self.phase.borrow() {
                Phase::Normal => Duration::from_millis(200),
                Phase::Recovering => seconds(2),
                Phase::Finished => break,
            };
            customers.spawn(self.clone().customer(Order(number)));
            sleep(interval).await;
        }
        customers.join_all().await;
    }

    async fn customer(self: Arc<Self>, order: Order) {
        self.place(order).await;
        self.orders.record(order);
        let fraud_check = async {
            drop(timeout(order.fraud_check_delay(), self.wait_for(Phase::Finished)).await);
            self.send_fraud_check(order).await;
        };
        let cancel = async {
            let Some(delay) = order.cancel_delay() else { return };
            drop(timeout(delay, self.wait_for(Phase::Finished)).await);
            if self.cancel(order).await {
                self.cancels.record(order);
            }
        };
        let repeat = async {
            let Some(phase) = order.repeated_in() else { return };
            self.wait_for(phase).await;
            if self.place(order).await {
                self.send_fraud_check(order).await;
            }
        };
        tokio::join!(fraud_check, cancel, repeat);
    }

    async fn wait_for(&self, phase: Phase) {
        self.phase.subscribe().wait_for(|current| *current >= phase).await.unwrap();
    }

    /// Returns whether the order is new to the shop.
    pub(super) async fn place(&self, order: Order) -> bool {
        let body = json!({ "id": order.id(), "card": order.card(), "items": order.items() });
        let status = self.post(order, "/orders", |request| request.json(&body)).await;
        assert!(matches!(status, 200 | 201), "{body} got {status}");
        status == 201
    }

    /// Returns whether the shop has accepted the cancel.
    pub(super) async fn cancel(&self, order: Order) -> bool {
        self.post(order, &format!("/orders/{}/cancel", order.id()), |request| request).await == 202
    }

    pub(super) async fn send_fraud_check(&self, order: Order) {
        let sign = |request| with_fraud_check(request, WEBHOOK_SECRET, &order.id(), !order.is_fraud());
        assert_eq!(self.post(order, "/webhooks/payments", sign).await, 200);
        self.webhooks.record(order);
    }

    /// Repeats a request while the shop or its database is down, and returns the status.
    async fn post(&self, order: Order, path: &str, complete: impl Fn(RequestBuilder) -> RequestBuilder) -> u16 {
        loop {
            let shops = self.shops.subscribe().wait_for(|shops| !shops.is_empty()).await.unwrap().clone();
            match complete(self.client.post(format!("{}{path}", shops[order.0 % shops.len()]))).send().await {
                Ok(response) if !response.status().is_server_error() => return response.status().as_u16(),
                _ => sleep(Duration::from_millis(250)).await,
            }
        }
    }
}
