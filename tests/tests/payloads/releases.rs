//! Releases of one program that differ only in their types, and a service that records their requests.

use crate::fixtures::{settings, virtual_store};
use crate::harness::Go;
use saga_core::store::MemoryStore;
use saga_core::{
    CheckResult, Done, Engine, EngineBuilder, PlainFailure, Saga, StepCx, UndoCx, child, continue_as_new, saga, signal,
    step,
};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, HashSet};
use std::sync::{Arc, Mutex};

#[derive(Clone, Default)]
pub struct Service(Arc<Mutex<Requests>>);

#[derive(Default)]
struct Requests {
    seen: Vec<(&'static str, String)>,
    unanswered: Option<&'static str>,
    keys: BTreeMap<&'static str, String>,
    compares_bodies: bool,
    is_empty: bool,
}

impl Service {
    /// Loses the reply to the next request of this name.
    pub fn lose_reply(&self, name: &'static str) {
        self.0.lock().unwrap().unanswered = Some(name);
    }

    /// Makes lookups find nothing.
    pub fn hide_effects(&self) {
        self.0.lock().unwrap().is_empty = true;
    }

    /// Refuses a repeated request that has another body, as Stripe does.
    pub fn compare_bodies(&self) {
        self.0.lock().unwrap().compares_bodies = true;
    }

    pub fn bodies(&self, name: &str) -> Vec<String> {
        self.0.lock().unwrap().seen.iter().filter(|(seen, _)| *seen == name).map(|(_, body)| body.clone()).collect()
    }

    pub fn key(&self, name: &str) -> String {
        self.0.lock().unwrap().keys[name].clone()
    }

    fn find(&self, key: &str) -> CheckResult<()> {
        let is_empty = self.0.lock().unwrap().is_empty;
        if !is_empty && self.key("announce") == key { CheckResult::Applied(()) } else { CheckResult::NotApplied }
    }

