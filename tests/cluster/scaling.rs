//! Scales a cluster as the Helm chart's StatefulSet does: pods start and stop in parallel, get only SIGTERM, and keep their volumes.

use std::net::SocketAddr;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::Duration;

use rustix::process::Signal;
use serde_json::{Value, json};
use uuid::Uuid;

use super::accounts::{call, sign_up};
use super::scale_api::ScaleApi;
use crate::support::cluster::{Node, ProcessCluster, until};

const ROOMS: usize = 12;
const POST_INTERVAL: Duration = Duration::from_millis(100);

struct Pods {
    cluster: ProcessCluster,
    api: ScaleApi,
    credentials: PathBuf,
}

impl Pods {
    fn install(folder: &Path, replicas: usize) -> Self {
        let mut pods = Self { cluster: ProcessCluster::start(folder, 0), api: ScaleApi::start(folder), credentials: folder.to_owned() };
        for ordinal in 0..replicas {
            let node = pods.cluster.add(None);
            node.set_env("HUBBUB_CLUSTER_LISTEN", format!("127.0.1.{ordinal}:{}", node.cluster_address().port()));
            node.set_env("HUBBUB_CLUSTER_SLOTS", "32".into());
            node.set_env("HUBBUB_CLUSTER_SCALE_URL", pods.api.url.clone());
            node.set_env("HUBBUB_CLUSTER_SCALE_HOSTS", "127.0.1.*".into());
            node.set_env("HUBBUB_CLUSTER_SCALE_CREDENTIALS", folder.display().to_string());
        }
        pods.scale(replicas);
        pods
    }

    /// No process is restarted, so a node that exits at its start fails the test.
    fn scale(&mut self, replicas: usize) {
        let before = self.api.set_replicas(replicas);
        if replicas < before {
            self.stop(replicas..before);
        } else {
            self.start(before..replicas);
        }
        self.wait_until_healthy(replicas);
    }

    fn start(&mut self, ordinals: Range<usize>) {
        let nodes = &mut self.cluster.nodes[ordinals];
        nodes.iter_mut().for_each(Node::start);
        nodes.iter_mut().for_each(Node::wait_until_ready);
    }

    fn stop(&mut self, ordinals: Range<usize>) {
        let nodes = &mut self.cluster.nodes[ordinals];
        nodes.iter().for_each(|node| node.signal(Signal::TERM));
        nodes.iter_mut().for_each(|node| assert!(node.wait_for_exit().success(), "{}", node.log()));
    }

    /// Checks the gauges behind the overview's table of nodes.
    fn wait_until_healthy(&self, replicas: usize) {
        let gauges = [("nodes", replicas), ("down", 0), ("led", 1), ("misplaced", 0)];
        let checks = ["store", "fitness", "group", "membership", "journal", "projection"];
        for node in &self.cluster.nodes[..replicas] {
            let id = node.id();
            until(&format!("the overview shows {replicas} healthy nodes"), || {
                let metrics = node.get("/metrics");
                let members = metrics.lines().filter(|line| line.starts_with("hubbub_cluster_member_status{") && !line.ends_with(" 0"));
                members.map(|line| line.ends_with(" 2")).eq(vec![true; replicas])
                    && metrics.contains("\nhubbub_ready 1\n")
                    && metrics.contains(&format!("\nhubbub_cluster_node_id {id}\n"))
                    && gauges.iter().all(|(name, value)| metrics.contains(&format!("hubbub_cluster_group_{name} {value}\n")))
                    && !checks.iter().any(|check| metrics.contains(&format!("hubbub_health_failing{{check=\"{check}\"}} 1\n")))
                    && node.voter_count() == replicas
            });
        }
    }

    fn ids(&self) -> Vec<u64> {
        self.cluster.nodes.iter().map(Node::id).collect()
    }
}

impl Drop for Pods {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("{}", self.cluster.log_tails());
        }
    }
}

