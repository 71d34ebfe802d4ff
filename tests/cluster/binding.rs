//! A store and its cluster know each other: wrong settings, copies, restores and new clusters on a used store.

use std::path::Path;
use std::process::{Command, Output};

use serde_json::{Value, json};
use uuid::Uuid;

use super::accounts::{call, sign_up};
use crate::support::cluster::{Node, ProcessCluster, token, until};
use crate::support::store_process::{BINARY, StoreProcess};

fn start(folder: &Path, count: usize) -> ProcessCluster {
    let cluster = ProcessCluster::start_with(folder, count, |node| node.set_env("HUBBUB_CLUSTER_SLOTS", "16".into()));
    succeed(&cluster.nodes[0], &["user", "add", "ann"]);
    cluster
}

fn point_at(node: &mut Node, store: &StoreProcess) {
    node.set_env("HUBBUB_STORE_BACKEND", "remote".into());
    node.set_env("HUBBUB_STORE_ADDRESS", store.address.to_string());
    node.set_env("HUBBUB_STORE_SECRET_FILE", store.secret().display().to_string());
}

fn succeed(node: &Node, arguments: &[&str]) -> String {
    let output = node.configured_command(arguments);
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

fn assert_fails(node: &Node, arguments: &[&str], expected: &str) {
    let output = node.configured_command(arguments);
    assert!(!output.status.success() && String::from_utf8_lossy(&output.stderr).contains(expected), "{output:?}");
}

fn assert_refuses_to_start(node: &mut Node, expected: &[&str]) {
    let before = node.log().len();
    node.start();
    assert_eq!(node.wait_for_exit().code(), Some(1));
    let log = node.log().split_off(before);
    assert!(expected.iter().all(|text| log.lines().last().unwrap().contains(text)), "{log}");
}

fn assert_one_cluster_serves(nodes: &[Node]) {
    for node in nodes {
        until("the node is ready", || node.get("/readyz").starts_with("HTTP/1.1 200"));
        until("the node knows all others", || node.status()["nodes"].as_array().is_some_and(|members| members.len() == nodes.len()));
        until("a room is created", || node.command(&["room", "create", "ours", "--owner", "ann"]).status.success());
    }
}

fn use_embedded_store(node: &mut Node) {
    for key in ["HUBBUB_STORE_BACKEND", "HUBBUB_STORE_ADDRESS", "HUBBUB_STORE_SECRET_FILE"] {
        node.remove_env(key);
    }
}

/// Runs the node on its embedded store, and leaves it stopped, with the settings of the shared one.
fn run_alone(node: &mut Node, new_user: &str, shared: &StoreProcess) {
    use_embedded_store(node);
    node.start_and_wait();
    succeed(node, &["user", "add", new_user]);
    node.kill();
    point_at(node, shared);
}

fn back_up_store(store: &StoreProcess, to: &Path) -> Output {
    Command::new(BINARY).arg("backup").arg(to).env("HUBBUB_NODE_DATA_DIR", &store.folder).output().unwrap()
}

const COPY: &[&str] = &["store", "copy", "--to", "remote"];

#[test]
fn member_refuses_any_other_store_until_it_forgets_its_own() {
    let folder = tempfile::tempdir().unwrap();
    let mut ours = start(&folder.path().join("ours"), 1);
    let mut theirs = start(&folder.path().join("theirs"), 1);
    let empty = StoreProcess::start(&folder.path().join("empty"));
    let own_address = ours.store.address.to_string();
    let node = &mut ours.nodes[0];
    let foreign_token = token(node);
    assert_fails(node, &["store", "forget"], "stop the node first");
    node.kill();

    point_at(node, &empty);
    // The second refusal shows that the first one created nothing.
    for _ in 0..2 {
        assert_refuses_to_start(node, &[&own_address, "holds no data"]);
    }
    use_embedded_store(node);
    assert_refuses_to_start(node, &[&own_address, "holds no data"]);
    point_at(node, &theirs.store);
    assert_refuses_to_start(node, &[&own_address, &theirs.store.address.to_string(), "hubbub store forget"]);
    assert_fails(node, &["store", "resume"], "hubbub store forget");
    assert_one_cluster_serves(&theirs.nodes);
    assert_refuses_to_start(theirs.add(Some(foreign_token)), &["the join token is for cluster"]);

    succeed(node, &["store", "forget"]);
    node.start_and_wait();
    theirs.nodes[1] = ours.nodes.remove(0);
    assert_one_cluster_serves(&theirs.nodes);
}

#[test]
fn embedded_accounts_are_left_behind_only_on_request() {
    for has_served in [true, false] {
        let folder = tempfile::tempdir().unwrap();
        let mut cluster = ProcessCluster::start(folder.path(), 0);
        cluster.add(None);
        let node = &mut cluster.nodes[0];
        if has_served {
            run_alone(node, "ann", &cluster.store);
        } else {
            assert!(node.command(&["user", "add", "ann"]).status.success());
        }
        assert_refuses_to_start(node, &["has accounts", "holds no data", "hubbub store copy", "hubbub store forget"]);
        cluster.add(None).start_and_wait();
        let node = &mut cluster.nodes[0];
        assert_refuses_to_start(node, &["has accounts"]);

        succeed(node, &["store", "forget"]);
        run_alone(node, "ben", &cluster.store);
        assert_refuses_to_start(node, &["has accounts"]);
        succeed(node, &["store", "forget"]);
        node.start_and_wait();
    }
}

#[test]
fn single_node_without_accounts_joins_any_store() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = ProcessCluster::start(folder.path(), 0);
    cluster.add(None);
    let node = &mut cluster.nodes[0];
    use_embedded_store(node);
    node.start_and_wait();
    node.kill();
    point_at(node, &cluster.store);
    node.start_and_wait();
}

