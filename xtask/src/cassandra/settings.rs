//! Builds a Cassandra node's command and configuration, and parses its log. The settings suit tests on a small machine, not real data.

use std::net::Ipv4Addr;
use std::path::Path;
use std::process::Command;

/// Cassandra's `paxos_variant`. The manual recommends v2, while a Cassandra with default settings uses v1.
#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub enum Paxos {
    V1,
    V2,
}

#[derive(Clone, Copy, Debug)]
pub struct ClusterSettings {
    pub nodes: u16,
    /// The CQL port.
    pub port: u16,
    /// The port for traffic between nodes.
    pub storage_port: u16,
    /// Creates tables without syncing to disk. A killed node loses those tables and their data.
    pub quick_tables: bool,
    pub paxos: Paxos,
}

/// The exports from Cassandra's `jvm17-server.options`, and two more that it needs.
const EXPORTS: &[&str] = &[
    "java.base/java.lang.ref",
    "java.base/jdk.internal.misc",
    "java.base/jdk.internal.ref",
    "java.base/jdk.internal.util",
    "java.base/sun.nio.ch",
    "java.management.rmi/com.sun.jmx.remote.internal.rmi",
    "java.rmi/sun.rmi.registry",
    "java.rmi/sun.rmi.server",
    "java.sql/java.sql",
    "jdk.compiler/com.sun.tools.javac.file",
    "jdk.unsupported/sun.misc",
];
const OPENS: &[&str] = &[
    "java.base/java.io",
    "java.base/java.lang",
    "java.base/java.lang.module",
    "java.base/java.lang.reflect",
    "java.base/java.math",
    "java.base/java.nio",
    "java.base/java.nio.charset",
    "java.base/java.util",
    "java.base/java.util.concurrent",
    "java.base/java.util.concurrent.atomic",
    "java.base/jdk.internal.loader",
    "java.base/jdk.internal.math",
    "java.base/jdk.internal.module",
    "java.base/jdk.internal.ref",
    "java.base/jdk.internal.reflect",
    "java.base/jdk.internal.util.jar",
    "java.base/sun.nio.ch",
    "jdk.management/com.sun.management.internal",
];

const OPTIONS: &[&str] = &[
    // Use only the C1 compiler. With C2, three nodes on two cores compile for minutes.
    "-XX:TieredStopAtLevel=1",
    "-Xms128m",
    // A table takes about 1 MB of heap, and a test stage creates several keyspaces of 80 tables.
    "-Xmx2g",
    "-XX:+ExitOnOutOfMemoryError",
    // Java disallows the security manager by default since 18, and always since 24.
    "-Djava.security.manager=allow",
    "-Djdk.attach.allowAttachSelf=true",
    "-Dio.netty.tryReflectionSetAccessible=true",
    "-Dcassandra-foreground=yes",
    // All nodes are on this machine, so there is no need to wait for gossip.
    "-Dcassandra.ring_delay_ms=1000",
    "-Dcassandra.skip_wait_for_gossip_to_settle=0",
    "-Dcassandra.shutdown_announce_in_ms=0",
    // A busy node can miss a schema change, and by default pulls it only a minute later.
    "-Dcassandra.schema_pull_interval_ms=5000",
];

/// Nodes are numbered from 1.
pub fn address(number: u16) -> Ipv4Addr {
    Ipv4Addr::from_bits(Ipv4Addr::LOCALHOST.to_bits() + u32::from(number - 1))
}

/// Renders `nodetool.args`. `./java @nodetool.args status` in the node's directory then runs `nodetool status`.
pub fn nodetool_arguments(jars: &Path, jmx_port: u16) -> String {
    let mut lines: Vec<String> = EXPORTS.iter().map(|package| format!("--add-exports={package}=ALL-UNNAMED")).collect();
    lines.extend(OPENS.iter().map(|package| format!("--add-opens={package}=ALL-UNNAMED")));
    // An argument file cannot use a wildcard. `user.home` is where nodetool keeps its history.
    let files = std::fs::read_dir(jars).into_iter().flatten().flatten();
    let class_path: Vec<String> = files.map(|file| file.path().display().to_string()).collect();
    lines.push(format!("-XX:TieredStopAtLevel=1 -Duser.home=. -cp \".:{}\"", class_path.join(":")));
    lines.push(format!("org.apache.cassandra.tools.NodeTool --host 127.0.0.1 --port {jmx_port}\n"));
    lines.join("\n")
}

