//! The test cases, one per fault.

use loadtest::cluster::defect::Defect;
use loadtest::scenario::Scenario;

use crate::service::Fault::{self, BetweenFollowers, Follower, Leader};

pub struct Case {
    pub name: &'static str,
    pub description: &'static str,
    /// Whether CI runs this case every time.
    pub small: bool,
    pub nodes: usize,
    pub clocks: bool,
    pub kind: Kind,
}

#[derive(Clone, Copy)]
pub enum Kind {
    /// A fault that is healed under load. `fault` is the scenario's `[[fault]]` table.
    Healed {
        fault: &'static str,
        duration_s: u32,
    },
    Unhealed(Fault),
    StoreReturns,
}

const fn case(name: &'static str, description: &'static str, duration_s: u32, fault: &'static str) -> Case {
    Case { name, description, small: false, nodes: 3, clocks: false, kind: Kind::Healed { fault, duration_s } }
}

const fn service(name: &'static str, description: &'static str, kind: Kind) -> Case {
    Case { name, description, small: false, nodes: 3, clocks: false, kind }
}

const fn unhealed(name: &'static str, description: &'static str, fault: Fault) -> Case {
    service(name, description, Kind::Unhealed(fault))
}

const fn small(case: Case) -> Case {
    Case { small: true, ..case }
}

pub const ALL: &[Case] = &[
    case(
        "split",
        "a node is cut off from its peers, but not from the store or clients",
        12,
        "do = 'partition'\nat = '3s'\nduration = '6s'",
    ),
    // Each kill must start while the load runs, but waits until the previous node has its slots back, which takes 10 s or more.
    case("kill", "kill -9 of each node in turn", 60, "do = 'kill'\nat = '3s'\ntimes = 3\nevery = '6s'"),
    small(case("kill_leader", "kill -9 of the leader", 10, "do = 'kill'\nnode = 'leader'\nat = '3s'\nduration = '2s'")),
    case("kill_two", "kill -9 of the leader and then of its successor", 14, "do = 'kill_two'\nnode = 'leader'\nat = '3s'\nduration = '3s'"),
    case("pause", "a node is paused for 8 s", 16, "do = 'pause'\nat = '3s'\nduration = '8s'"),
    case("pause_leader", "the leader is paused for 8 s", 16, "do = 'pause'\nnode = 'leader'\nat = '3s'\nduration = '8s'"),
    small(case(
        "split_leader",
        "the leader is cut off from its peers",
        14,
        "do = 'partition'\nnode = 'leader'\nat = '3s'\nduration = '8s'",
    )),
    case("alone", "a node is cut off from its peers and the store", 14, "do = 'isolate'\nat = '3s'\nduration = '8s'"),
    case("deaf", "a node receives nothing from its peers", 14, "do = 'drop_inbound'\nat = '3s'\nduration = '8s'"),
    small(case("mute", "a node cannot send to its peers", 14, "do = 'drop_outbound'\nat = '3s'\nduration = '8s'")),
    case("mute_leader", "the leader cannot send to its peers", 14, "do = 'drop_outbound'\nnode = 'leader'\nat = '3s'\nduration = '8s'"),
    case(
        "between",
        "two nodes cannot reach each other, while a third reaches both",
        14,
        "do = 'partition_pair'\nat = '3s'\nduration = '8s'",
    ),
    Case {
        nodes: 5,
        ..case("ring", "each of five nodes reaches only its two neighbours", 16, "do = 'partition_ring'\nat = '3s'\nduration = '8s'")
    },
    small(case("loss", "a fifth of all packets between nodes is lost", 14, "do = 'loss'\nshare = 0.2\nat = '3s'\nduration = '8s'")),
    Case {
        clocks: true,
        ..case("clock", "one node's clock jumps an hour ahead, and then behind", 14, "do = 'clock'\nat = '3s'\nduration = '8s'")
    },
    case("drain", "a node is drained and then gets its slots back", 14, "do = 'drain'\nat = '3s'"),
    small(case("replace", "a node joins, and another leaves permanently", 14, "do = 'replace'\nat = '3s'")),
    case("roll", "a rolling restart of all nodes", 24, "do = 'rolling_restart'\nat = '3s'"),
    case("store_cut", "no node reaches the store for 30 s", 38, "do = 'store_partition'\nat = '3s'\nduration = '30s'"),
    small(case("store_kill", "kill -9 of the store process", 10, "do = 'store_kill'\nat = '3s'\nduration = '2s'")),
    unhealed("port_leader", "a firewall closes the leader's peer port for good", Leader(Defect::PeerPortClosed)),
    unhealed("port_follower", "a firewall closes a follower's peer port for good", Follower(Defect::PeerPortClosed)),
    unhealed("store_closed", "the store refuses the leader's connections for good", Leader(Defect::StoreClosed)),
    unhealed("store_silent", "the store drops a follower's packets for good", Follower(Defect::StoreSilent)),
    unhealed("no_peers", "a follower is cut off from its peers for good", Follower(Defect::NoPeers)),
    unhealed("broken_pair", "two followers are cut off from each other for good", BetweenFollowers),
    unhealed("raft_write", "one Raft write of a follower fails", Follower(Defect::RaftWriteFails)),
    unhealed("clone", "a copy of a follower's data directory starts elsewhere", Follower(Defect::Cloned)),
    Case { clocks: true, ..unhealed("wrong_clock", "a follower's clock is 40 days ahead for good", Follower(Defect::ClockAhead)) },
    service("store_returns", "the store returns after an outage for all nodes", Kind::StoreReturns),
];

impl Case {
    /// A filter is a case's name, `all`, `small`, `service`, or `turn=N` for the Nth case that is not small, wrapping around.
    pub fn matches_filter(&self, filter: &str) -> bool {
        let turn: Option<usize> = filter.strip_prefix("turn=").and_then(|turn| turn.parse().ok());
        let others = || ALL.iter().filter(|case| !case.small);
        let is_in_rotation = turn.is_some_and(|turn| others().nth(turn % others().count()).is_some_and(|case| case.name == self.name));
        let kind = if self.checks_service() { "service" } else { "healed" };
        let is_in_group = filter == "all" || filter == "small" && self.small || filter == kind;
        filter == self.name || is_in_group || is_in_rotation
    }

    /// Whether the case asserts service, which it can also do on a database.
    pub fn checks_service(&self) -> bool {
        !matches!(self.kind, Kind::Healed { .. })
    }

    pub fn scenario(&self, fault: &str, duration_s: u32) -> Scenario {
        let text = format!(
            r#"
name = "{name}"
description = "{description}"
codec = "mixed"
[population]
users = 36
[[rooms]]
count = 12
members = 8
[[rooms]]
count = 12
members = 2
[persona.chatter]
share = 3
per_minute = 60
actions = {{ post = 6, edit = 1, react = 1, read = 1, page = 1 }}
[persona.phone]
per_minute = 60
actions = {{ post = 4, typing = 1, read = 1 }}
flaps = {{ every = "5s", duration = "500ms" }}
[[phase]]
name = "{name}"
duration = "{duration_s}s"
[[fault]]
{fault}
"#,
            name = self.name,
            description = self.description,
        );
        Scenario::read(&text).unwrap()
    }
}
