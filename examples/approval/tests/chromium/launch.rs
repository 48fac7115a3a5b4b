//! Starts a headless Chromium and its driver. The browser tests of the console use this file too.

use saga_cluster::Port;
use saga_programs::Program;
use std::os::unix::fs::MetadataExt;
use std::process::Stdio;
use thirtyfour::{ChromiumLikeCapabilities, DesiredCapabilities, WebDriver};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, Command};

/// Flags that stop the browser from making requests of its own.
const QUIET: &str = "--headless --disable-gpu --disable-quic --no-first-run --disable-background-networking \
                     --disable-component-update --disable-sync";

/// Flags that avoid helper processes and reuse the renderer across pages. They save a third of the browser's CPU time.
const LEAN: &str = "--disable-extensions --disable-component-extensions-with-background-pages \
                    --disable-features=BackForwardCache,RenderDocument,SpareRendererForSitePerProcess,WebUIOmniboxPopup,\
                    WebUIOmniboxAimPopup,InitialWebUI,WebUIReloadButton,PreloadTopChromeWebUI,OptimizationHints,Translate,\
                    MediaRouter,AutofillServerCommunication";

/// A guard that stops the driver and removes the profile on drop, even if the test fails.
pub(crate) struct Launched {
    _chromedriver: Child,
    _profile: tempfile::TempDir,
}

pub(crate) async fn launch() -> (WebDriver, Launched) {
    // With `--port=0`, the driver picks a free IPv6 port, and exits if the same IPv4 port is in use.
    let reserved = Port::reserve().unwrap();
    let (port, mut command) = (reserved.number(), Command::new(Program::Chromedriver.find().unwrap()));
    command.arg(format!("--port={port}")).stdout(Stdio::piped()).stderr(Stdio::null()).kill_on_drop(true);
    let mut chromedriver = command.spawn().unwrap();
    let (mut lines, mut output) = (BufReader::new(chromedriver.stdout.take().unwrap()).lines(), String::new());
    while !output.contains("started successfully") {
        let line = lines.next_line().await.unwrap();
        output += &(line.unwrap_or_else(|| panic!("chromedriver ended before it was ready:\n{output}")) + "\n");
    }
    // Later output must not fill the pipe.
    tokio::spawn(async move { while let Ok(Some(_)) = lines.next_line().await {} });
    let (profile, mut capabilities) = (tempfile::tempdir().unwrap(), DesiredCapabilities::chrome());
    capabilities.set_binary(Program::Chromium.find().unwrap().to_str().unwrap()).unwrap();
    let profile_flag = format!("--user-data-dir={}", profile.path().display());
    // Chromium's sandbox does not work as root.
    let as_root = std::fs::metadata("/proc/self").is_ok_and(|metadata| metadata.uid() == 0).then_some("--no-sandbox");
    for argument in QUIET.split(' ').chain(LEAN.split(' ')).chain([profile_flag.as_str()]).chain(as_root) {
        capabilities.add_arg(argument).unwrap();
    }
    let driver = WebDriver::new(format!("http://127.0.0.1:{port}"), capabilities).await.unwrap();
    (driver, Launched { _chromedriver: chromedriver, _profile: profile })
}