impl ClusterSettings {
    /// `folder` is the node's absolute directory. It contains the configuration, which Cassandra loads from the class path.
    pub fn command(&self, java: &Path, jars: &Path, folder: &Path, jmx_port: Option<u16>) -> Command {
        let mut command = Command::new(java);
        command.current_dir(folder).arg(format!("-javaagent:{}", jars.join("jamm-0.4.0.jar").display()));
        command.args(EXPORTS.iter().map(|package| format!("--add-exports={package}=ALL-UNNAMED")));
        command.args(OPENS.iter().map(|package| format!("--add-opens={package}=ALL-UNNAMED")));
        command.args(OPTIONS).arg(format!("-Dcassandra.storagedir={}", folder.display()));
        if self.quick_tables {
            command.arg("-Dcassandra.test.flush_local_schema_changes=false");
        }
        command.args(jmx_port.map(|port| format!("-Dcassandra.jmx.local.port={port}")));
        command.arg("-cp").arg(format!("{}:{}/*", folder.display(), jars.display()));
        command.arg("org.apache.cassandra.service.CassandraDaemon");
        command
    }

    /// Renders `cassandra.yaml`. Cassandra rejects unknown keys.
    pub fn yaml(&self, number: u16) -> String {
        let Self { nodes, port, storage_port, .. } = self;
        // Every node is a seed. They start together, and a non-seed exits if no seed responds at once.
        let seeds: Vec<_> = (1..=*nodes).map(|seed| format!("{}:{storage_port}", self::address(seed))).collect();
        let address = address(number);
        let seeds = seeds.join(",");
        let token = self.token(number);
        // Tests run with a low limit, so that a read over many tombstones fails there first.
        let tombstones = if self.quick_tables { 100 } else { 100_000 };
        let paxos = match self.paxos {
            Paxos::V1 => "v1",
            Paxos::V2 => "v2",
        };
        format!(
            "cluster_name: hubbub
listen_address: {address}
rpc_address: {address}
native_transport_port: {port}
storage_port: {storage_port}
seed_provider:
  - class_name: org.apache.cassandra.locator.SimpleSeedProvider
    parameters:
      - seeds: \"{seeds}\"
partitioner: org.apache.cassandra.dht.Murmur3Partitioner
endpoint_snitch: SimpleSnitch
authenticator: AllowAllAuthenticator
authorizer: AllowAllAuthorizer
# All start at the same time, each with its part of the ring.
auto_bootstrap: false
num_tokens: 1
initial_token: \"{token}\"
# A write is on disk before it is answered.
commitlog_sync: batch
commitlog_segment_size: 8MiB
paxos_variant: {paxos}
auto_snapshot: false
# A test stage's keyspaces overflow the default 10 MiB. A full cache can evict a statement again before the driver's only retry.
prepared_statements_cache_size: 64MiB
tombstone_failure_threshold: {tombstones}
# Java compiles as it goes: the first writes of a new node take seconds where others want the processors too.
read_request_timeout: 10s
write_request_timeout: 10s
cas_contention_timeout: 10s
"
        )
    }

    /// Returns the end of the node's token range. All ranges have the same size.
    fn token(&self, number: u16) -> i64 {
        let range = (1_i128 << 64) / i128::from(self.nodes);
        (i128::from(i64::MIN) + range * i128::from(number)).min(i128::from(i64::MAX)) as i64
    }

    /// Whether a node's log shows that it serves and that all others are up with their token ranges. `nodetool` takes seconds to start.
    pub fn is_ready(&self, number: u16, log: &str) -> bool {
        let others = (1..=self.nodes).filter(|other| *other != number);
        log.contains("Starting listening for CQL clients") && others.into_iter().all(|other| self.sees(log, other))
    }

    fn sees(&self, log: &str, other: u16) -> bool {
        let other = format!("/{}:{}", address(other), self.storage_port);
        let state_prefix = format!("InetAddress {other} is now ");
        let last = log.rfind(&state_prefix).map(|at| &log[at + state_prefix.len()..]);
        last.is_some_and(|state| state.starts_with("UP")) && log.contains(&format!("Node {other} state NORMAL, token"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const THREE: ClusterSettings = ClusterSettings { nodes: 3, port: 9042, storage_port: 12_000, quick_tables: false, paxos: Paxos::V2 };

    #[test]
    fn token_ranges_have_equal_size() {
        let tokens: Vec<_> = (1..=3).map(|number| i128::from(THREE.token(number))).collect();
        assert_eq!(tokens[1] - tokens[0], tokens[2] - tokens[1]);
        assert_eq!(tokens[2], i128::from(i64::MAX));
        assert_eq!(ClusterSettings { nodes: 1, ..THREE }.token(1), i64::MAX);
    }

    #[test]
    fn node_is_ready_when_all_others_are_up_with_tokens() {
        let sees = |other| format!("InetAddress /127.0.0.{other}:12000 is now UP\nNode /127.0.0.{other}:12000 state NORMAL, token [1]\n");
        let log = format!("{}{}Starting listening for CQL clients on /127.0.0.1:9042", sees(2), sees(3));
        assert!(THREE.is_ready(1, &log));
        assert!(!THREE.is_ready(1, &log.replace("state NORMAL", "state BOOT")));
        assert!(!THREE.is_ready(1, &format!("{log}\nInetAddress /127.0.0.3:12000 is now DOWN")));
        assert!(!THREE.is_ready(2, &log));
    }
}