/// A user of the first pod, with rooms on all pods.
struct Poster {
    node: SocketAddr,
    tokens: Value,
    /// Each room's last acknowledged seq.
    rooms: Vec<(Uuid, Option<u64>)>,
}

impl Poster {
    fn new(pods: &Pods) -> Self {
        let node = pods.cluster.nodes[0].http;
        let tokens = sign_up(node, "ann", &Value::Null);
        let rooms: Vec<_> = (0..ROOMS).map(|_| (Uuid::now_v7(), None)).collect();
        for (room, _) in &rooms {
            call(node, &tokens, "POST /v1/rooms", json!({ "room": room, "kind": "group", "settings": { "name": "ours" } }));
        }
        let mut poster = Self { node, tokens, rooms };
        poster.post_to_every_room();
        poster
    }

    /// A lost or duplicated message would break the sequence.
    fn post_to_every_room(&mut self) {
        for (room, last) in &mut self.rooms {
            let posted = call(self.node, &self.tokens, &format!("POST /v1/rooms/{room}/messages"), json!({ "text": "hello" }));
            let seq = posted["seq"].as_u64().unwrap_or_else(|| panic!("{posted}"));
            assert!(last.is_none_or(|last| seq == last + 1), "seq {seq} follows {last:?}");
            *last = Some(seq);
            std::thread::sleep(POST_INTERVAL); // poll: keeps within the user's rate limit
        }
    }

    fn post_during(&mut self, change: impl FnOnce() + Send) {
        std::thread::scope(|scope| {
            let change = scope.spawn(change);
            while !change.is_finished() {
                self.post_to_every_room();
            }
        });
        self.post_to_every_room();
    }
}

fn scale_in_and_out(from: usize, to: usize) {
    let folder = tempfile::tempdir().unwrap();
    let mut pods = Pods::install(folder.path(), from);
    let mut poster = Poster::new(&pods);
    let before = pods.ids();
    poster.post_during(|| pods.scale(to));
    for node in &pods.cluster.nodes[to..] {
        assert!(node.log().contains("retired from the cluster"), "{}", node.log());
    }
    // The remaining pods need none of the retired ones to start.
    pods.scale(0);
    pods.scale(to);
    poster.post_during(|| pods.scale(from));
    let after = pods.ids();
    assert_eq!(after[..to], before[..to]);
    assert!(after[to..].iter().all(|id| !before.contains(id)), "{before:?} became {after:?}");
}

#[test]
fn five_pods_scale_to_three_and_back() {
    scale_in_and_out(5, 3);
}

#[test]
fn three_pods_scale_to_one_and_back() {
    scale_in_and_out(3, 1);
}

#[test]
fn pod_that_had_crashed_is_retired_and_its_volume_joins_again() {
    let folder = tempfile::tempdir().unwrap();
    let mut pods = Pods::install(folder.path(), 3);
    Poster::new(&pods).post_during(|| {
        pods.cluster.nodes[2].kill();
        pods.api.set_replicas(1);
        pods.stop(1..2);
        pods.wait_until_healthy(1);
        pods.scale(3);
    });
}

#[test]
fn stopped_pods_stay_voters_and_the_first_two_start_without_the_last() {
    let folder = tempfile::tempdir().unwrap();
    let mut pods = Pods::install(folder.path(), 3);
    let mut poster = Poster::new(&pods);
    let before = pods.ids();
    pods.stop(0..1);
    // A pod that cannot read the replica count must assume a restart.
    std::fs::write(pods.credentials.join("token"), "revoked").unwrap();
    pods.stop(1..2);
    assert!(pods.cluster.nodes[1].log().contains("403 Forbidden"));
    assert_eq!(pods.cluster.nodes[2].voter_count(), 3);
    pods.stop(2..3);
    pods.start(0..2);
    poster.post_to_every_room();
    pods.start(2..3);
    assert_eq!(pods.ids(), before);
}
