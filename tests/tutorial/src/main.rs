//! Follows the book's tutorial in an empty folder, page by page. `cargo xtask tutorial` runs this program.
#![allow(clippy::print_stdout, reason = "the program prints its progress")]

mod browser;
#[path = "../../../examples/approval/tests/chromium/launch.rs"]
#[allow(clippy::unwrap_used, clippy::panic, reason = "shared with tests")]
mod launch;
mod output;
mod page;
mod reader;
mod terminal;

use anyhow::{Context, Error, Result, bail, ensure};
use reader::Reader;
use saga_cluster::{Cluster, Port};
use std::fs::read_to_string;
use std::path::Path;

#[tokio::main]
async fn main() -> Result<()> {
    let arguments = std::env::args_os().skip(1).map(std::path::absolute).collect::<Result<Vec<_>, _>>()?;
    let [root, target] = arguments.as_slice() else { bail!("usage: saga-tutorial REPOSITORY TARGET_FOLDER") };

    // Only the place of the clone and the ports differ from the pages.
    let database = Cluster::start().map_err(Error::msg)?;
    let reserve = || Port::reserve().map_err(Error::msg);
    let (service, bank, console) = (reserve()?, reserve()?, reserve()?);
    let ports = [(3000, service.number()), (4000, bank.number()), (8000, console.number()), (5433, database.port())];
    let mut replacements =
        ports.map(|(shown, free)| (format!("127.0.0.1:{shown}"), format!("127.0.0.1:{free}"))).to_vec();
    replacements.push(("--path ../typed-sagas".to_owned(), format!("--path '{}'", root.display())));

    // Inside the repository, `cargo new` would add the project to our workspace.
    let mut folder = tempfile::Builder::new().prefix("saga-tutorial").tempdir()?;
    let mut reader = Reader::new(folder.path(), &root.join("Cargo.lock"), target);
    let result = follow(&mut reader, &root.join("book/src"), &replacements).await;
    let closed = reader.close().await;
    folder.disable_cleanup(result.is_err());
    result.with_context(|| format!("the tutorial failed; its project is in {}", folder.path().display())).and(closed)
}

/// Follows all pages, in the order of the summary. A wrong output does not stop it, so that one run reports them all.
async fn follow(reader: &mut Reader, book: &Path, replacements: &[(String, String)]) -> Result<()> {
    let summary = read_to_string(book.join("SUMMARY.md"))?;
    let pages: Vec<&str> = summary.split(['(', ')']).filter(|link| link.starts_with("tutorial/")).collect();
    ensure!(!pages.is_empty(), "SUMMARY.md lists no page of the tutorial");
    let mut mismatches = 0;
    for name in pages {
        println!("  {name}");
        let text = read_to_string(book.join(name))?;
        let text = replacements.iter().fold(text, |text, (shown, used)| text.replace(shown, used));
        for (line, instruction) in page::parse(&text).context(name.to_owned())? {
            match reader.follow(instruction).await {
                Err(error) if error.is::<output::Mismatch>() => {
                    println!("{name}:{line}: {error}");
                    mismatches += 1;
                }
                result => result.with_context(|| format!("{name}:{line}"))?,
            }
        }
        reader.run("cargo fmt --check", true).context(name.to_owned())?;
    }
    ensure!(mismatches == 0, "outputs that differ from their pages: {mismatches}");
    Ok(())
}
