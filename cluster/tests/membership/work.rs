//! Tests of what a node reports about its own Raft log and its work with peers, and of when it probes them.

use cluster::NodeId;
use cluster::fitness::{Monitor, Peer, UNANSWERED_MS_MAX, WorkLog};

const PEER: NodeId = NodeId(2);

struct Observer {
    log: WorkLog,
    peers: Vec<Peer>,
    has_stalled: bool,
    now_ms: u64,
    /// Probes in flight, and when they were sent.
    pending: Vec<(NodeId, u64)>,
    probes: usize,
}

impl Observer {
    /// The first peer is the sample.
    fn with_peers(count: u64) -> Self {
        let peer =
            |node| Peer { node, incarnation: 1, is_up: true, is_connected: true, probe_interval_ms: (node == PEER).then_some(1_000) };
        let peers = (2..2 + count).map(NodeId).map(peer).collect();
        Self { log: WorkLog::default(), peers, has_stalled: false, now_ms: 0, pending: Vec::new(), probes: 0 }
    }

    /// Probes are answered after `delay_ms`.
    fn run(&mut self, duration_ms: u64, delay_ms: u64) {
        for _ in 0..duration_ms / 50 {
            self.now_ms += 50;
            let due = self.log.check(&self.peers, self.has_stalled, self.now_ms);
            self.probes += due.len();
            self.pending.extend(due.into_iter().map(|node| (node, self.now_ms)));
            for (node, _) in self.pending.extract_if(.., |(_, sent_ms)| self.now_ms - *sent_ms >= delay_ms) {
                self.log.on_probe(node, true, false, self.now_ms);
            }
        }
    }

    /// Late rounds, and the time without an answer.
    fn lateness(&self) -> (u32, u64) {
        self.log.report(self.now_ms).first().map_or((0, 0), |late| (late.late_rounds, late.unanswered_ms))
    }
}

#[test]
fn idle_node_probes_only_its_sample_and_real_work_replaces_that() {
    for count in [1, 100] {
        let mut observer = Observer::with_peers(count);
        observer.run(10_000, 0);
        assert_eq!(observer.probes, 10);
        for _ in 0..20 {
            observer.log.on_request(PEER, true, observer.now_ms - 5, observer.now_ms);
            observer.run(500, 0);
        }
        assert_eq!((observer.probes, observer.lateness()), (10, (0, 0)));
    }
}

#[test]
fn late_requests_are_reported_unless_most_work_is_prompt_or_the_store_may_be_slow_for_all() {
    for (prompt, elsewhere_ms, is_late) in [(0, Some(5), true), (2, Some(5), false), (0, Some(1_200), false), (0, None, false)] {
        let mut observer = Observer::with_peers(2);
        observer.run(2_000, 0);
        for _ in 0..40 {
            if let Some(delay_ms) = elsewhere_ms {
                observer.log.on_request(NodeId(3), true, observer.now_ms - delay_ms, observer.now_ms);
            }
            observer.log.on_request(PEER, true, observer.now_ms - 1_200, observer.now_ms);
            (0..prompt).for_each(|_| observer.log.on_request(PEER, true, observer.now_ms - 5, observer.now_ms));
            observer.run(250, 0);
        }
        assert_eq!(observer.lateness().0 >= 6, is_late, "{:?}", observer.lateness());
    }
}

#[test]
fn one_stall_is_one_late_round_but_constant_delay_fills_the_record() {
    let mut observer = Observer::with_peers(1);
    observer.run(9_000, u64::MAX);
    assert_eq!(observer.lateness(), (0, 8_000));
    observer.run(500, 0);
    assert_eq!(observer.lateness(), (1, 0));
    observer.run(10_000, 250);
    assert_eq!(observer.lateness().0, 16);
    observer.run(5_000, 0);
    assert_eq!(observer.lateness(), (0, 0));
}

#[test]
fn two_long_delays_in_a_row_suffice_for_a_verdict() {
    let mut observer = Observer::with_peers(1);
    observer.run(7_000, 2_600);
    assert_eq!(observer.lateness().0, 6);
}

#[test]
fn own_stall_or_pause_is_not_held_against_a_peer() {
    let mut observer = Observer::with_peers(1);
    observer.has_stalled = true;
    observer.run(9_000, u64::MAX);
    assert_eq!(observer.lateness(), (0, 0));
    observer.has_stalled = false;
    observer.now_ms += 60_000;
    observer.run(50, u64::MAX);
    assert_eq!(observer.lateness(), (0, 0));
    observer.has_stalled = true;
    observer.peers[0].is_connected = false;
    observer.run(UNANSWERED_MS_MAX, u64::MAX);
    assert_eq!(observer.lateness(), (0, UNANSWERED_MS_MAX), "load does not close the cluster lane");
}

#[test]
fn doubts_about_every_peer_add_only_a_few_probes() {
    let mut observer = Observer::with_peers(100);
    observer.run(50, 0);
    (2..102).for_each(|node| observer.log.on_suspicion(NodeId(node)));
    observer.run(1_000, 300);
    assert_eq!(observer.probes, 16);
}

#[test]
fn log_is_stalled_only_while_the_node_runs_and_no_append_completes() {
    let mut monitor = Monitor::default();
    monitor.on_append_started(0);
    let stalled_ms = (60_000..).step_by(50).find(|now_ms| monitor.check(true, 0, *now_ms).is_log_stalled);
    assert_eq!(stalled_ms, Some(70_050), "the first minute was a pause");
    monitor.on_append_completed();
    assert!(!monitor.check(true, 0, 70_100).is_log_stalled);
}
