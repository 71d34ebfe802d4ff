//! Pure. Renders a message's trace as text for operators.

use std::fmt::Write;

use actors::trace::MergedTrace;
use schema::peer::trace::Step;

use crate::date_time;

pub const NOT_TRACED: &str = "no trace found: the message was not sampled or its trace was evicted; identify a message as ROOM-ID/SEQ, or trace a room's new \
 messages with `hubbub trace --room ROOM-ID`";

/// Returns the identifier that `hubbub trace` accepts: `ROOM/SEQ`, or the cmid if there is no seq.
pub fn message_ref(trace: &MergedTrace) -> String {
    trace.seq.map_or_else(|| trace.cmid.to_string(), |seq| format!("{}/{seq}", trace.room))
}

/// Renders a table with one row per step, followed by a summary.
pub fn as_text(trace: &MergedTrace) -> String {
    let mut text = String::new();
    let number = trace.seq.map_or_else(|| "a request".to_owned(), |seq| format!("event {seq}"));
    let _ = writeln!(text, "{number} of room {}, by {}, id {}", trace.room, trace.user, trace.cmid);
    let _ = writeln!(text, "started {} UTC\n", date_time(trace.at_us / 1000).replace('T', " ").trim_end_matches('Z'));
    let _ = writeln!(text, "{:>12}  {:>10}  {:>5}", "after", "duration", "node");
    let mut before = 0;
    for entry in &trace.legs {
        let after = ms(entry.after_us);
        let took = ms(entry.after_us - before);
        before = entry.after_us;
        let _ = writeln!(text, "{after:>9} ms  {took:>7} ms  {:>5}  {}", entry.node, describe_step(&entry.step));
    }
    let _ = writeln!(text, "\n{}", summary(trace));
    for (node, by_us) in &trace.clocks {
        let direction = if *by_us > 0 { "behind" } else { "ahead" };
        let _ = writeln!(text, "the clock of node {node} is at least {} ms {direction}; its times are adjusted", ms(by_us.unsigned_abs()));
    }
    text
}

/// Renders one line for a list of traces.
pub fn as_line(trace: &MergedTrace) -> String {
    format!("{}  {}  {}", date_time(trace.at_us / 1000), message_ref(trace), summary(trace))
}

/// Summarises the outcome, as far as it is known.
pub fn summary(trace: &MergedTrace) -> String {
    let answered = trace.legs.iter().rev().find_map(|entry| match &entry.step {
        Step::Responded { refused: None } => Some(format!("acknowledged after {} ms", ms(entry.after_us))),
        Step::Responded { refused: Some(code) } => Some(format!("refused after {} ms: {}", ms(entry.after_us), code.sentence())),
        _ => None,
    });
    let mut parts = vec![answered.unwrap_or_else(|| "not answered yet".into())];
    let mut connections = 0;
    let mut waiting = 0;
    let mut last_us = None;
    for entry in &trace.legs {
        if let Step::Written { connections: written, waiting: queued, .. } = entry.step {
            (connections, waiting, last_us) = (connections + written, waiting + queued, Some(entry.after_us));
        }
    }
    if let Some(last_us) = last_us {
        parts.push(format!("written to {connections} connections after {} ms", ms(last_us)));
    }
    if waiting > 0 {
        parts.push(format!("still queued for {waiting} slow connections"));
    }
    let readers = trace.legs.iter().filter(|entry| matches!(entry.step, Step::Read { .. })).count();
    if readers > 0 {
        parts.push(format!("read by {readers}"));
    }
    parts.join("; ")
}

pub(crate) fn describe_step(step: &Step) -> String {
    match step {
        Step::Received {} => "received from its sender".into(),
        Step::Forwarded { to } => format!("forwarded to the room's owner, node {to}"),
        Step::ReceivedByOwner { from } => format!("received from node {from}"),
        Step::Admitted {} => "sequenced in the room".into(),
        Step::Appending { events: 1 } => "sent to the store".into(),
        Step::Appending { events } => format!("sent to the store in a batch with {} others", events - 1),
        Step::Durable {} => "durable".into(),
        Step::Broadcast { nodes } if nodes.is_empty() => "broadcast locally".into(),
        Step::Broadcast { nodes } => {
            let nodes: Vec<String> = nodes.iter().map(ToString::to_string).collect();
            format!("broadcast locally and to node {}", nodes.join(", "))
        }
        Step::Responded { refused: None } => "acknowledged to its sender".into(),
        Step::Responded { refused: Some(code) } => format!("refused: {}", code.sentence()),
        Step::Written { worker, connections, waiting: 0, .. } => {
            format!("written to {connections} connections by I/O worker {worker}")
        }
        Step::Written { worker, connections, waiting, .. } => {
            format!("written to {connections} connections by I/O worker {worker}, still queued for {waiting}")
        }
        Step::Read { user } => format!("read by {user}"),
    }
}

/// Milliseconds, to the microsecond.
fn ms(us: u64) -> String {
    format!("{:.3}", us as f64 / 1000.0)
}

#[cfg(test)]
mod tests {
    use actors::trace::MergedStep;
    use schema::{Cmid, ErrorCode, RoomId, UserId};

    use super::*;

    fn trace(steps: Vec<(u64, Step)>) -> MergedTrace {
        let legs = steps.into_iter().map(|(after_us, step)| MergedStep { after_us, node: 1, step }).collect();
        let (cmid, room, user) = (Cmid::default(), RoomId::default(), UserId::default());
        MergedTrace { cmid, room, user, seq: Some(7), at_us: 0, legs, clocks: vec![(3, -2_500)] }
    }
    fn written(connections: u32, waiting: u32) -> Step {
        Step::Written { worker: 0, connections, waiting, users: Vec::new() }
    }

    #[test]
    fn summary_matches_the_steps() {
        let steps =
            vec![(0, Step::Received {}), (1_250, Step::Responded { refused: None }), (1_300, written(3, 0)), (2_000, written(4, 1))];
        let text = as_text(&trace(steps));
        assert!(text.contains("    1.250 ms    1.250 ms      1  acknowledged to its sender"), "{text}");
        assert!(text.contains("    2.000 ms    0.700 ms"), "{text}");
        let end = "acknowledged after 1.250 ms; written to 7 connections after 2.000 ms; still queued for 1 slow connections";
        assert!(text.contains(end), "{text}");
        assert!(text.contains("the clock of node 3 is at least 2.500 ms ahead"), "{text}");
    }

    #[test]
    fn summary_reports_unanswered_and_refused_messages() {
        assert_eq!(summary(&trace(vec![(0, Step::Received {})])), "not answered yet");
        let refused = summary(&trace(vec![(5, Step::Responded { refused: Some(ErrorCode::Busy) })]));
        assert!(refused.starts_with("refused after 0.005 ms: "), "{refused}");
    }
}
