//! Background builds for later stages, which run while the tests wait for leases and servers.
//!
//! These builds only warm cargo's caches. Each stage still runs its own build, which reports any errors.

use crate::command::wrap;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

/// Cargo locks the target folder. The current stage must get that lock first, or it would wait for the whole build.
const START_DELAY: Duration = Duration::from_secs(15);

/// Commands that run in sequence at the lowest priority, until they are cancelled or this value is dropped.
pub(crate) struct Background {
    first_wanted: Arc<AtomicUsize>,
    thread: Option<JoinHandle<()>>,
}

impl Background {
    /// Starts the commands. Each command is paired with the index of the stage that it builds for.
    pub(crate) fn start(commands: Vec<(usize, Command)>) -> Background {
        let first_wanted = Arc::new(AtomicUsize::new(0));
        let shared = first_wanted.clone();
        let thread = std::thread::spawn(move || {
            let started = Instant::now();
            while started.elapsed() < START_DELAY && shared.load(Ordering::Relaxed) == 0 {
                std::thread::sleep(Duration::from_millis(100));
            }
            for (stage, command) in commands {
                run(&command, || stage >= shared.load(Ordering::Relaxed));
            }
        });
        Background { first_wanted, thread: Some(thread) }
    }

    /// Cancels the commands of this stage and of all earlier stages.
    pub(crate) fn cancel_through(&self, stage: usize) {
        self.first_wanted.store(stage + 1, Ordering::Relaxed);
    }
}

impl Drop for Background {
    fn drop(&mut self) {
        self.first_wanted.store(usize::MAX, Ordering::Relaxed);
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

fn run(command: &Command, is_wanted: impl Fn() -> bool) {
    let Some(Ok(mut child)) = is_wanted().then(|| with_lowest_priority(command).spawn()) else { return };
    while matches!(child.try_wait(), Ok(None)) {
        if !is_wanted() {
            return kill(child);
        }
        std::thread::sleep(Duration::from_millis(100));
    }
}

/// Wraps a command in `nice`. Tests have deadlines, so a build may use only idle CPU time.
fn with_lowest_priority(command: &Command) -> Command {
    let mut nice = Command::new("nice");
    wrap(nice.args(["-n", "19"]), command);
    nice.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    #[cfg(unix)]
    std::os::unix::process::CommandExt::process_group(&mut nice, 0);
    nice
}

/// Kills the whole process group. If only cargo were killed, its compiler could keep running and write the same files
/// as the stage's own build.
fn kill(mut child: Child) {
    let _ = Command::new("sh").args(["-c", &format!("kill -s KILL -- -{}", child.id())]).status();
    let _ = child.wait();
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn drop_kills_a_running_command() {
        let file = std::env::temp_dir().join(format!("saga-background-pid-{}", std::process::id()));
        let mut sleep = Command::new("sh");
        sleep.args(["-c", r#"echo $$ > "$0" && exec sleep 3600"#]).arg(&file);
        let background = Background::start(vec![(1, sleep)]);
        // Ends the start delay.
        background.cancel_through(0);
        let pid = loop {
            match std::fs::read_to_string(&file) {
                Ok(pid) if pid.ends_with('\n') => break pid,
                _ => std::thread::sleep(Duration::from_millis(10)),
            }
        };
        std::fs::remove_file(file).unwrap();
        let is_running =
            || Command::new("sh").args(["-c", &format!("kill -0 {pid}")]).output().unwrap().status.success();
        assert!(is_running());
        drop(background);
        assert!(!is_running());
    }

    #[test]
    fn cancelling_one_stage_lets_the_builds_of_later_stages_run() {
        let file = std::env::temp_dir().join(format!("saga-background-{}", std::process::id()));
        let (mut sleep, mut touch) = (Command::new("sleep"), Command::new("touch"));
        sleep.arg("3600");
        touch.arg(&file);
        let mut background = Background::start(vec![(1, sleep), (2, touch)]);
        background.cancel_through(1);
        background.thread.take().unwrap().join().unwrap();
        std::fs::remove_file(file).unwrap();
    }
}
