//! Starts a headless Chromium and its driver. The browser tests of the console use this file too.

use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;
use std::process::Stdio;
use thirtyfour::{ChromiumLikeCapabilities, DesiredCapabilities, WebDriver};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, Command};

/// The browser makes no requests of its own.
const QUIET: &str = "--headless --disable-gpu --disable-quic --no-first-run --disable-background-networking \
                     --disable-component-update --disable-sync";

/// It starts no processes for its own interface, and keeps its renderer from page to page. That saves a third of its processor time.
const LEAN: &str = "--disable-extensions --disable-component-extensions-with-background-pages \
                    --disable-features=BackForwardCache,RenderDocument,SpareRendererForSitePerProcess,WebUIOmniboxPopup,\
                    WebUIOmniboxAimPopup,InitialWebUI,WebUIReloadButton,PreloadTopChromeWebUI,OptimizationHints,Translate,\
                    MediaRouter,AutofillServerCommunication";

/// Ends the driver and removes the profile when it is dropped, also if the test fails.
pub(crate) struct Launched {
    _chromedriver: Child,
    _profile: tempfile::TempDir,
}

pub(crate) async fn launch() -> (WebDriver, Launched) {
    let mut command = Command::new(program("chromedriver"));
    command.arg("--port=0").stdout(Stdio::piped()).stderr(Stdio::null()).kill_on_drop(true);
    let mut chromedriver = command.spawn().unwrap();
    let mut lines = BufReader::new(chromedriver.stdout.take().unwrap()).lines();
    let port = loop {
        let line = lines.next_line().await.unwrap().expect("chromedriver ended before it was ready");
        if let Some((_, port)) = line.split_once("started successfully on port ") {
            break port.trim_end_matches('.').to_owned();
        }
    };
    // Later output must not fill the pipe.
    tokio::spawn(async move { while let Ok(Some(_)) = lines.next_line().await {} });
    let (profile, mut wanted) = (tempfile::tempdir().unwrap(), DesiredCapabilities::chrome());
    wanted.set_binary(program("chromium").to_str().unwrap()).unwrap();
    let own = format!("--user-data-dir={}", profile.path().display());
    // For root, chromium has no sandbox.
    let as_root = std::fs::metadata("/proc/self").is_ok_and(|of| of.uid() == 0).then_some("--no-sandbox");
    for argument in QUIET.split(' ').chain(LEAN.split(' ')).chain([own.as_str()]).chain(as_root) {
        wanted.add_arg(argument).unwrap();
    }
    let driver = WebDriver::new(format!("http://127.0.0.1:{port}"), wanted).await.unwrap();
    (driver, Launched { _chromedriver: chromedriver, _profile: profile })
}

fn program(name: &str) -> PathBuf {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let found = std::env::split_paths(&path).map(|folder| folder.join(name)).find(|file| file.exists());
    found.unwrap_or_else(|| panic!("{name} is missing (Debian: `apt-get install chromium chromium-driver`)"))
}