#[test]
fn single_node_joins_the_cluster_on_its_copy_and_its_source_stays_usable() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = ProcessCluster::start(folder.path(), 0);
    cluster.add(None);
    run_alone(&mut cluster.nodes[0], "ann", &cluster.store);
    // Earlier releases do not write this file.
    std::fs::remove_file(folder.path().join("0/data/cluster/store.json")).unwrap();
    succeed(&cluster.nodes[0], COPY);
    succeed(&cluster.nodes[0], COPY);
    cluster.add(None).start_and_wait();
    assert_fails(&cluster.nodes[0], COPY, "already holds an installation");
    cluster.nodes[0].start_and_wait();
    assert_one_cluster_serves(&cluster.nodes);

    cluster.nodes.iter_mut().for_each(Node::kill);
    let original = &mut cluster.nodes[0];
    use_embedded_store(original);
    assert_refuses_to_start(original, &["hubbub store forget"]);
    succeed(original, &["store", "forget"]);
    run_alone(original, "ben", &cluster.store);
}

#[test]
fn rehearsed_copy_is_neither_mixed_with_newer_data_nor_served_unasked() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = ProcessCluster::start(folder.path(), 0);
    cluster.add(None);
    let node = &mut cluster.nodes[0];
    run_alone(node, "ann", &cluster.store);
    succeed(node, COPY);
    node.start_and_wait();
    node.kill();
    assert_fails(node, COPY, "cannot use the source");
    // Without its settings, a cluster of one node must not return to the data of before the move.
    use_embedded_store(node);
    assert_refuses_to_start(node, &["hubbub store forget"]);
    assert_fails(node, &["user", "add", "latecomer"], "hubbub store forget");
    assert_fails(node, &["backup", &folder.path().join("backup").display().to_string()], "hubbub store forget");
    succeed(node, &["store", "forget"]);
    run_alone(node, "latecomer", &cluster.store);
    assert_fails(node, COPY, "already holds an installation");
    assert_refuses_to_start(node, &["was copied before this node last ran"]);
    succeed(node, &["store", "forget"]);
    node.start_and_wait();
    let users = succeed(node, &["user", "list"]);
    assert!(users.contains("ann") && !users.contains("latecomer"), "{users}");
}

