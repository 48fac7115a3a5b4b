//! Carries out instructions in the reader's folder, terminals and browser.

use crate::browser::Browser;
use crate::output::compare;
use crate::page::Instruction;
use crate::terminal::Terminal;
use anyhow::{Context, Result, ensure};
use std::collections::HashMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

pub(crate) struct Reader {
    folder: PathBuf,
    lock_file: PathBuf,
    target: PathBuf,
    terminals: HashMap<String, Terminal>,
    browser: Option<Browser>,
}

impl Reader {
    pub(crate) fn new(folder: &Path, lock_file: &Path, target: &Path) -> Reader {
        let [folder, lock_file, target] = [folder, lock_file, target].map(Path::to_owned);
        Reader { folder, lock_file, target, terminals: HashMap::new(), browser: None }
    }

    pub(crate) async fn follow(&mut self, instruction: Instruction<'_>) -> Result<()> {
        match instruction {
            Instruction::Create { file, text } => {
                let path = self.folder.join(file);
                ensure!(!path.exists(), "{file} exists already");
                fs::create_dir_all(path.with_file_name(""))?;
                fs::write(path, text)?;
            }
            Instruction::Replace { file, text } => self.edit(file, |_| Ok(text))?,
            Instruction::Append { file, text } => self.edit(file, |code| Ok(format!("{code}\n{text}")))?,
            Instruction::Change { file, old, new } => self.edit(file, |code| {
                ensure!(code.matches(&old).count() == 1, "{file} must contain these lines exactly once:\n{old}");
                Ok(code.replace(&old, &new))
            })?,
            Instruction::Run { commands, succeeds, output } => {
                ensure!(!self.terminals.contains_key("1"), "terminal 1 is busy");
                compare(output, commands.lines().map(|command| self.run(command, succeeds)).collect::<Result<_>>()?)?;
            }
            Instruction::Start { terminal, command, output } => {
                ensure!(!self.terminals.contains_key(terminal), "terminal {terminal} is busy");
                self.terminals.insert(terminal.to_owned(), self.start(&command)?);
                self.read(terminal, output)?;
            }
            Instruction::Read { terminal, output } => self.read(terminal, output)?,
            Instruction::Kill { terminal } => {
                let unread = self.terminals.remove(terminal).context("nothing runs in this terminal")?.kill()?;
                compare(String::new(), unread)?;
            }
            Instruction::Browse(gesture) => {
                let browser = match &self.browser {
                    Some(browser) => browser,
                    None => self.browser.insert(Browser::open().await?),
                };
                browser.perform(gesture).await?;
            }
        }
        Ok(())
    }

    /// Runs a command to its end, and returns the output that a page must show.
    pub(crate) fn run(&mut self, command: &str, should_succeed: bool) -> Result<String> {
        if let Some(folder) = command.strip_prefix("cd ") {
            self.folder.push(folder);
            return Ok(String::new());
        }
        let is_add = command.starts_with("cargo add ");
        if is_add {
            // Use our versions of all crates. Cargo removes the unused ones, so each addition needs a new copy.
            fs::copy(&self.lock_file, self.folder.join("Cargo.lock"))?;
        }
        let (succeeded, printed) = self.start(command)?.finish()?;
        ensure!(
            succeeded == should_succeed,
            "`{command}` {}:\n{printed}",
            if succeeded { "did not fail" } else { "failed" }
        );
        Ok(if is_add || command.starts_with("cargo new ") { String::new() } else { printed })
    }

    pub(crate) async fn close(self) -> Result<()> {
        match self.browser {
            Some(browser) => browser.close().await,
            None => Ok(()),
        }
    }

    fn edit(&self, file: &str, change: impl FnOnce(String) -> Result<String>) -> Result<()> {
        let path = self.folder.join(file);
        Ok(fs::write(&path, change(fs::read_to_string(&path).context(file.to_owned())?)?)?)
    }

    fn read(&self, terminal: &str, shown: String) -> Result<()> {
        let printed =
            self.terminals.get(terminal).context("nothing runs in this terminal")?.read(shown.lines().count())?;
        Ok(compare(shown, printed)?)
    }

    fn start(&self, command: &str) -> Result<Terminal> {
        let mut shell = Command::new("sh");
        // The shell, `env` and `cargo run` each replace their process, so a kill reaches the reader's program.
        shell.arg("-c").arg(format!("exec env {command}")).current_dir(&self.folder);
        shell
            .env("CARGO_TARGET_DIR", &self.target)
            .env("CARGO_PROFILE_DEV_DEBUG", "false")
            .env("CARGO_INCREMENTAL", "0");
        shell.env("CARGO_TERM_COLOR", "never").env_remove("RUST_BACKTRACE");
        Terminal::start(shell)
    }
}
