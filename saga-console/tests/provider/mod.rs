//! A real OpenID provider on loopback: `oidc-provider` from npm. The tests of the command use this file too.

use crate::chromium::{Browser, npm_folder};
use saga_programs::Program;
use serde_json::{Value, json};
use std::process::Stdio;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::process::{Child, ChildStdout, Command};

/// The client secret. HTTP Basic authentication has to encode some of its characters.
pub const SECRET: &str = "a secret+with:odd%characters";

pub struct Provider {
    process: Child,
    output: Lines<BufReader<ChildStdout>>,
    /// A configuration of the console that matches this provider.
    pub config: Value,
}

/// Starts a provider for the console at this URL. `accounts` maps each subject to its claims.
pub async fn provider(console: &str, accounts: Value) -> Provider {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../saga-console/tests/npm/provider.mjs");
    let mut node = Command::new(Program::Node.find().unwrap());
    node.arg(script).arg(npm_folder()).args([&format!("{console}/login/oidc/callback"), SECRET, &accounts.to_string()]);
    let mut process = node.stdin(Stdio::piped()).stdout(Stdio::piped()).kill_on_drop(true).spawn().unwrap();
    let mut output = BufReader::new(process.stdout.take().unwrap()).lines();
    let issuer = output.next_line().await.unwrap().expect("the provider ended before it was ready");
    let mapping = json!({
        "id": "sub",
        "name": "name",
        "groups": "realm_access.roles",
        "roles": {"viewer": ["staff"], "approver": ["leads"], "admin": ["platform"]},
        "payloads": ["leads"],
        "tenants": {"from": "https://shop.example/tenants", "unlimited": ["platform"]},
    });
    let config = json!({"issuer": issuer, "client_id": "console", "console_url": console, "mapping": mapping});
    Provider { process, output, config }
}

impl Provider {
    /// Selects one of the modes in `provider.mjs`.
    pub async fn set_mode(&mut self, mode: &str) {
        self.process.stdin.as_mut().unwrap().write_all(format!("{mode}\n").as_bytes()).await.unwrap();
        while self.output.next_line().await.unwrap().unwrap() != mode {}
    }
}

/// Opens `path` without any cookies, and logs in at the provider.
pub async fn log_in_at_provider(browser: &Browser, path: &str, account: &str) {
    browser.driver.cdp().send_raw("Network.clearBrowserCookies", json!({})).await.unwrap();
    browser.open(path).await;
    browser.click("a.sso").await;
    browser.wait_for_text("Provider account").await;
    browser.write("[name=account]", &format!("{account}\n")).await;
}
