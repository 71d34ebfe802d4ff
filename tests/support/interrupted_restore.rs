//! Kills `hubbub restore` at seeded points, and checks what a node makes of each result. It works with any backend.

use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use loadtest::canary::Log;

use super::interrupt::{kill_at, seeded_points};

const KILLS: u64 = 6;

/// A node's data directory and log, and the settings of its empty store.
pub struct Destination {
    folder: PathBuf,
    settings: Vec<(&'static str, String)>,
}

/// Killed on drop.
struct Serving(Child);

impl Drop for Serving {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

impl Destination {
    pub fn new(folder: &Path, settings: Vec<(&'static str, String)>) -> Self {
        std::fs::create_dir_all(folder).unwrap();
        Self { folder: folder.to_owned(), settings }
    }

    pub fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_hubbub"));
        command.args(arguments).stdin(Stdio::null()).envs(self.settings.clone());
        command.env("HUBBUB_NODE_DATA_DIR", self.folder.join("data")).env("HUBBUB_FILES_DIR", self.folder.join("files"));
        command.env("HUBBUB_LISTEN_HTTP", "127.0.0.1:0").env("HUBBUB_LISTEN_ADMIN", "127.0.0.1:0");
        command
    }

    pub fn restore(&self, backup: &str) -> Command {
        let mut command = self.command(&["restore", backup]);
        if self.settings.iter().any(|(key, _)| *key == "HUBBUB_STORE_BACKEND") {
            command.arg("--to-store");
        }
        command
    }

    /// Returns `None` if the node refuses the store as incomplete, and panics if it exits for another reason.
    fn serve(&self) -> Option<Serving> {
        let log = Log::open(&self.folder).unwrap();
        let offset = log.text().len();
        let mut command = self.command(&["serve"]);
        log.capture(&mut command).unwrap();
        let mut node = Serving(command.spawn().unwrap());
        let Err(text) = log.wait_for_line("\"serving\"", offset, &mut node.0) else { return Some(node) };
        let reason = text.lines().last().unwrap();
        assert!(reason.contains("did not finish") || reason.contains("is incomplete"), "{text}");
        None
    }

    pub fn is_refused(&self) -> bool {
        self.serve().is_none()
    }

    /// A process that is killed while it starts leaves no more than an empty store directory, as if it had never run.
    fn has_traces(&self) -> bool {
        let has_other_than = |folder: &str, ignored: &str| {
            std::fs::read_dir(self.folder.join(folder)).into_iter().flatten().any(|entry| entry.unwrap().file_name() != ignored)
        };
        has_other_than("data", "store") || has_other_than("data/store", "lock") || has_other_than("files", "")
    }

    /// The users and the room's events, after a check of all files.
    fn served_content(&self, room: &str) -> [String; 2] {
        let _node = self.serve().expect("a finished restore is served");
        succeed(self.command(&["store", "check-files"]));
        [succeed(self.command(&["user", "list"])), succeed(self.command(&["export", "--events", room]))]
    }
}

pub fn succeed(mut command: Command) -> String {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{command:?}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// `empty_store` returns what keeps a store in the given directory running, and its settings. The room's last message must be "last".
pub fn assert_survives_kills<T>(backup: &Path, room: &str, empty_store: impl Fn(&Path) -> (T, Vec<(&'static str, String)>)) {
    let folder = tempfile::tempdir().unwrap();
    let backup = backup.to_str().unwrap();
    let new_destination = |name: &str| {
        let (store, settings) = empty_store(&folder.path().join(name).join("shared"));
        (store, Destination::new(&folder.path().join(name), settings))
    };
    let (_store, uninterrupted) = new_destination("uninterrupted");
    let points = seeded_points(&mut uninterrupted.restore(backup), KILLS);
    let expected = uninterrupted.served_content(room);
    assert!(expected[1].contains("\"last\""), "{expected:?}");

    let mut refusals = 0;
    for (round, point) in points.into_iter().enumerate() {
        let (_store, destination) = new_destination(&round.to_string());
        kill_at(&mut destination.restore(backup), point);
        let is_refused = destination.has_traces() && destination.is_refused();
        refusals += usize::from(is_refused);
        // It is refused if the killed process had made its last write.
        let repeated = destination.restore(backup).output().unwrap();
        assert!(repeated.status.success() || !is_refused, "{point:?}: {repeated:?}");
        assert_eq!(destination.served_content(room), expected, "{point:?}");
    }
    assert!(refusals > 0, "no restore was interrupted");
}
