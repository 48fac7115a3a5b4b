//! The pages that rustdoc generates for a library of steps, parts and sagas.

use std::path::{Path, PathBuf};
use std::process::Command;
use tempfile::TempDir;

const LIBRARY: &str = r#"
//! Call [`authorize`] or [`secure`], or start [`payment`].
#![deny(warnings)]
use saga_core::{Done, PlainFailure, Saga, StepCx, UndoCx, part, saga, step};

/// Holds an amount.
#[step(compensable(undo = void), idempotent(key, ttl = "48h"), retry(max_attempts = 3))]
pub async fn authorize(cx: &StepCx, cents: u64) -> Result<String, PlainFailure> {
    Ok(cx.key().to_owned())
}

async fn void(_cx: &UndoCx) -> Result<(), PlainFailure> {
    Ok(())
}

#[part]
pub async fn secure(cx: &mut Saga) -> Result<Done<authorize>, PlainFailure> {
    Ok(authorize(cx, 1).await?)
}

/// Pays.
#[saga(version = 3, owner = "payments", parts(secure), exclusive(account))]
pub async fn payment(cx: &mut Saga, account: u64) -> Result<String, PlainFailure> {
    Ok(secure(cx).await?.into_inner())
}
"#;

const LIBRARY_WITH_STATES: &str = r#"
#![deny(warnings)]
use saga_core::{PlainFailure, Saga, StepCx, UndoCx, saga, step};

#[step(compensable(undo = release), idempotent)]
pub async fn reserve(_cx: &StepCx) -> Result<(), PlainFailure> {
    Ok(())
}

async fn release(_cx: &UndoCx) -> Result<(), PlainFailure> {
    Ok(())
}

#[step(no_undo, idempotent)]
async fn notify(_cx: &StepCx) -> Result<(), PlainFailure> {
    Ok(())
}

#[step(irreversible, idempotent)]
pub async fn ship(_cx: &StepCx) -> Result<(), PlainFailure> {
    Ok(())
}

/// Sells.
#[saga(version = 1, owner = "shop", state = SaleState)]
pub async fn sale(cx: &mut Saga) -> Result<(), PlainFailure> {
    reserve(cx).await?;
    notify(cx).await?;
    ship(cx).await?;
    Ok(())
}
"#;

fn entries(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    std::fs::read_dir(folder).into_iter().flatten().map(|entry| entry.unwrap().path())
}

/// Returns the output folder of each crate that cargo has built, like this test's: `build/PACKAGE/HASH/out`.
fn output_folders() -> Vec<PathBuf> {
    let test = std::env::current_exe().unwrap();
    let builds = entries(test.ancestors().nth(4).unwrap()).flat_map(|package| entries(&package));
    builds.map(|build| build.join("out")).collect()
}

/// Returns the latest build of `saga-core`. Running cargo instead would check all its dependencies again.
fn latest_library(folders: &[PathBuf]) -> PathBuf {
    let is_library = |name: &str| name.starts_with("libsaga_core-") && name.ends_with(".rlib");
    let files = folders.iter().flat_map(|folder| entries(folder));
    let builds = files.filter(|file| is_library(&file.file_name().unwrap().to_string_lossy()));
    builds.max_by_key(|file| file.metadata().unwrap().modified().unwrap()).unwrap().with_extension("rmeta")
}

/// Documents a library named `payments`, and returns the folder with the pages.
fn document(library: &str) -> TempDir {
    let (folder, dependencies) = (tempfile::tempdir().unwrap(), output_folders());
    let source = folder.path().join("payments.rs");
    std::fs::write(&source, library).unwrap();
    let mut rustdoc = Command::new("rustdoc");
    rustdoc.arg(source).arg("--edition=2024").arg("-o").arg(folder.path());
    rustdoc.args(dependencies.iter().map(|folder| format!("-Ldependency={}", folder.display())));
    let output =
        rustdoc.arg(format!("--extern=saga_core={}", latest_library(&dependencies).display())).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    folder
}

fn page_of(folder: &TempDir, page: &str) -> String {
    std::fs::read_to_string(folder.path().join(format!("payments/{page}.html"))).unwrap()
}

fn without_tags(html: &str) -> String {
    html.split('<').map(|piece| piece.split_once('>').map_or(piece, |(_, text)| text)).collect()
}

#[test]
fn a_saga_shows_its_transitions_its_undos_and_its_pivot() {
    let folder = document(LIBRARY_WITH_STATES);
    let saga = page_of(&folder, "fn.sale");
    assert!(without_tags(&saga.replace("</td>", " ")).contains("Notify Ship Unwinding"), "{saga}");
    assert!(saga.contains("href=\"type.SaleStateEffects.html\""), "{saga}");
    let effects = without_tags(&page_of(&folder, "type.SaleStateEffects"));
    for field in ["Reserve: HasUndo", "Notify: NoUndo", "Ship: Irreversible"] {
        assert!(effects.contains(field), "{effects}");
    }
}

#[test]
fn each_item_has_one_page_with_its_contract_and_links_resolve() {
    let folder = document(LIBRARY);
    for (page, expected) in [
        ("index", &["title=\"fn payments::authorize\"><code>authorize</code></a>"][..]),
        ("fn.authorize", &["<td><code>compensable</code>", "idempotent(key, ttl = 2d)", "max_attempts = 3"]),
        ("fn.authorize", &["<td>result</td><td><code>Result&lt;String, PlainFailure&gt;</code>"]),
        ("fn.secure", &["<td>calls</td><td><code>authorize</code></td>"]),
        ("fn.payment", &["<code>version</code></td><td><code>3</code>", "<code>exclusive</code>"]),
    ] {
        let html = page_of(&folder, page);
        assert!(expected.iter().all(|text| html.contains(text)), "{html}");
        assert!(!html.contains("__") && !html.contains("Enums"), "{html}");
    }
}
