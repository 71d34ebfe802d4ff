//! Pure. Merges the traces that several nodes recorded for one message. It corrects clock skew, so that no step precedes its cause.

use schema::peer::trace::{Step, Trace};
use schema::{Cmid, RoomId, UserId};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MergedTrace {
    pub cmid: Cmid,
    pub room: RoomId,
    pub user: UserId,
    pub seq: Option<u64>,
    /// The start time, in microseconds since the Unix epoch.
    pub at_us: u64,
    /// The steps in chronological order.
    pub legs: Vec<MergedStep>,
    /// The nodes whose clocks were corrected, each with the smallest sufficient offset in microseconds.
    pub clocks: Vec<(u64, i64)>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MergedStep {
    /// Microseconds since the start of the trace.
    pub after_us: u64,
    pub node: u64,
    pub step: Step,
}

/// `traces` pairs each node with its trace. Returns `None` if no step was recorded.
pub fn merge(traces: &[(u64, Trace)]) -> Option<MergedTrace> {
    let is_owner = |(_, trace): &&(u64, Trace)| trace.steps.iter().any(|recorded| recorded.step == Step::Admitted {});
    let owner = traces.iter().find(is_owner).or(traces.first())?;
    let mut clocks = Vec::new();
    let mut legs: Vec<(i64, u64, Step)> = Vec::new();
    for (node, trace) in traces {
        let offset = if *node == owner.0 { 0 } else { clock_offset((*node, trace), (owner.0, &owner.1)) };
        if offset != 0 {
            clocks.push((*node, offset));
        }
        legs.extend(trace.steps.iter().map(|recorded| (recorded.at_us as i64 + offset, *node, recorded.step.clone())));
    }
    // Stable, so one node's simultaneous steps keep their order. On a tie the forwarder precedes the receiver, whatever the input order.
    legs.sort_by_key(|(at, _, step)| (*at, !matches!(step, Step::Received {} | Step::Forwarded { .. })));
    let started = legs.first()?.0;
    let legs = legs.into_iter().map(|(at, node, step)| MergedStep { after_us: (at - started) as u64, node, step }).collect();
    let trace = &owner.1;
    let seq = traces.iter().find_map(|(_, trace)| trace.seq);
    Some(MergedTrace { cmid: trace.cmid, room: trace.room, user: trace.user, seq, at_us: started as u64, legs, clocks })
}

/// Returns the smallest offset, in microseconds, that makes a node's times consistent with the owner's.
fn clock_offset((node, node_trace): (u64, &Trace), (owner, owner_trace): (u64, &Trace)) -> i64 {
    let first = |trace: &Trace, matches: &dyn Fn(&Step) -> bool| {
        trace.steps.iter().find(|recorded| matches(&recorded.step)).map(|recorded| recorded.at_us as i64)
    };
    let forwarded = first(node_trace, &|step| *step == Step::Forwarded { to: owner });
    let received = first(owner_trace, &|step| *step == Step::ReceivedByOwner { from: node });
    let latest = forwarded.zip(received).map_or(i64::MAX, |(forwarded, received)| received - forwarded);
    let broadcast = first(owner_trace, &|step| matches!(step, Step::Broadcast { nodes } if nodes.contains(&node)));
    let delivered = first(node_trace, &|step| matches!(step, Step::Broadcast { .. } | Step::Written { .. }));
    let earliest = broadcast.zip(delivered).map_or(i64::MIN, |(broadcast, delivered)| broadcast - delivered);
    0.max(earliest).min(latest)
}

#[cfg(test)]
mod tests {
    use schema::peer::trace::TraceStep;

    use super::*;

    fn trace(steps: Vec<(u64, Step)>) -> Trace {
        let steps = steps.into_iter().map(|(at_us, step)| TraceStep { at_us, step }).collect();
        Trace { cmid: Cmid::default(), room: RoomId::default(), user: UserId::default(), seq: None, parent: None, steps }
    }

    #[test]
    fn no_step_precedes_its_cause_despite_clock_skew() {
        // Node 1 is a second ahead, node 3 half a second behind.
        let written = || Step::Written { worker: 0, connections: 1, waiting: 0, users: Vec::new() };
        let one = trace(vec![(1_000_000, Step::Received {}), (1_000_010, Step::Forwarded { to: 2 }), (1_000_400, written())]);
        let two =
            trace(vec![(50, Step::ReceivedByOwner { from: 1 }), (60, Step::Admitted {}), (200, Step::Broadcast { nodes: vec![1, 3] })]);
        let three = trace(vec![(0, Step::Broadcast { nodes: Vec::new() }), (30, written())]);
        let merged = merge(&[(1, one.clone()), (2, two.clone()), (3, three.clone())]).unwrap();
        assert_eq!(merge(&[(2, two), (1, one), (3, three)]).unwrap().legs, merged.legs, "the input order does not matter");
        let order: Vec<(u64, u64)> = merged.legs.iter().map(|leg| (leg.node, leg.after_us)).collect();
        assert_eq!(order, [(1, 0), (1, 10), (2, 10), (2, 20), (2, 160), (3, 160), (3, 190), (1, 400)]);
        assert_eq!(merged.clocks, [(1, -999_960), (3, 200)]);
    }

    #[test]
    fn merging_no_traces_returns_none() {
        assert_eq!(merge(&[]), None);
    }
}
