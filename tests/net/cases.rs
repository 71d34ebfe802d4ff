//! The test cases, one per fault.

use loadtest::scenario::Scenario;

pub struct Case {
    pub name: &'static str,
    pub description: &'static str,
    /// Whether CI runs this case every time.
    pub small: bool,
    pub nodes: usize,
    pub clocks: bool,
    /// The scenario's `[[fault]]` table.
    pub fault: &'static str,
    pub duration_s: u32,
}

const fn case(name: &'static str, description: &'static str, duration_s: u32, fault: &'static str) -> Case {
    Case { name, description, small: false, nodes: 3, clocks: false, fault, duration_s }
}

const fn small(case: Case) -> Case {
    Case { small: true, ..case }
}

pub const ALL: &[Case] = &[
    case("split", "a node is cut off from its peers, but not from the store or clients", 12, "do = 'split'\nat = '3s'\naway = '6s'"),
    case("kill", "kill -9 of each node in turn", 24, "do = 'kill'\nat = '3s'\ntimes = 3\nevery = '6s'"),
    small(case("kill_leader", "kill -9 of the leader", 10, "do = 'kill'\nnode = 'leader'\nat = '3s'\naway = '2s'")),
    case("kill_two", "kill -9 of the leader and then of its successor", 14, "do = 'kill_two'\nnode = 'leader'\nat = '3s'\naway = '3s'"),
    case("pause", "a node is paused for 8 s", 16, "do = 'pause'\nat = '3s'\naway = '8s'"),
    case("pause_leader", "the leader is paused for 8 s", 16, "do = 'pause'\nnode = 'leader'\nat = '3s'\naway = '8s'"),
    small(case("split_leader", "the leader is cut off from its peers", 14, "do = 'split'\nnode = 'leader'\nat = '3s'\naway = '8s'")),
    case("alone", "a node is cut off from its peers and the store", 14, "do = 'alone'\nat = '3s'\naway = '8s'"),
    case("deaf", "a node receives nothing from its peers", 14, "do = 'deaf'\nat = '3s'\naway = '8s'"),
    small(case("mute", "a node cannot send to its peers", 14, "do = 'mute'\nat = '3s'\naway = '8s'")),
    case("mute_leader", "the leader cannot send to its peers", 14, "do = 'mute'\nnode = 'leader'\nat = '3s'\naway = '8s'"),
    case("between", "two nodes cannot reach each other, while a third reaches both", 14, "do = 'between'\nat = '3s'\naway = '8s'"),
    Case { nodes: 5, ..case("ring", "each of five nodes reaches only its two neighbours", 16, "do = 'ring'\nat = '3s'\naway = '8s'") },
    small(case("loss", "a fifth of all packets between nodes is lost", 14, "do = 'loss'\nshare = 0.2\nat = '3s'\naway = '8s'")),
    Case {
        clocks: true,
        ..case("clock", "one node's clock jumps an hour ahead, and then behind", 14, "do = 'clock'\nat = '3s'\naway = '8s'")
    },
    case("drain", "a node is drained and then gets its slots back", 14, "do = 'drain'\nat = '3s'"),
    small(case("replace", "a node joins, and another leaves permanently", 14, "do = 'replace'\nat = '3s'")),
    case("roll", "a rolling restart of all nodes", 24, "do = 'roll'\nat = '3s'"),
    case("store_cut", "no node reaches the store for 30 s", 38, "do = 'store_cut'\nat = '3s'\naway = '30s'"),
    small(case("store_kill", "kill -9 of the store process", 10, "do = 'store_kill'\nat = '3s'\naway = '2s'")),
];

impl Case {
    /// A filter is a case's name, `all`, `small`, or `turn=N` for the Nth case that is not small, wrapping around.
    pub fn matches_filter(&self, filter: &str) -> bool {
        let turn: Option<usize> = filter.strip_prefix("turn=").and_then(|turn| turn.parse().ok());
        let others = || ALL.iter().filter(|case| !case.small);
        let is_in_rotation = turn.is_some_and(|turn| others().nth(turn % others().count()).is_some_and(|case| case.name == self.name));
        filter == self.name || filter == "all" || filter == "small" && self.small || is_in_rotation
    }

    pub fn scenario(&self) -> Scenario {
        let text = format!(
            r#"
name = "{name}"
about = "{description}"
codec = "mixed"
[people]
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
flaps = {{ every = "5s", away = "500ms" }}
[[phase]]
name = "{name}"
lasts = "{duration}s"
[[fault]]
{fault}
"#,
            name = self.name,
            description = self.description,
            duration = self.duration_s,
            fault = self.fault
        );
        Scenario::read(&text).unwrap()
    }
}
