//! Tests that requests to localhost bypass the proxy from the environment.

use crate::formats::notice;
use saga_core::Notifier;
use saga_webhook::{Format, Webhook};
use std::io::{BufRead, BufReader};
use std::net::TcpListener;
use std::process::Command;
use std::sync::mpsc;

/// Marks the child process. A test cannot change its own environment safely.
const CHILD: &str = "SAGA_PROXY_TEST";

#[tokio::test]
async fn only_requests_for_other_machines_go_through_the_proxy() {
    if std::env::var_os(CHILD).is_some() {
        // The proxy refuses the tunnel, so the name is never resolved.
        let remote = Webhook::with_format(Format::Slack, "https://chat.invalid/", "").unwrap();
        remote.notify(&notice("order")).await.unwrap_err();
        // This listener closes the connection too. The test only checks where the request goes.
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        std::thread::spawn(move || listener.incoming().for_each(drop));
        for host in ["http://127.0.0.1", "http://localhost", "https://127.0.0.1", "https://LocalHost"] {
            let local = Webhook::with_format(Format::Slack, &format!("{host}:{port}/"), "").unwrap();
            local.notify(&notice("order")).await.unwrap_err();
        }
        return;
    }
    let proxy = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = format!("http://{}", proxy.local_addr().unwrap());
    let (sender, requests) = mpsc::channel();
    std::thread::spawn(move || {
        for stream in proxy.incoming().map(Result::unwrap) {
            sender.send(BufReader::new(&stream).lines().next().unwrap().unwrap()).unwrap();
        }
    });
    let mut child = Command::new(std::env::current_exe().unwrap());
    child.args(["--exact", "proxy::only_requests_for_other_machines_go_through_the_proxy"]).env(CHILD, "1");
    let output = child.env("ALL_PROXY", address).env_remove("NO_PROXY").env_remove("no_proxy").output().unwrap();
    assert_eq!(requests.try_iter().collect::<Vec<_>>(), ["CONNECT chat.invalid:443 HTTP/1.1"]);
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
}