#[test]
fn offline_write_outdates_a_copy_and_offline_read_does_not() {
    for has_served in [true, false] {
        let folder = tempfile::tempdir().unwrap();
        let mut cluster = ProcessCluster::start(folder.path(), 0);
        cluster.add(None);
        let node = &mut cluster.nodes[0];
        if has_served {
            run_alone(node, "ann", &cluster.store);
        } else {
            assert!(node.command(&["user", "add", "ann"]).status.success());
        }
        succeed(node, COPY);
        assert!(node.command(&["user", "add", "latecomer"]).status.success());
        assert_refuses_to_start(node, &["was copied before a command last changed", "hubbub store forget"]);

        let second = StoreProcess::start(&folder.path().join("second"));
        point_at(node, &second);
        succeed(node, COPY);
        for arguments in [&["user", "list"][..], &["backup", &folder.path().join("backup").display().to_string()]] {
            assert!(node.command(arguments).status.success());
        }
        node.start_and_wait();
        assert!(succeed(node, &["user", "list"]).contains("latecomer"));
        node.kill();

        point_at(node, &cluster.store);
        assert_refuses_to_start(node, &["was copied before a command last changed"]);
        succeed(node, &["store", "forget"]);
        node.start_and_wait();
    }
}

#[test]
fn copy_is_incomplete_until_the_files_of_a_custom_directory_have_arrived() {
    let folder = tempfile::tempdir().unwrap();
    let [own, shared, empty] = ["own", "shared", "empty"].map(|name| folder.path().join(name));
    let mut cluster = ProcessCluster::start(folder.path(), 0);
    cluster.add(None);
    let node = &mut cluster.nodes[0];
    use_embedded_store(node);
    node.set_env("HUBBUB_FILES_DIR", own.display().to_string());
    node.start_and_wait();
    let ann = sign_up(node.http, "ann", &Value::Null);
    let room = Uuid::now_v7();
    call(node.http, &ann, "POST /v1/rooms", json!({ "room": room, "kind": "group", "settings": { "name": "ours" } }));
    let file = call(node.http, &ann, &format!("POST /v1/rooms/{room}/files?name=note.txt"), json!("content"));
    let file = file["attachment"]["id"].as_str().unwrap_or_else(|| panic!("{file}"));
    node.kill();

    point_at(node, &cluster.store);
    node.remove_env("HUBBUB_FILES_DIR");
    assert_fails(node, COPY, file);
    node.set_env("HUBBUB_FILES_DIR", shared.display().to_string());
    assert_fails(node, COPY, file);
    assert_refuses_to_start(node, &["incomplete"]);
    let backup = back_up_store(&cluster.store, &folder.path().join("backup"));
    assert!(!backup.status.success() && String::from_utf8_lossy(&backup.stderr).contains("a copy that is incomplete"), "{backup:?}");
    std::fs::rename(&own, &shared).unwrap();
    assert!(succeed(node, COPY).contains("verified"));

    let second = StoreProcess::start(&folder.path().join("second"));
    point_at(node, &second);
    node.set_env("HUBBUB_FILES_DIR", empty.display().to_string());
    succeed(node, &[COPY, &["--allow-missing"]].concat());
}

