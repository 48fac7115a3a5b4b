//! A tenant that has one of everything.

use super::Company;
use super::sagas::{newsletter, order, tab};
use saga_core::journal::{Decision, Reason};
use saga_core::operator::BatchAction;
use saga_core::outbox::{AfterFailure, Outbox};
use saga_core::store::{QuarantineRequest, Store};
use saga_core::{CallNumber, RunId, cron};
use saga_faults::wait_until;
use std::time::Duration;

/// The names of a tenant's things, by placeholder.
#[derive(Debug, Clone)]
pub struct Tenant(pub Vec<(&'static str, String)>);

const IDS: [&str; 11] = [
    "asking",
    "doubtful",
    "proposed",
    "rewinding",
    "paused",
    "quarantined",
    "ended",
    "tab",
    "news",
    "batch",
    "message",
];

impl Tenant {
    fn new(name: &str, ids: [String; 11]) -> Tenant {
        let names = [("key", "asking"), ("schedule", "monthly"), ("secret", "secret")];
        let names = names.map(|(placeholder, suffix)| (placeholder, format!("{name}-{suffix}")));
        Tenant(IDS.into_iter().zip(ids).chain(names).chain([("tenant", name.to_owned())]).collect())
    }

    /// Returns a tenant that does not exist.
    pub fn missing() -> Tenant {
        Tenant::new("initech", IDS.map(|_| RunId::fresh().to_string()))
    }

    pub fn get(&self, placeholder: &str) -> &str {
        &self.0.iter().find(|(name, _)| *name == placeholder).unwrap().1
    }

    pub fn run(&self, placeholder: &str) -> RunId {
        self.get(placeholder).parse().unwrap()
    }

    /// Replaces placeholders such as `<asking>`.
    pub fn fill(&self, template: &str) -> String {
        self.0.iter().fold(template.to_owned(), |text, (name, value)| text.replace(&format!("<{name}>"), value))
    }

    /// The inverse of [`Tenant::fill`].
    pub fn blank(&self, text: &str) -> String {
        self.0.iter().fold(text.to_owned(), |text, (name, value)| text.replace(value, &format!("<{name}>")))
    }
}

impl Company {
    pub async fn tenant(&self, name: &str) -> Tenant {
        let (admin, key) = (self.operator("olga/admin//"), |suffix: &str| format!("{name}-{suffix}"));
        let (secret, day) = (key("secret"), Duration::from_secs(86_400));
        let asking = self.asking(name, &key("asking"), 4_500).await.run;
        let doubtful = self.in_doubt(name, &key("doubtful"), 1_200).await.run;
        let proposed = self.in_doubt(name, &key("proposed"), 240_000).await.run;
        assert!(admin.decide(proposed, 1, Decision::Compensate, &secret, None).await.unwrap().is_accepted());
        let rewinding = self.asking(name, &key("rewinding"), 260_000).await.run;
        let preview = admin.preview_rewind(rewinding, CallNumber(0)).await.unwrap();
        assert!(admin.rewind(&preview, &secret).await.unwrap().is_accepted());
        let row = async |run| self.store.run(run).await.unwrap().unwrap();
        let paused = self.asking(name, &key("paused"), 100).await.run;
        assert!(admin.pause_run(paused, &secret).await.unwrap().is_accepted());
        wait_until!(admin.run(paused, false).await.unwrap().status.paused);
        let quarantined = self.asking(name, &key("quarantined"), 100).await.run;
        wait_until!(row(quarantined).await.worker.is_none());
        let request =
            QuarantineRequest { run: quarantined, fence: None, reason: Reason::JournalBroken, cause: secret.clone() };
        self.store.quarantine(request, day).await.unwrap().unwrap();
        let ended = self.asking(name, &key("ended"), 100).await;
        assert!(admin.answer(ended.run, ended.review, "\"Ship\"", &secret).await.unwrap().is_accepted());
        wait_until!(row(ended.run).await.state.is_terminal());
        let tab = self.engine.start(tab()).tenant(name).key(key("tab")).await.unwrap().id();
        let news = self.press.start(newsletter(secret.clone())).tenant(name).key(key("news")).await.unwrap();
        assert_eq!(news.outcome().await.unwrap(), saga_core::RunOutcome::Completed(()));
        let message = self.store.take("", 9, day).await.unwrap().remove(0);
        let dead = AfterFailure::Dead { holds_key: true };
        self.store.undelivered(message.delivery(), "the broker refused it".to_owned(), dead).await.unwrap();
        let batch = admin.create_batch(vec![(asking, None)], &BatchAction::Cancel, &secret).await.unwrap().unwrap();
        let monthly = self.engine.schedule(key("monthly"), cron!("0 9 1 1 *", "UTC"), order(secret, 100));
        monthly.tenant(name).await.unwrap();
        let runs = [asking, doubtful, proposed, rewinding, paused, quarantined, ended.run, tab, news.id()];
        let ids = runs.iter().map(RunId::to_string).chain([batch.to_string(), message.id.to_string()]);
        Tenant::new(name, Vec::from_iter(ids).try_into().unwrap())
    }
}
