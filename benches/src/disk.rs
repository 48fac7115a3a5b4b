//! What the disks of the machine have written, as Linux counts it. Decides that all disks count, whoever writes: so every system is measured alike.

/// Pages of 4 KiB, and syncs that reached a disk. A disk without a volatile cache gets no syncs.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(crate) struct DiskWork {
    pub(crate) pages: f64,
    pub(crate) syncs: f64,
}

impl DiskWork {
    /// Since the machine started; nothing on other systems.
    pub(crate) fn so_far() -> DiskWork {
        let all = std::fs::read_dir("/sys/block").into_iter().flatten().flatten().map(|entry| entry.path());
        // A volume on top of a disk has no device, and would count its writes twice.
        let disks = all.filter(|path| path.join("device").exists());
        let lines = disks.filter_map(|path| std::fs::read_to_string(path.join("stat")).ok());
        lines.fold(DiskWork::default(), |sum, line| sum.plus(&line))
    }

    /// The seventh field of a line counts written sectors of 512 bytes, and the sixteenth counts flushes.
    fn plus(self, line: &str) -> DiskWork {
        let field =
            |place: usize| line.split_whitespace().nth(place).and_then(|field| field.parse().ok()).unwrap_or(0.0);
        DiskWork { pages: self.pages + field(6) / 8.0, syncs: self.syncs + field(15) }
    }

    /// What was added since this reading, for each of so many sagas.
    pub(crate) fn since_for_each(self, sagas: f64) -> DiskWork {
        let now = DiskWork::so_far();
        DiskWork { pages: (now.pages - self.pages) / sagas, syncs: (now.syncs - self.syncs) / sagas }
    }
}