#[test]
fn encrypting_copy_that_lacks_a_file_leaves_the_others_readable_and_survives_backups() {
    let folder = tempfile::tempdir().unwrap();
    let path = |name: &str| folder.path().join(name).display().to_string();
    let mut cluster = ProcessCluster::start(folder.path(), 0);
    cluster.add(None);
    let node = &mut cluster.nodes[0];
    use_embedded_store(node);
    node.set_env("HUBBUB_FILES_DIR", path("files"));
    node.start_and_wait();
    let ann = sign_up(node.http, "ann", &Value::Null);
    let room = Uuid::now_v7();
    call(node.http, &ann, "POST /v1/rooms", json!({ "room": room, "kind": "group", "settings": { "name": "ours" } }));
    for content in ["lost content", "intact content"] {
        call(node.http, &ann, &format!("POST /v1/rooms/{room}/files?name=note.txt"), json!(content));
    }
    node.kill();
    let files_with = |text: &str| {
        let found = Command::new("grep").args(["-rl", text, &path("files")]).output().unwrap().stdout;
        String::from_utf8(found).unwrap().lines().map(str::to_owned).collect::<Vec<_>>()
    };
    std::fs::remove_file(&files_with("lost content")[0]).unwrap();
    let back_up_source = |node: &mut Node, name| {
        node.remove_env("HUBBUB_ENCRYPTION_KEY_FILE");
        use_embedded_store(node);
        succeed(node, &["backup", &path(name), "--allow-missing"]);
        point_at(node, &cluster.store);
        node.set_env("HUBBUB_ENCRYPTION_KEY_FILE", path("key"));
    };
    std::fs::write(path("key"), format!("{}E=", "AQ".repeat(21))).unwrap();
    back_up_source(node, "first");
    back_up_store(&cluster.store, Path::new(&path("empty")));

    assert_fails(node, COPY, "lacks files");
    assert_eq!(files_with("intact content").len(), 1);
    back_up_source(node, "second");
    assert!(succeed(node, &[COPY, &["--allow-missing"]].concat()).contains("verified"));
    assert!(files_with("intact content").is_empty());
}

#[test]
fn resume_refuses_a_running_cluster_and_leaves_it_serving() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = start(folder.path(), 1);
    assert_fails(cluster.add(None), &["store", "resume"], "is running; stop all nodes first");
    assert_one_cluster_serves(&cluster.nodes[..1]);
    cluster.nodes.iter_mut().for_each(Node::kill);
    succeed(&cluster.nodes[1], &["store", "resume"]);
}

#[test]
fn removed_node_keeps_its_store_after_a_failed_rejoin() {
    let folder = tempfile::tempdir().unwrap();
    let mut ours = start(&folder.path().join("ours"), 1);
    let theirs = start(&folder.path().join("theirs"), 1);
    let node = &mut ours.nodes[0];
    node.kill();
    // This is all that remains of a rejoin that reached no other node.
    let data = folder.path().join("ours/0/data");
    std::fs::write(data.join("cluster/removed"), "").unwrap();
    std::fs::rename(data.join("cluster"), data.join("cluster.removed")).unwrap();

    point_at(node, &theirs.store);
    assert_refuses_to_start(node, &[&ours.store.address.to_string(), "hubbub store forget"]);
    use_embedded_store(node);
    assert_refuses_to_start(node, &["holds no data"]);
    assert_fails(node, &["user", "add", "ben"], "holds no data");
    assert!(succeed(node, &["store", "forget"]).contains("has left cluster"));
    point_at(node, &theirs.store);
    node.start_and_wait();
}

#[test]
fn nodes_follow_a_restore_once_all_are_stopped_and_can_return() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = start(folder.path(), 3);
    let ids: Vec<u64> = cluster.nodes.iter().map(Node::id).collect();
    let backup = folder.path().join("backup").display().to_string();
    let output = back_up_store(&cluster.store, Path::new(&backup));
    assert!(output.status.success(), "{output:?}");
    succeed(&cluster.nodes[0], &["user", "add", "latecomer"]);

    let restored = StoreProcess::start(&folder.path().join("restored"));
    cluster.nodes.iter_mut().for_each(|node| point_at(node, &restored));
    cluster.nodes[2].kill();
    succeed(&cluster.nodes[2], &["restore", &backup, "--to-store"]);
    assert_refuses_to_start(&mut cluster.nodes[2], &["is running", "stop all nodes"]);

    for (store, has_latecomer) in [(&restored, false), (&cluster.store, true)] {
        cluster.nodes.iter_mut().for_each(Node::kill);
        cluster.nodes.iter_mut().for_each(|node| point_at(node, store));
        cluster.nodes.iter_mut().for_each(Node::start);
        assert_one_cluster_serves(&cluster.nodes);
        assert_eq!(succeed(&cluster.nodes[1], &["user", "list"]).contains("latecomer"), has_latecomer);
    }
    assert_eq!(cluster.nodes.iter().map(Node::id).collect::<Vec<_>>(), ids);
}

