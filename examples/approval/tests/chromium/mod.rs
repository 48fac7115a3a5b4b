//! Drives the console in a real browser, for the tests of the examples. Set `SAGA_CONSOLE_PICTURES` to a folder to save
//! screenshots there.

mod launch;

use launch::{Launched, launch};
use saga_console::{ConsoleServer, Person, Users, fresh_token};
use saga_faults::wait_until;
use serde_json::{Value, json};
use std::collections::HashMap;
use std::path::PathBuf;
use thirtyfour::{By, WebDriver, WebElement};
use tokio::net::TcpListener;
use typed_sagas::operator::{OperatorClient, Role};

pub(crate) struct Browser {
    driver: WebDriver,
    _launched: Launched,
    console: String,
    tokens: HashMap<String, String>,
}

impl Browser {
    /// Serves the console with these users, and starts a browser.
    pub(crate) async fn start(client: OperatorClient, people: &[(&str, Role)]) -> Browser {
        let mut tokens = HashMap::new();
        let person = |&(id, role): &(&str, Role)| {
            let (token, digest) = fresh_token();
            tokens.insert(id.to_owned(), token);
            Person { token: digest, id: id.to_owned(), name: id.to_owned(), role, payloads: true }
        };
        let people = Users::new(people.iter().map(person).collect()).unwrap();
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let console = format!("http://{}", listener.local_addr().unwrap());
        tokio::spawn(ConsoleServer::new(client, people).serve(listener, std::future::pending()));

        let (driver, launched) = launch().await;
        Browser { driver, _launched: launched, console, tokens }
    }

    pub(crate) async fn log_in(&self, id: &str) {
        self.open("/login").await;
        self.driver.delete_all_cookies().await.unwrap();
        self.open("/").await;
        self.write("[name=token]", &format!("{}\n", self.tokens[id])).await;
        self.wait_for_text("Decisions that wait for a person").await;
    }

    pub(crate) async fn open(&self, path: &str) {
        self.driver.goto(format!("{}{path}", self.console)).await.unwrap();
    }

    /// Runs a script. Returns null if it fails, as it does during navigation.
    async fn run(&self, script: &str) -> Value {
        self.driver.execute(script, Vec::new()).await.map(|value| value.json().clone()).unwrap_or_default()
    }

    async fn text(&self) -> String {
        self.run("return document.body.innerText").await.as_str().unwrap_or_default().to_owned()
    }

    pub(crate) async fn has(&self, selector: &str) -> bool {
        self.driver.find(By::Css(selector)).await.is_ok()
    }

    async fn element(&self, selector: &str) -> WebElement {
        wait_until!(self.has(selector).await, seconds = 30, "no {selector} in: {}", self.text().await);
        self.driver.find(By::Css(selector)).await.unwrap()
    }

    pub(crate) async fn click(&self, selector: &str) {
        self.element(selector).await.click().await.unwrap();
    }

    /// Replaces the content of a field.
    pub(crate) async fn write(&self, selector: &str, text: &str) {
        let field = self.element(selector).await;
        field.clear().await.unwrap();
        field.send_keys(text).await.unwrap();
    }

    /// Waits until the page contains this text.
    pub(crate) async fn wait_for_text(&self, text: &str) {
        wait_until!(self.text().await.contains(text), seconds = 30, "no {text:?} in: {}", self.text().await);
    }

    /// Asserts that the page fits a narrow and a wide window, and takes screenshots if they are enabled.
    pub(crate) async fn assert_fits(&self, name: &str) {
        for width in [390, 1280] {
            let size = json!({ "width": width, "height": 1300, "deviceScaleFactor": 1, "mobile": false });
            self.driver.cdp().send_raw("Emulation.setDeviceMetricsOverride", size).await.unwrap();
            let overflow = "return document.documentElement.scrollWidth - document.documentElement.clientWidth";
            assert_eq!(self.run(overflow).await, 0, "{name} is wider than a window of {width}");
            if let Some(folder) = std::env::var_os("SAGA_CONSOLE_PICTURES") {
                std::fs::create_dir_all(&folder).unwrap();
                self.driver.screenshot(&PathBuf::from(folder).join(format!("{name}-{width}.png"))).await.unwrap();
            }
        }
    }

    pub(crate) async fn quit(self) {
        self.driver.quit().await.unwrap();
    }
}
