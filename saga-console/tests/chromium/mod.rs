//! A real browser for tests. Set `SAGA_CONSOLE_PICTURES` to a folder to save screenshots there.

#[path = "../../../examples/approval/tests/chromium/launch.rs"]
mod launch;

use launch::{Launched, launch};
use saga_faults::wait_until;
use saga_programs::Program;
use serde_json::{Value, json};
use std::path::PathBuf;
use thirtyfour::{By, WebDriver};

pub struct Browser {
    pub driver: WebDriver,
    _launched: Launched,
    pub console: String,
}

pub async fn browser(console: String) -> Browser {
    let (driver, launched) = launch().await;
    Browser { driver, _launched: launched, console }
}

/// Returns the folder in which the packages of `tests/npm` are installed.
pub fn npm_folder() -> PathBuf {
    let folder = Program::NpmPackages.find().unwrap();
    let installed = std::fs::read_to_string(folder.join("package-lock.json")).unwrap();
    let is_current = installed == include_str!("../npm/package-lock.json");
    assert!(is_current, "the npm packages are outdated: {}", Program::NpmPackages.advice());
    folder
}

impl Browser {
    pub async fn open(&self, path: &str) {
        self.driver.goto(format!("{}{path}", self.console)).await.unwrap();
    }

    pub async fn run(&self, script: &str) -> Value {
        self.driver.execute(script, Vec::new()).await.unwrap().json().clone()
    }

    pub async fn click(&self, selector: &str) {
        let Ok(found) = self.driver.find(By::Css(selector)).await else {
            panic!("no {selector} in: {}", self.run("return document.body.innerText").await);
        };
        found.click().await.unwrap();
    }

    pub async fn write(&self, selector: &str, text: &str) {
        self.driver
            .find(By::Css(selector))
            .await
            .unwrap_or_else(|_| panic!("no {selector}"))
            .send_keys(text)
            .await
            .unwrap();
    }

    /// Waits until the page contains `text`.
    pub async fn wait_for_text(&self, text: &str) {
        let script = format!("return document.body.innerText.includes({})", json!(text));
        let read_page = "return document.body.innerText";
        wait_until!(self.run(&script).await == true, seconds = 20, "no {text:?} in: {}", self.run(read_page).await);
    }

    pub async fn is_visible(&self, selector: &str) -> bool {
        self.run(&format!("return document.querySelector({}).checkVisibility()", json!(selector))).await == true
    }

    /// Sets the window size and the colour scheme.
    pub async fn set_viewport(&self, width: u32, height: u32, dark: bool) {
        let size = json!({"width": width, "height": height, "deviceScaleFactor": 1, "mobile": width < 500});
        self.driver.cdp().send_raw("Emulation.setDeviceMetricsOverride", size).await.unwrap();
        let scheme = if dark { "dark" } else { "light" };
        let media = json!({"features": [{"name": "prefers-color-scheme", "value": scheme}]});
        self.driver.cdp().send_raw("Emulation.setEmulatedMedia", media).await.unwrap();
    }

    /// Asserts that the page is styled, does not scroll horizontally, and has a label for every control.
    pub async fn assert_usable(&self, path: &str) {
        let overflow =
            self.run("return document.documentElement.scrollWidth - document.documentElement.clientWidth").await;
        assert_eq!(overflow, 0, "{path} is wider than its window");
        assert_ne!(self.run("return getComputedStyle(document.body).marginTop").await, "8px", "{path} has no style");
        let unlabelled = self
            .run(
                "return [...document.querySelectorAll('input:not([type=hidden]), textarea, select, button, a')]
                    .filter((one) => !(one.labels?.length || one.getAttribute('aria-label') || one.innerText?.trim() || one.textContent.trim()))
                    .map((one) => one.outerHTML)",
            )
            .await;
        assert_eq!(unlabelled, json!([]), "{path}");
    }

    /// Asserts that axe-core finds no violation on the current page.
    pub async fn assert_accessible(&self, what: &str) {
        // The content security policy forbids inline scripts, but does not apply to the DevTools protocol.
        if self.run("return 'axe' in window").await == false {
            let axe = std::fs::read_to_string(npm_folder().join("node_modules/axe-core/axe.min.js")).unwrap();
            self.driver.cdp().send_raw("Runtime.evaluate", json!({"expression": axe})).await.unwrap();
        }
        let check = "return axe.run(document, {resultTypes: ['violations']}).then(({violations}) => violations.flatMap(
            (rule) => rule.nodes.map((node) => `${rule.id}: ${node.html}\\n${node.failureSummary}`)).join('\\n\\n'))";
        let violations = self.run(check).await;
        assert!(violations == "", "axe-core reports for {what}:\n{}", violations.as_str().unwrap_or_default());
    }

    /// Checks that the current page is usable and accessible, wide in the light theme and narrow in the dark one.
    pub async fn check_page(&self, name: &str) {
        for (width, dark) in [(390, true), (1280, false)] {
            self.set_viewport(width, HEIGHT, dark).await;
            self.assert_usable(name).await;
            self.assert_accessible(name).await;
            self.take_screenshot(name, width, dark).await;
        }
    }

    /// Saves a screenshot of the whole page, if `SAGA_CONSOLE_PICTURES` is set.
    pub async fn take_screenshot(&self, name: &str, width: u32, dark: bool) {
        let Some(folder) = std::env::var_os("SAGA_CONSOLE_PICTURES") else { return };
        let end =
            "return Math.ceil([...document.querySelectorAll('main > *')].at(-1).getBoundingClientRect().bottom + 24)";
        let height = self.run(end).await.as_u64().unwrap_or(900).clamp(200, 4_000);
        self.set_viewport(width, u32::try_from(height).unwrap(), dark).await;
        self.driver.cdp().send_raw("Emulation.setScrollbarsHidden", json!({"hidden": true})).await.unwrap();
        self.run("scrollTo(0, 0)").await;
        std::fs::create_dir_all(&folder).unwrap();
        let name = format!("{name}-{width}-{}.png", if dark { "dark" } else { "light" });
        self.driver.screenshot(&PathBuf::from(folder).join(name)).await.unwrap();
        self.set_viewport(width, HEIGHT, dark).await;
    }
}

/// The default window height, in pixels.
pub const HEIGHT: u32 = 860;
