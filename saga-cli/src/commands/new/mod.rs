//! `saga new`: writes a small service into a new folder.

mod library;
mod name;
mod template;

use self::library::Library;
use self::template::{Project, StoreKind};
use crate::arguments::New;
use crate::exit::Exit;
use crate::screen::Screen;
use serde::Serialize;
use std::path::Path;
use std::{fs, io};

/// The JSON output.
#[derive(Serialize)]
struct Created<'a> {
    folder: &'a str,
    files: Vec<&'static str>,
}

pub(super) fn perform(command: &New, screen: Screen) -> Result<(), Exit> {
    let name = command.name.as_str();
    name::validate(name)?;
    let store = StoreKind::parse(command.store.as_deref())?;
    let library = match &command.library {
        Some(source) => Library::parse(source)?,
        None => Library::of_this_command()?,
    };
    require_empty(name)?;
    let project = Project { name, store, library: &library };
    let files = project.files();
    let created = Created { folder: name, files: files.iter().map(|(path, _)| *path).collect() };
    if screen.dry_run {
        let list = created.files.join("\n");
        return super::dry_run(screen, None, &format!("create `{name}`").into(), created, &list);
    }
    write_atomically(name, &files).map_err(|error| Exit::Failed(format!("cannot create `{name}`: {error}")))?;
    screen.one(&created, || {
        format!(
            "Created `{name}`, which takes typed-sagas from {library}.\n\
             If Cargo cannot get it there, change both of its lines in Cargo.toml.\n\n\
             Next:\n  cd {name}\n  cargo test\n  {}\n\nIn another terminal:\n  {}",
            store.run_command(),
            template::ORDER_COMMAND,
        )
    })
}

fn require_empty(folder: &str) -> Result<(), Exit> {
    let is_free = match fs::symlink_metadata(folder) {
        Ok(metadata) => metadata.is_dir() && fs::read_dir(folder)?.next().is_none(),
        Err(error) if error.kind() == io::ErrorKind::NotFound => true,
        Err(error) => return Err(Exit::Failed(format!("cannot read `{folder}`: {error}"))),
    };
    if !is_free {
        return Err(Exit::Refused(format!("`{folder}` exists, and is not an empty folder: choose another name")));
    }
    Ok(())
}

/// Writes the files into a temporary folder, and then renames it.
fn write_atomically(folder: &str, files: &[(&str, String)]) -> io::Result<()> {
    let temporary = format!(".{folder}-{}", uuid::Uuid::new_v4());
    let write = || {
        fs::create_dir_all(Path::new(&temporary).join("src"))?;
        for (path, text) in files {
            fs::write(Path::new(&temporary).join(path), text)?;
        }
        // Windows cannot rename onto an empty folder. This fails if the folder has gained a file meanwhile.
        if Path::new(folder).exists() {
            fs::remove_dir(folder)?;
        }
        fs::rename(&temporary, folder)
    };
    // The first error is the one to report.
    write().inspect_err(|_| drop(fs::remove_dir_all(&temporary)))
}
