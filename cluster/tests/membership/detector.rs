//! Tests of which nodes the failure detector suspects, and when.

use cluster::detector::{CHECK_GAP_MAX_MS, CHECK_INTERVAL_MS, Detector, HEARTBEAT_MS, Suspect, TIMEOUT_MAX_MS, TIMEOUT_MS};
use cluster::{Command, NodeId, Spec, State};

fn spec(address: &str) -> Spec {
    Spec { address: address.into(), zone: String::new(), weight: 1, ..Spec::default() }
}

/// Nodes 1 and 3, both active.
fn two_nodes() -> State {
    let mut state = State::default();
    state.apply(2, &Command::Bootstrap { cluster: 1, node: NodeId(1), spec: spec("a"), slots: 4, highest_grant: 0 });
    state.apply(3, &Command::Join { spec: spec("b") });
    state.apply(4, &Command::Activate { node: NodeId(3), spec: spec("b"), above: 0 });
    state
}

/// The leader in most tests.
const LOCAL_LEADER: Option<NodeId> = Some(NodeId(1));
const OTHER: Suspect = Suspect { node: NodeId(3), incarnation: 4 };

/// Runs node 1's checks from `from` to `to`. Node 3 sends heartbeats while `alive` is true. Returns when it is first suspected.
fn run(detector: &mut Detector, state: &State, from: u64, to: u64, alive: impl Fn(u64) -> bool) -> Option<u64> {
    (from..=to).find(|now| {
        if now % HEARTBEAT_MS == 0 && alive(*now) {
            detector.on_heartbeat(NodeId(3), 4, *now);
        }
        now % CHECK_INTERVAL_MS == 0 && detector.check(state, LOCAL_LEADER, *now) == [OTHER]
    })
}

#[test]
fn dead_node_is_suspected_within_350_ms_and_live_node_never() {
    let state = two_nodes();
    for died in 5_000..5_100 {
        let mut detector = Detector::new(NodeId(1), 0);
        let suspected = run(&mut detector, &state, 1, 10_000, |now| now < died).expect("the dead node should be suspected");
        assert!(suspected >= died && suspected - died <= 350, "died at {died}, suspected at {suspected}");
    }
    let mut detector = Detector::new(NodeId(1), 0);
    assert_eq!(run(&mut detector, &state, 1, 100_000, |_| true), None);
}

#[test]
fn paused_detector_waits_a_full_timeout_before_suspecting() {
    let (mut detector, state) = (Detector::new(NodeId(1), 0), two_nodes());
    assert_eq!(run(&mut detector, &state, 1, 1_000, |_| true), None);
    let resumed = 9_000;
    assert_eq!(detector.check(&state, LOCAL_LEADER, resumed), []);
    assert_eq!(run(&mut detector, &state, resumed + 1, resumed + TIMEOUT_MS, |_| false), None);
    assert!(run(&mut detector, &state, resumed + TIMEOUT_MS + 1, resumed + 350, |_| false).is_some(), "suspected after a full timeout");
}

#[test]
fn clock_jump_causes_no_suspicion() {
    for jump in [3_600_000, 10_000_000 - 3_600_000, 10_000_000 + CHECK_GAP_MAX_MS + 1] {
        let (mut detector, state) = (Detector::new(NodeId(1), 10_000_000), two_nodes());
        assert_eq!(run(&mut detector, &state, 10_000_000, 10_000_000, |_| true), None);
        assert_eq!(detector.check(&state, LOCAL_LEADER, jump), [], "at {jump}");
        assert_eq!(run(&mut detector, &state, jump + 1, jump + 5_000, |_| true), None);
        assert!(run(&mut detector, &state, jump + 5_001, jump + 5_400, |_| false).is_some(), "detection must resume after the jump");
    }
}

#[test]
fn new_incarnation_gets_a_full_timeout() {
    let (mut detector, mut state) = (Detector::new(NodeId(1), 0), two_nodes());
    let suspected = run(&mut detector, &state, 1, 10_000, |_| false).unwrap();
    state.apply(9, &Command::Activate { node: NodeId(3), spec: spec("b"), above: 0 });
    assert_eq!(detector.check(&state, LOCAL_LEADER, suspected + 1), []);
}

#[test]
fn heartbeats_of_an_older_process_do_not_keep_a_newer_one_alive() {
    let (mut detector, mut state) = (Detector::new(NodeId(1), 0), two_nodes());
    state.apply(9, &Command::Activate { node: NodeId(3), spec: spec("b"), above: 0 });
    let newer = Suspect { node: NodeId(3), incarnation: 9 };
    let found = (1..1_000).find(|now| {
        detector.on_heartbeat(NodeId(3), 4, *now);
        now % CHECK_INTERVAL_MS == 0 && detector.check(&state, LOCAL_LEADER, *now) == [newer]
    });
    assert!(found.is_some());
}

