//! Disk activity, from Linux's block statistics. Counts all disks and processes, to measure all engines alike.

/// Counts of written 4 KiB pages and of syncs that reached a disk. A disk without a volatile cache receives no
/// syncs.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(crate) struct DiskActivity {
    pub(crate) pages: f64,
    pub(crate) syncs: f64,
}

impl DiskActivity {
    /// Returns the totals since boot, or zero on other operating systems.
    pub(crate) fn since_boot() -> DiskActivity {
        let all = std::fs::read_dir("/sys/block").into_iter().flatten().flatten().map(|entry| entry.path());
        // Skip virtual volumes, which have no `device`. Their writes are already counted for the underlying disk.
        let disks = all.filter(|path| path.join("device").exists());
        let lines = disks.filter_map(|path| std::fs::read_to_string(path.join("stat")).ok());
        lines.fold(DiskActivity::default(), |sum, line| sum.plus(&line))
    }

    /// Adds one `stat` line. Its seventh field counts written 512-byte sectors, and its sixteenth counts flushes.
    fn plus(self, line: &str) -> DiskActivity {
        let field =
            |index: usize| line.split_whitespace().nth(index).and_then(|field| field.parse().ok()).unwrap_or(0.0);
        DiskActivity { pages: self.pages + field(6) / 8.0, syncs: self.syncs + field(15) }
    }

    /// Returns the activity since this reading, divided by the number of sagas.
    pub(crate) fn per_saga_since(self, sagas: f64) -> DiskActivity {
        let now = DiskActivity::since_boot();
        DiskActivity { pages: (now.pages - self.pages) / sagas, syncs: (now.syncs - self.syncs) / sagas }
    }
}
