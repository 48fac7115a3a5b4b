//! Files of exported runs. A file gets its final name only after it is synced, so a file with that name is complete.

use crate::archive_lines::{self, Utf16};
use crate::exit::Exit;
use flate2::Compression;
use flate2::bufread::MultiGzDecoder;
use flate2::write::GzEncoder;
use saga_core::Timestamp;
use saga_core::store::ExportedRun;
use std::fs::{self, File, OpenOptions};
use std::io::{self, BufRead, BufReader, BufWriter, Write};
use std::path::{Path, PathBuf};
use uuid::Uuid;

const PREFIX: &str = "runs-";
const UNFINISHED_SUFFIX: &str = ".jsonl.gz.part";

fn io_error(path: &Path) -> impl Fn(io::Error) -> Exit {
    move |error| Exit::Failed(format!("{}: {error}", path.display()))
}

/// Creates the folder, and deletes the unfinished files that killed processes left in it.
pub(crate) fn prepare(folder: &Path) -> Result<(), Exit> {
    let folder = &std::path::absolute(folder).map_err(io_error(folder))?;
    let missing = folder.ancestors().take_while(|folder| !folder.exists()).count();
    fs::create_dir_all(folder).map_err(io_error(folder))?;
    // A new folder is durable only once its parent is synced.
    for parent in folder.ancestors().skip(1).take(missing) {
        sync_folder(parent).map_err(io_error(parent))?;
    }
    for entry in fs::read_dir(folder).map_err(io_error(folder))?.flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        let is_unfinished = name.starts_with(PREFIX) && name.ends_with(UNFINISHED_SUFFIX);
        // A process holds a lock on the file that it is writing: see `NewFile::create`.
        let is_abandoned = || File::open(entry.path()).is_ok_and(|file| file.try_lock().is_ok());
        if is_unfinished && is_abandoned() {
            // The file's runs are still in the store, so a file that cannot be deleted is harmless.
            drop(fs::remove_file(entry.path()));
        }
    }
    Ok(())
}

/// Makes the folder's entries durable. Does nothing outside Unix, where a folder cannot be opened as a file.
fn sync_folder(folder: &Path) -> io::Result<()> {
    if cfg!(unix) { File::open(folder)?.sync_all() } else { Ok(()) }
}

/// Creates a file for unmasked secrets, which only its owner can read. The file must be missing or empty.
pub(crate) fn create_private(path: &Path) -> Result<File, Exit> {
    let mut options = OpenOptions::new();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    let file = options.append(true).create(true).open(path).map_err(io_error(path))?;
    // The mode above applies only to a new file.
    #[cfg(unix)]
    file.set_permissions(std::os::unix::fs::PermissionsExt::from_mode(0o600)).map_err(io_error(path))?;
    Ok(file)
}

/// An archive file that is still being written.
pub(crate) struct NewFile {
    path: PathBuf,
    lines: BufWriter<GzEncoder<File>>,
}

impl NewFile {
    pub(crate) fn create(folder: &Path, now: Timestamp) -> Result<NewFile, Exit> {
        let day: String = now.to_string().chars().take(10).collect();
        let path = folder.join(format!("{PREFIX}{day}-{}{UNFINISHED_SUFFIX}", Uuid::now_v7()));
        let file = create_private(&path)?;
        // The lock keeps `prepare` from deleting the file. If locking fails, the worst case is that `finish` fails.
        drop(file.try_lock());
        Ok(NewFile { path, lines: BufWriter::new(GzEncoder::new(file, Compression::default())) })
    }

    pub(crate) fn add(&mut self, run: &ExportedRun) -> Result<(), Exit> {
        writeln!(self.lines, "{}", line(run)?).map_err(io_error(&self.path))
    }

    /// Syncs the file, renames it, syncs the folder, and returns the final path.
    pub(crate) fn finish(self) -> Result<PathBuf, Exit> {
        let NewFile { path, lines } = self;
        let final_path = path.with_extension("");
        let finish = || {
            let file = lines.into_inner()?.finish()?;
            file.sync_all()?;
            fs::rename(&path, &final_path)?;
            final_path.parent().map_or(Ok(()), sync_folder)
        };
        finish().map_err(io_error(&path))?;
        Ok(final_path)
    }
}

pub(crate) fn line(run: &ExportedRun) -> Result<String, Exit> {
    run.to_line().map_err(|error| Exit::Failed(format!("run {} cannot be written as JSON: {error}", run.row.run)))
}

/// Returns the given files, with each folder replaced by the archives in it.
pub(crate) fn expand_paths(paths: &[PathBuf]) -> Result<Vec<PathBuf>, Exit> {
    let mut files = Vec::new();
    for path in paths {
        let usage_error = |message: String| Exit::Usage(format!("{}: {message}", path.display()));
        if !fs::metadata(path).map_err(|error| usage_error(error.to_string()))?.is_dir() {
            files.push(path.clone());
            continue;
        }
        let entries = fs::read_dir(path).and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect());
        let mut inside: Vec<PathBuf> = entries.map_err(|error| usage_error(error.to_string()))?;
        inside.retain(|file| [".jsonl", ".jsonl.gz"].iter().any(|end| file.to_string_lossy().ends_with(end)));
        if inside.is_empty() {
            return Err(usage_error("the folder has no .jsonl.gz or .jsonl files".to_owned()));
        }
        inside.sort();
        files.extend(inside);
    }
    Ok(files)
}

/// Streams the runs in a plain or gzip-compressed file.
pub(crate) fn read(path: &Path) -> Result<impl Iterator<Item = Result<ExportedRun, Exit>>, Exit> {
    let usage_error = move |message: String| Exit::Usage(format!("{}: {message}", path.display()));
    let open = || {
        let mut file = BufReader::new(File::open(path)?);
        Ok((file.fill_buf()?.first_chunk::<2>().copied(), file))
    };
    let (magic, file) = open().map_err(|error: io::Error| usage_error(error.to_string()))?;
    let (mut text, is_compressed): (Box<dyn BufRead>, bool) = match magic {
        Some([0x1f, 0x8b]) => (Box::new(BufReader::new(MultiGzDecoder::new(file))), true),
        // PowerShell's `>` writes UTF-16.
        Some([0xff, 0xfe]) => (Box::new(BufReader::new(Utf16::new(file, u16::from_le_bytes))), false),
        Some([0xfe, 0xff]) => (Box::new(BufReader::new(Utf16::new(file, u16::from_be_bytes))), false),
        _ => (Box::new(file), false),
    };
    let lines = std::iter::from_fn(move || archive_lines::next(&mut text).transpose());
    Ok((1_u64..).zip(lines).filter_map(move |(number, line)| {
        let run = match line {
            Ok(line) if line.trim_start_matches('\u{feff}').trim().is_empty() => return None,
            Ok(line) => ExportedRun::from_line(&line),
            Err(error) if error.kind() == io::ErrorKind::FileTooLarge => Err(error.to_string()),
            Err(error) if is_compressed => Err(format!("the file is truncated or damaged: {error}")),
            Err(error) => Err(format!("not an exported run: {error}")),
        };
        Some(run.map_err(|message| usage_error(format!("line {number}: {message}"))))
    }))
}