#[test]
fn released_store_gets_one_new_cluster_from_old_and_new_directories() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = start(folder.path(), 3);
    cluster.nodes.truncate(1);
    assert_fails(&cluster.nodes[0], &["store", "release"], "stop all nodes first");
    cluster.nodes[0].kill();
    std::fs::remove_dir_all(folder.path().join("1")).unwrap();
    succeed(cluster.add(None), &["store", "release"]);
    cluster.nodes.iter_mut().for_each(Node::start);
    assert_one_cluster_serves(&cluster.nodes);
}

#[test]
fn superseded_node_exits_instead_of_competing_and_then_joins() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = start(folder.path(), 1);
    let successor = cluster.add(None);
    succeed(successor, &["store", "release", "--force"]);
    successor.start_and_wait();
    assert!(!cluster.nodes[0].command(&["room", "create", "late", "--owner", "ann"]).status.success());
    assert_eq!(cluster.nodes[0].wait_for_exit().code(), Some(1));
    assert!(cluster.nodes[0].log().contains("no longer belongs to this cluster"), "{}", cluster.nodes[0].log());
    assert_one_cluster_serves(&cluster.nodes[1..]);
    cluster.nodes[0].start_and_wait();
    assert_one_cluster_serves(&cluster.nodes);
}

#[test]
fn running_node_waits_while_the_store_process_lacks_its_data() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = start(folder.path(), 1);
    let data = cluster.store.folder.join("store");
    let volume = folder.path().join("volume");
    cluster.store.kill();
    std::fs::rename(&data, &volume).unwrap();
    cluster.store.kill_and_restart();
    until("the node reports the other store", || cluster.nodes[0].get("/readyz").contains("serves another store"));
    assert!(!cluster.nodes[0].command(&["user", "add", "ben"]).status.success());

    cluster.store.kill();
    std::fs::remove_dir_all(&data).unwrap();
    std::fs::rename(&volume, &data).unwrap();
    cluster.store.kill_and_restart();
    assert_one_cluster_serves(&cluster.nodes);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unverified_restore_is_not_served_until_it_is_repeated() {
    use store::identity::StoreIdentity;
    use store::remote::{Remote, RemoteConfig, Secret};

    let folder = tempfile::tempdir().unwrap();
    let mut cluster = ProcessCluster::start(folder.path(), 0);
    let config = RemoteConfig::new(cluster.store.address.to_string(), Secret::read(&cluster.store.secret()).unwrap());
    let store = Remote::open(config).await.unwrap();
    let node = cluster.add(None);
    let backup = folder.path().join("backup").display().to_string();
    for arguments in [&["user", "add", "ann"][..], &["room", "create", "ours", "--owner", "ann"], &["backup", &backup]] {
        assert!(node.command(arguments).status.success());
    }
    succeed(node, &["restore", &backup, "--to-store"]);
    // As if the restore had been interrupted just before its last write.
    let (mut identity, expect) = StoreIdentity::read(&store).await.unwrap().unwrap();
    identity.copy.as_mut().unwrap().is_verified = false;
    assert!(identity.write(&store, expect).await.unwrap());

    assert_refuses_to_start(node, &["incomplete"]);
    assert_fails(node, &["store", "release"], "incomplete");
    succeed(node, &["restore", &backup, "--to-store"]);
    node.start_and_wait();
    assert_one_cluster_serves(&cluster.nodes);
}