    pub fn send(&self, name: &'static str, key: &str, body: &impl Serialize) -> Result<(), PlainFailure> {
        let mut requests = self.0.lock().unwrap();
        requests.keys.insert(name, key.to_owned());
        let body = serde_json::to_string(body).unwrap();
        if requests.compares_bodies && requests.seen.iter().any(|seen| seen.0 == name && seen.1 != body) {
            return Err(PlainFailure::refused("the key was used with another body"));
        }
        requests.seen.push((name, body));
        requests.unanswered.take_if(|lost| *lost == name).map_or(Ok(()), |_| Err(PlainFailure::unknown("no reply")))
    }
}

pub struct Site {
    pub store: Arc<MemoryStore>,
    pub service: Service,
}

impl Default for Site {
    fn default() -> Site {
        Site { store: virtual_store(), service: Service::default() }
    }
}

macro_rules! release {
    ($name:ident { $($fields:tt)* }) => {
        pub mod $name {
            use super::*;

            #[derive(Debug, Clone, Default, Serialize, Deserialize)]
            pub struct Cart { $($fields)* }

            #[step(
                compensable(undo = unhold, retry(max_attempts = 9, initial_interval = "1h", max_interval = "1h")), idempotent(key),
                retry(max_attempts = 9, initial_interval = "1h", max_interval = "1h")
            )]
            pub async fn hold(cx: &StepCx<Service>, cart: &Cart) -> Result<Cart, PlainFailure> {
                cx.env().send("hold", cx.key(), cart).map(|()| cart.clone())
            }

            async fn unhold(cx: &UndoCx<Service>, cart: &Cart, _: Option<&Cart>) -> Result<(), PlainFailure> {
                cx.env().send("unhold", cx.undo_key(), cart)
            }

            #[step(no_undo, idempotent, retry(max_attempts = 9, initial_interval = "1h", max_interval = "1h"), redact(carts))]
            pub async fn save(cx: &StepCx<Service>, carts: &[Cart]) -> Result<(), PlainFailure> {
                cx.env().send("save", "", &carts)
            }

            #[step(
                no_undo, idempotent(key), verifiable(check = find, settle = "1s"),
                retry(max_attempts = 9, initial_interval = "1h", max_interval = "1h")
            )]
            pub async fn announce(cx: &StepCx<Service>, cart: Cart) -> Result<(), PlainFailure> {
                cx.env().send("announce", cx.key(), &cart)
            }

            async fn find(cx: &StepCx<Service>, _cart: Cart) -> Result<CheckResult<()>, PlainFailure> {
                Ok(cx.env().find(cx.key()))
            }

            #[step(irreversible, idempotent(key), retry(max_attempts = 9, initial_interval = "1h", max_interval = "1h"))]
            pub async fn capture(cx: &StepCx<Service>, held: Done<hold>) -> Result<(), PlainFailure> {
                cx.env().send("capture", cx.key(), &*held)
            }

            #[step(
                irreversible, not_idempotent, verifiable(check = find_post, settle = "1s"), timeout = "1m",
                retry(max_attempts = 9, initial_interval = "1h", max_interval = "1h")
            )]
            pub async fn post(cx: &StepCx<Service>, cart: Cart) -> Result<(), PlainFailure> {
                cx.env().send("post", cx.key(), &cart)
            }

            async fn find_post(_cx: &StepCx<Service>, _cart: Cart) -> Result<CheckResult<()>, PlainFailure> {
                Ok(CheckResult::NotApplied)
            }

            #[saga(version = 1, owner = "shop")]
            pub async fn posting(cx: &mut Saga, cart: Cart) -> Result<(), PlainFailure> {
                post(cx, cart).await?;
                Ok(())
            }

            #[saga(version = 1, owner = "shop")]
            pub async fn listing(cx: &mut Saga, cart: Cart) -> Result<(), PlainFailure> {
                save(cx, std::slice::from_ref(&cart)).await?;
                announce(cx, cart).await?;
                Ok(())
            }

            #[saga(version = 1, owner = "shop", deadline = "30d")]
            pub async fn order(cx: &mut Saga, cart: Cart) -> Result<(), PlainFailure> {
                child(cx, listing(cart.clone())).await?;
                let held = hold(cx, &prepared(cart)).await?;
                signal::<Go>(cx).forever().await;
                capture(cx, held).await?;
                Ok(())
            }

            #[saga(version = 1, owner = "shop")]
            pub async fn standing_order(cx: &mut Saga, cart: Cart) -> Result<(), PlainFailure> {
                signal::<Go>(cx).forever().await;
                continue_as_new(cx, standing_order(cart)).await
            }

            pub fn worker(site: &Site) -> EngineBuilder<Service> {
                let builder = Engine::builder(site.store.clone(), site.service.clone()).settings(settings());
                builder.saga::<order>().saga::<listing>().saga::<posting>().saga::<standing_order>()
            }
        }
    };
}

release!(first { pub cents: u64, pub lines: Vec<u8> });
release!(reversing { pub cents: u64, pub lines: Vec<u8> });
release!(second {
    #[serde(default)]
    pub coupon: Option<String>,
    pub cents: u64,
    pub lines: Vec<u8>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub tags: BTreeMap<u8, HashSet<u8>>,
});
release!(skipping {
    pub cents: u64,
    pub lines: Vec<u8>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub coupon: Option<String>,
});
release!(renamed { #[serde(alias = "cents")] pub total: u64, pub lines: Vec<u8> });

/// Lets the body of one release pass another value than the others.
fn prepared<T: std::any::Any>(mut cart: T) -> T {
    if let Some(cart) = (&mut cart as &mut dyn std::any::Any).downcast_mut::<reversing::Cart>() {
        cart.lines.reverse();
    }
    cart
}

release!(defaulted { pub cents: u64, pub lines: Vec<u8>, #[serde(default = "first_shard")] pub shard: u8 });
release!(random { pub cents: u64, pub lines: Vec<u8>, #[serde(default = "fresh_id")] pub id: String });
release!(routed { pub cents: u64, pub lines: Vec<u8>, pub route: Route });
release!(merged { pub cents: u64, pub lines: Vec<u8>, pub route: MergedRoute });

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub enum Route {
    #[default]
    Local,
    Uk(u8),
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub enum MergedRoute {
    #[default]
    Local,
    #[serde(alias = "Uk")]
    Eu(u8),
}

fn first_shard() -> u8 {
    1
}

fn fresh_id() -> String {
    saga_core::RunId::fresh().to_string()
}
