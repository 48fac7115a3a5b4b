//! Uses the console in a real browser, finding each control by its visible text.

use crate::launch::{Launched, launch};
use crate::page::Gesture;
use anyhow::{Result, bail};
use serde_json::json;
use std::path::Path;
use std::time::{Duration, Instant};
use thirtyfour::WebDriver;

/// How long a page may take to show a text. The console's pages update themselves.
const TIMEOUT: Duration = Duration::from_secs(120);

pub(crate) struct Browser {
    driver: WebDriver,
    _launched: Launched,
}

impl Browser {
    pub(crate) async fn open() -> Result<Browser> {
        let (driver, launched) = launch().await;
        driver.cdp().send_raw("Emulation.setScrollbarsHidden", json!({"hidden": true})).await?;
        let browser = Browser { driver, _launched: launched };
        browser.set_height(900).await?;
        Ok(browser)
    }

    pub(crate) async fn perform(&self, gesture: Gesture<'_>) -> Result<()> {
        match gesture {
            Gesture::Open { url } => Ok(self.driver.goto(url).await?),
            Gesture::Click { label } => self.with_element("a, button, label, summary", label, "found.click()").await,
            Gesture::Type { label, text } => {
                let action =
                    format!("found.control.focus(); document.execCommand('insertText', false, {})", json!(text));
                self.with_element("label", label, &action).await
            }
            Gesture::See { text } => self.with_element("main *", text, "").await,
            Gesture::Screenshot { name } => self.take_screenshot(name).await,
        }
    }

    pub(crate) async fn close(self) -> Result<()> {
        Ok(self.driver.quit().await?)
    }

    /// Waits for a visible element that starts with `text`, and acts on the last one: a button can repeat the title of
    /// its section. One script does both, so that the page cannot replace the element in between.
    async fn with_element(&self, selector: &str, text: &str, action: &str) -> Result<()> {
        let script = format!(
            "const found = document.readyState == 'complete' && [...document.querySelectorAll('{selector}')]
                .findLast((one) => one.checkVisibility() && one.innerText?.trim().startsWith(arguments[0]));
            if (found) {{ {action} }}
            return Boolean(found)"
        );
        let started = Instant::now();
        // A script can fail while the browser loads the next page.
        while !self.driver.execute(&script, vec![json!(text)]).await.is_ok_and(|found| found.json() == true) {
            if started.elapsed() > TIMEOUT {
                let page: String =
                    self.driver.execute("return document.body.innerText", Vec::new()).await?.convert()?;
                bail!("the page does not show {text:?}:\n{page}");
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        Ok(())
    }

    /// Saves a picture of the top of the page, if `SAGA_CONSOLE_PICTURES` names a folder.
    async fn take_screenshot(&self, name: &str) -> Result<()> {
        let Some(folder) = std::env::var_os("SAGA_CONSOLE_PICTURES") else { return Ok(()) };
        let bottom = "return Math.ceil(document.querySelector('main').getBoundingClientRect().bottom + scrollY)";
        self.set_height(self.driver.execute(bottom, Vec::new()).await?.convert::<u32>()?.min(1170)).await?;
        Ok(self.driver.screenshot(&Path::new(&folder).join(format!("{name}.png"))).await?)
    }

    async fn set_height(&self, height: u32) -> Result<()> {
        let size = json!({"width": 1280, "height": height, "deviceScaleFactor": 1, "mobile": false});
        self.driver.cdp().send_raw("Emulation.setDeviceMetricsOverride", size).await?;
        Ok(())
    }
}
