//! CPU time of a process tree, from Linux's `/proc`. It is zero on other operating systems.

use std::collections::HashMap;

/// Clock ticks per second. Linux reports this rate to programs, whatever its internal rate is.
const TICKS: f64 = 100.0;

/// Returns the CPU seconds of a process and all its descendants, including those that have exited.
pub(crate) fn cpu_seconds(root: u32) -> f64 {
    let mut children: HashMap<u32, Vec<u32>> = HashMap::new();
    let mut times: HashMap<u32, u64> = HashMap::new();
    for entry in std::fs::read_dir("/proc").into_iter().flatten().flatten() {
        let Some(process) = entry.file_name().to_str().and_then(|name| name.parse::<u32>().ok()) else { continue };
        let Ok(text) = std::fs::read_to_string(entry.path().join("stat")) else { continue };
        // The fields follow the program name, which may contain any character.
        let fields: Vec<&str> = text.rsplit(')').next().unwrap_or_default().split_whitespace().collect();
        let number = |index: usize| fields.get(index).and_then(|field| field.parse::<u64>().ok()).unwrap_or(0);
        children.entry(u32::try_from(number(1)).unwrap_or(0)).or_default().push(process);
        times.insert(process, (11..=14).map(number).sum());
    }
    let (mut ticks, mut pending) = (0, vec![root]);
    while let Some(process) = pending.pop() {
        ticks += times.get(&process).copied().unwrap_or(0);
        pending.extend(children.remove(&process).unwrap_or_default());
    }
    ticks as f64 / TICKS
}