#[test]
fn down_or_joining_nodes_are_not_suspected() {
    let (mut detector, mut state) = (Detector::new(NodeId(1), 0), two_nodes());
    state.apply(5, &Command::Down { node: NodeId(3), incarnation: 4 });
    state.apply(6, &Command::Join { spec: spec("c") });
    assert!((1..2_000).filter(|now| now % CHECK_INTERVAL_MS == 0).all(|now| detector.check(&state, LOCAL_LEADER, now).is_empty()));
}

/// Returns how long after `from` the silent node 3 is suspected. It then sends a heartbeat, which makes that a false positive.
fn time_until_suspected(detector: &mut Detector, state: &State, from: u64) -> u64 {
    let suspected = run(detector, state, from, from + 60_000, |now| now == from).expect("the silent node should be suspected");
    detector.on_heartbeat(NodeId(3), 4, suspected);
    suspected - from
}

#[test]
fn timeout_grows_after_false_positives_and_then_decays() {
    let (mut detector, state) = (Detector::new(NodeId(1), 0), two_nodes());
    let mut now = 0;
    let mut timeouts = Vec::new();
    for _ in 0..5 {
        timeouts.push(time_until_suspected(&mut detector, &state, now));
        now += 3_000;
        run(&mut detector, &state, now - 3_000 + timeouts[timeouts.len() - 1] + 1, now - 1, |_| true);
    }
    assert!(timeouts.is_sorted() && timeouts[4] > TIMEOUT_MAX_MS && timeouts[4] <= TIMEOUT_MAX_MS + CHECK_INTERVAL_MS, "{timeouts:?}");
    assert_eq!(run(&mut detector, &state, now, now + 200_000, |_| true), None);
    assert!(time_until_suspected(&mut detector, &state, now + 200_050) <= 350, "the timeout should have decayed to its minimum");
}

#[test]
fn real_crash_and_restart_does_not_raise_the_timeout() {
    let (mut detector, mut state) = (Detector::new(NodeId(1), 0), two_nodes());
    let died = run(&mut detector, &state, 1, 1_000, |_| false).unwrap();
    state.apply(9, &Command::Activate { node: NodeId(3), spec: spec("b"), above: 0 });
    let suspected_again = (died + 1..).find(|now| {
        detector.on_heartbeat(NodeId(3), 9, died + 1);
        now % CHECK_INTERVAL_MS == 0 && !detector.check(&state, LOCAL_LEADER, *now).is_empty()
    });
    assert!(suspected_again.unwrap() - died <= 350);
}

/// Node 1 takes over the leadership from node 3, which is silent for `silent_ms` or for ever. Returns how long until node 3 is suspected.
fn suspected_after(silent_ms: Option<u64>) -> Option<u64> {
    let (mut detector, state) = (Detector::new(NodeId(1), 0), two_nodes());
    for now in (0..=5_000).step_by(CHECK_INTERVAL_MS as usize) {
        assert_eq!(detector.check(&state, Some(NodeId(3)), now), [], "a follower has no suspects");
    }
    assert_eq!(detector.check(&state, None, 5_050), [], "there are no suspects during an election");
    run(&mut detector, &state, 5_051, 9_000, |now| silent_ms.is_some_and(|after| now >= 5_100 + after)).map(|now| now - 5_100)
}

#[test]
fn previous_leader_gets_half_a_timeout() {
    assert!(suspected_after(None).is_some_and(|after| after <= TIMEOUT_MS / 2 + CHECK_INTERVAL_MS), "{:?}", suspected_after(None));
    assert_eq!(suspected_after(Some(100)), None);
}

#[test]
fn new_leader_inherits_the_adapted_timeout() {
    let (mut detector, state) = (Detector::new(NodeId(1), 0), two_nodes());
    for now in (0..=100).step_by(CHECK_INTERVAL_MS as usize) {
        detector.adopt_timeout(TIMEOUT_MAX_MS, now);
        detector.check(&state, None, now);
    }
    let silent_ms = run(&mut detector, &state, 101, 5_000, |_| false).expect("the dead node should be suspected") - 100;
    assert!((TIMEOUT_MAX_MS..=TIMEOUT_MAX_MS + 2 * CHECK_INTERVAL_MS).contains(&silent_ms), "{silent_ms}");
}
