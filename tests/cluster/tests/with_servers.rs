//! The program `with-servers`.

use saga_programs::skip_without;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;

#[test]
fn postgres_and_mysql_are_removed_before_the_program_exits() {
    skip_without!(Postgres, PgBouncer, MySql);
    for (script, succeeds) in [("ls \"$TMPDIR\"/*/log", true), ("exit 3", false)] {
        let folder = tempfile::tempdir().unwrap();
        // The servers may run as another user.
        fs::set_permissions(&folder, fs::Permissions::from_mode(0o755)).unwrap();
        let mut command = Command::new(env!("CARGO_BIN_EXE_with-servers"));
        let status = command.args(["sh", "-c", script]).env("TMPDIR", folder.path()).status().unwrap();
        let entries = fs::read_dir(&folder).unwrap().map(|entry| entry.unwrap().path());
        let servers = entries.filter(|path| path.join("log").exists()).count();
        assert_eq!((status.success(), servers), (succeeds, 0), "{script}");
    }
}
