//! The commands and error messages of a store process and of a node that uses it.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Output};

use loadtest::process::Process;
use tempfile::TempDir;

use crate::support::store_process::{BINARY, StoreProcess, command};

fn error_message(output: &Output) -> String {
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    let text = String::from_utf8_lossy(&output.stderr);
    let message = text.lines().find_map(|line| line.strip_prefix("hubbub: "));
    message.unwrap_or_else(|| panic!("no error message: {text}")).to_owned()
}

fn node_command(folder: &TempDir, store: &StoreProcess, arguments: &[&str]) -> Command {
    let mut command = Command::new(BINARY);
    command.args(arguments).current_dir(folder.path()).env("HUBBUB_NODE_DATA_DIR", folder.path().join("node"));
    command.env("HUBBUB_LISTEN_HTTP", "127.0.0.1:0").env("HUBBUB_LISTEN_ADMIN", "127.0.0.1:0");
    command.env("HUBBUB_STORE_BACKEND", "remote").env("HUBBUB_STORE_ADDRESS", store.address.to_string());
    command.env("HUBBUB_STORE_SECRET_FILE", store.secret());
    command
}

#[test]
fn store_process_keeps_a_private_secret_and_stops_cleanly() {
    let folder = tempfile::tempdir().unwrap();
    let mut store = StoreProcess::start(&folder.path().join("store"));
    let secret = std::fs::read(store.secret()).unwrap();
    assert_eq!(std::fs::metadata(store.secret()).unwrap().permissions().mode() & 0o777, 0o600);
    assert!(store.stop().success());
    let restarted = StoreProcess::start(&folder.path().join("store"));
    assert_eq!(std::fs::read(restarted.secret()).unwrap(), secret);
}

#[test]
fn resume_changes_the_installation_and_repair_needs_a_stopped_store() {
    let folder = tempfile::tempdir().unwrap();
    let mut store = StoreProcess::start(&folder.path().join("store"));
    let report = |output: Output| serde_json::from_slice::<serde_json::Value>(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"));
    let resume = || report(node_command(&folder, &store, &["--json", "store", "resume"]).output().unwrap())["installation"].clone();
    assert_ne!(resume(), resume());
    let mut repair = Command::new(BINARY);
    repair.args(["--json", "store", "repair"]).env("HUBBUB_NODE_DATA_DIR", &store.folder);
    assert!(String::from_utf8_lossy(&repair.output().unwrap().stderr).contains("is in use by process"));
    assert!(store.stop().success());
    assert!(report(repair.output().unwrap())["damage"].is_null());
    std::fs::remove_file(store.folder.join("store/mark")).unwrap();
    assert!(report(repair.output().unwrap())["installation"].is_string());
}

#[test]
fn locked_data_and_public_plaintext_listeners_are_rejected() {
    let folder = tempfile::tempdir().unwrap();
    let store = StoreProcess::start(&folder.path().join("store"));
    let second = error_message(&command(&store.folder, "127.0.0.1:0").output().unwrap());
    assert!(second.contains("is in use by process") && second.contains("stop that process"), "{second}");
    let plaintext = error_message(&command(&folder.path().join("other"), "0.0.0.0:0").output().unwrap());
    assert!(plaintext.ends_with("is reachable from other machines; pass --tls-cert and --tls-key, or listen on 127.0.0.1"), "{plaintext}");
}

#[test]
fn a_node_reports_a_wrong_secret_or_unreachable_store_process() {
    let folder = tempfile::tempdir().unwrap();
    let mut store = StoreProcess::start(&folder.path().join("store"));
    let other = folder.path().join("other");
    std::fs::write(&other, "another secret that is long enough to be one").unwrap();
    let wrong_secret = error_message(&node_command(&folder, &store, &["serve"]).env("HUBBUB_STORE_SECRET_FILE", &other).output().unwrap());
    assert_eq!(wrong_secret, "the store process uses a different secret; set store.secret_file to the file it was started with");
    store.kill();
    let unreachable = error_message(&node_command(&folder, &store, &["serve"]).output().unwrap());
    assert!(unreachable.starts_with(&format!("cannot connect to the store process at {}", store.address)), "{unreachable}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn backup_runs_on_the_store_process_and_user_commands_need_a_node() {
    let folder = tempfile::tempdir().unwrap();
    let store = StoreProcess::start(&folder.path().join("store"));
    let node = Process::start(Path::new(BINARY), &folder.path().join("node"), &store.keys(), None).await.unwrap();
    assert!(node.command(&["user", "add", "ann"]).output().unwrap().status.success());
    let on_node = error_message(&node.command(&["backup", "copy"]).output().unwrap());
    assert!(on_node.contains("the data is in a store process: run `hubbub backup` on its machine"), "{on_node}");
    let copy = folder.path().join("copy");
    let output = Command::new(BINARY).arg("backup").arg(&copy).env("HUBBUB_NODE_DATA_DIR", &store.folder).output().unwrap();
    assert!(output.status.success() && copy.is_dir(), "{output:?}");
    let no_node = error_message(&node_command(&tempfile::tempdir().unwrap(), &store, &["user", "list"]).output().unwrap());
    assert!(no_node.contains("the data is in the store process at") && no_node.ends_with("start a node and retry"), "{no_node}");
    let on_store = error_message(&Command::new(BINARY).args(["user", "list"]).env("HUBBUB_NODE_DATA_DIR", &store.folder).output().unwrap());
    assert_eq!(on_store, "a store process does not manage users or rooms; run the command on a node");
}
