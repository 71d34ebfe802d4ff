//! Pure. Converts traces to spans in the JSON encoding of OpenTelemetry Protocol 1.x. Each node sends the steps that it recorded. Span IDs
//! are derived from the message's ID, so the collector can assemble one tree.

use schema::Cmid;
use schema::peer::trace::{Step, Trace, TraceStep};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::journey::describe_step;

/// Span kinds.
const INTERNAL: u8 = 1;
const SERVER: u8 = 2;
const CLIENT: u8 = 3;

/// Returns the body of one request to `/v1/traces`. `node` is the node that recorded the traces.
pub fn body(node: u64, version: &str, traces: &[Trace]) -> Value {
    let spans: Vec<Value> = traces.iter().flat_map(|trace| spans(node, trace)).collect();
    let resource = [text("service.name", "hubbub"), text("service.version", version), text("service.instance.id", &node.to_string())];
    json!({ "resourceSpans": [{
        "resource": { "attributes": resource },
        "scopeSpans": [{ "scope": { "name": "hubbub" }, "spans": spans }],
    }] })
}

/// Returns the ID of a message's root span. It is the same on every node, and is the parent of all nodes' spans.
pub fn root(message: Cmid) -> u64 {
    span_id(message, 0, "message")
}

fn spans(node: u64, trace: &Trace) -> Vec<Value> {
    // Users read at any time, so read steps are not part of the latency.
    let steps: Vec<&TraceStep> = trace.steps.iter().filter(|entry| !matches!(entry.step, Step::Read { .. })).collect();
    let (Some(first), Some(last)) = (steps.first(), steps.iter().map(|entry| entry.at_us).max()) else { return Vec::new() };
    let time = |matches_step: &dyn Fn(&Step) -> bool| steps.iter().rev().find(|entry| matches_step(&entry.step)).map(|entry| entry.at_us);
    let is_received = first.step == Step::Received {};
    let (id, parent) = match is_received {
        true => (root(trace.cmid), trace.parent.map(|parent| parent.span)),
        false => (span_id(trace.cmid, node, "node"), Some(root(trace.cmid))),
    };
    let mut spans = vec![
        Span { id, parent, name: if is_received { "message" } else { "room" }, kind: SERVER, from: first.at_us, to: last }
            .with_steps(trace, &steps),
    ];
    let appended = time(&|step| matches!(step, Step::Appending { .. })).zip(time(&|step| *step == Step::Durable {}));
    let delivered = time(&|step| matches!(step, Step::Broadcast { .. })).zip(time(&|step| matches!(step, Step::Written { .. })));
    for (name, kind, times) in [("append", CLIENT, appended), ("deliver", INTERNAL, delivered)] {
        if let Some((from, to)) = times {
            let span = Span { id: span_id(trace.cmid, node, name), parent: Some(id), name, kind, from, to };
            spans.push(span.with_steps(trace, &[]));
        }
    }
    spans
}

struct Span {
    id: u64,
    parent: Option<u64>,
    name: &'static str,
    kind: u8,
    from: u64,
    to: u64,
}

impl Span {
    fn with_steps(self, trace: &Trace, steps: &[&TraceStep]) -> Value {
        let trace_id = trace.parent.map_or(trace.cmid.0, |parent| parent.trace);
        let events: Vec<Value> =
            steps.iter().map(|entry| json!({ "timeUnixNano": nanos(entry.at_us), "name": describe_step(&entry.step) })).collect();
        let mut attributes = vec![text("hubbub.room", &trace.room.to_string()), text("hubbub.message", &trace.cmid.to_string())];
        attributes.extend(trace.seq.map(|seq| json!({ "key": "hubbub.seq", "value": { "intValue": seq.to_string() } })));
        let refused = steps.iter().any(|entry| matches!(entry.step, Step::Responded { refused: Some(_) }));
        json!({
            "traceId": format!("{:032x}", trace_id.as_u128()),
            "spanId": format!("{:016x}", self.id),
            "parentSpanId": self.parent.map_or_else(String::new, |parent| format!("{parent:016x}")),
            "name": self.name,
            "kind": self.kind,
            "startTimeUnixNano": nanos(self.from),
            "endTimeUnixNano": nanos(self.to.max(self.from)),
            "attributes": attributes,
            "events": events,
            "status": if refused { json!({ "code": 2 }) } else { json!({}) },
        })
    }
}

/// 64-bit integers are strings in JSON.
fn nanos(us: u64) -> String {
    (us * 1000).to_string()
}
fn text(key: &str, value: &str) -> Value {
    json!({ "key": key, "value": { "stringValue": value } })
}
fn span_id(message: Cmid, node: u64, name: &str) -> u64 {
    let digest = Sha256::new().chain_update(message.0).chain_update(node.to_be_bytes()).chain_update(name).finalize();
    u64::from_be_bytes(digest[..8].try_into().expect("eight bytes")).max(1)
}

#[cfg(test)]
mod tests {
    use schema::peer::trace::Parent;
    use schema::{RoomId, UserId};
    use uuid::Uuid;

    use super::*;

    fn trace(parent: Option<Parent>, steps: &[(u64, Step)]) -> Trace {
        let steps = steps.iter().map(|(at_us, step)| TraceStep { at_us: *at_us, step: step.clone() }).collect();
        Trace { cmid: Cmid(Uuid::from_u128(0xabc)), room: RoomId::default(), user: UserId::default(), seq: Some(3), parent, steps }
    }

    #[test]
    fn spans_of_two_nodes_form_one_tree_under_the_caller() {
        let parent = Parent { trace: Uuid::from_u128(0xfeed), span: 0xbeef };
        let written = Step::Written { worker: 0, connections: 2, waiting: 0, users: Vec::new() };
        let one = trace(Some(parent), &[(10, Step::Received {}), (11, Step::Forwarded { to: 2 }), (90, Step::Responded { refused: None })]);
        let two = trace(
            Some(parent),
            &[
                (20, Step::ReceivedByOwner { from: 1 }),
                (30, Step::Appending { events: 1 }),
                (50, Step::Durable {}),
                (51, Step::Broadcast { nodes: Vec::new() }),
                (60, written),
                (900, Step::Read { user: UserId::default() }),
            ],
        );
        let spans: Vec<Value> = spans(1, &one).into_iter().chain(spans(2, &two)).collect();
        let names: Vec<&str> = spans.iter().filter_map(|span| span["name"].as_str()).collect();
        assert_eq!(names, ["message", "room", "append", "deliver"]);
        assert!(spans.iter().all(|span| span["traceId"] == "0000000000000000000000000000feed"));
        assert_eq!(spans[0]["parentSpanId"], "000000000000beef");
        assert_eq!(spans[1]["parentSpanId"], spans[0]["spanId"]);
        assert_eq!((&spans[2]["parentSpanId"], &spans[3]["parentSpanId"]), (&spans[1]["spanId"], &spans[1]["spanId"]));
        assert_eq!((&spans[2]["startTimeUnixNano"], &spans[2]["endTimeUnixNano"]), (&json!("30000"), &json!("50000")));
        assert_eq!(spans[1]["endTimeUnixNano"], "60000", "read steps do not extend the span");
    }

    #[test]
    fn trace_id_is_the_cmid_without_a_parent() {
        let spans = spans(1, &trace(None, &[(10, Step::Received {})]));
        assert_eq!((&spans[0]["traceId"], &spans[0]["parentSpanId"]), (&json!(format!("{:032x}", 0xabc)), &json!("")));
    }
}
