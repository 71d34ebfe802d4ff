//! Tests that the ledger reports each kind of content violation with its message, and has no false positives.

use super::*;
use crate::fixtures::{self, message_body, room};

fn ledger() -> Ledger {
    Ledger::new(&[(room(), 1)], 1_000)
}

fn event(seq: u64, sender: u32, number: u32) -> Event {
    let text = Marker { room: 0, sender, number, intended_us: 5, lag_us: 1 }.text(64);
    fixtures::event(seq, message_body(&text))
}

fn ledger_with(events: &[(u64, u32, u32)]) -> Ledger {
    let mut ledger = ledger();
    for (seq, sender, number) in events {
        ledger.record(0, &event(*seq, *sender, *number), Some((*seq, Format::Json)));
    }
    ledger
}

fn only_violation(ledger: &Ledger) -> (ViolationKind, &str) {
    let [violation] = ledger.violations.reported.as_slice() else { panic!("{:?}", ledger.violations.reported) };
    (violation.kind, &violation.description)
}

#[test]
fn ordered_messages_pass_in_any_arrival_order() {
    let mut ledger = ledger_with(&[(2, 4, 1), (4, 4, 3), (3, 4, 2), (5, 9, 1)]);
    ledger.record_ack(0, 4, 1, Some(2));
    ledger.record_ack(0, 4, 4, Some(6));
    ledger.audit_event(0, &event(6, 4, 4));
    ledger.finish_audit(0, 6);
    assert!(ledger.violations.is_empty(), "{:?}", ledger.violations);
}

#[test]
fn message_committed_twice_is_a_duplicate() {
    let ledger = ledger_with(&[(2, 4, 1), (3, 4, 2), (4, 4, 1)]);
    assert_eq!(only_violation(&ledger), (ViolationKind::Duplicated, "message 1 of user 4 is duplicated at seq 4"));
}

#[test]
fn a_message_after_its_successor_is_reordered() {
    let ledger = ledger_with(&[(2, 4, 2), (3, 4, 1)]);
    assert_eq!(only_violation(&ledger), (ViolationKind::Reordered, "message 1 of user 4 appears at seq 3, after that user's message 2"));
}

#[test]
fn an_acknowledged_message_that_is_not_in_the_history_is_lost() {
    let mut ledger = ledger_with(&[(2, 4, 1)]);
    ledger.record_ack(0, 4, 2, Some(3));
    ledger.finish_audit(0, 2);
    assert_eq!(only_violation(&ledger), (ViolationKind::Lost, "message 2 of user 4 was acknowledged at seq 3 and is not in the history"));
}

#[test]
fn delivered_message_missing_from_the_history_is_lost() {
    let mut ledger = ledger_with(&[(2, 4, 1), (3, 4, 2)]);
    ledger.audit_event(0, &event(2, 4, 1));
    ledger.finish_audit(0, 2);
    assert_eq!(only_violation(&ledger), (ViolationKind::Lost, "message 2 of user 4 was seen at seq 3, and the history ends at 2"));
    let mut ledger = ledger_with(&[(2, 4, 1)]);
    ledger.audit_event(0, &Event { cmid: Cmid::from_bytes([99; 16]), ..event(2, 4, 1) });
    assert_eq!(only_violation(&ledger).0, ViolationKind::Lost);
}

#[test]
fn ack_with_another_seq_is_wrong_before_and_after_the_event() {
    let mut before = ledger();
    before.record_ack(0, 4, 1, Some(3));
    before.record(0, &event(2, 4, 1), None);
    assert_eq!(only_violation(&before), (ViolationKind::Wrong, "message 1 of user 4 was acknowledged at seq 3 but appears at seq 2"));
    let mut after = ledger_with(&[(2, 4, 1), (3, 5, 1)]);
    after.record_ack(0, 4, 1, Some(3));
    assert_eq!(only_violation(&after).0, ViolationKind::Wrong);
}

#[test]
fn rejected_message_may_be_missing_but_must_not_appear() {
    let mut missing = ledger_with(&[(2, 4, 1)]);
    missing.record_refusal(0, 4, 2);
    missing.record(0, &event(3, 4, 3), None);
    assert!(missing.violations.is_empty());
    missing.record(0, &event(4, 4, 2), None);
    assert!(missing.violations.reported.iter().any(|it| it.description == "message 2 of user 4 was refused but appears at seq 4"));
}

#[test]
fn disagreeing_recipients_are_detected_by_bytes_and_by_content() {
    let mut bytes = ledger_with(&[(2, 4, 1)]);
    assert_eq!(bytes.lookup(0, 2, 77, Format::Json), Lookup::New);
    bytes.record(0, &event(2, 4, 1), Some((77, Format::Json)));
    assert_eq!(only_violation(&bytes).0, ViolationKind::Wrong);
    let mut contents = ledger_with(&[(2, 4, 1)]);
    contents.record(0, &event(2, 5, 1), Some((2, Format::MessagePack)));
    assert_eq!(
        only_violation(&contents),
        (ViolationKind::Wrong, "recipients disagree on seq 2: message 1 of user 4 and message 1 of user 5")
    );
    let mut same = ledger_with(&[(2, 4, 1)]);
    same.record(0, &event(2, 4, 1), Some((55, Format::MessagePack)));
    assert!(same.violations.is_empty() && matches!(same.lookup(0, 2, 55, Format::MessagePack), Lookup::Found(_)));
}

#[test]
fn evicted_events_count_as_uncompared() {
    let mut ledger = Ledger::new(&[(RoomId::default(), 0)], 64);
    for seq in 1..=100 {
        ledger.record(0, &event(seq, 1, seq as u32), Some((seq, Format::Json)));
    }
    assert_eq!(ledger.lookup(0, 20, 20, Format::Json), Lookup::Evicted);
    assert!(matches!(ledger.lookup(0, 50, 50, Format::Json), Lookup::Found(_)));
    ledger.record_ack(0, 1, 20, Some(20));
    ledger.finish_audit(0, 100);
    assert_eq!((ledger.uncompared, ledger.violations.is_empty()), (1, true));
}

#[test]
fn the_audit_decides_on_acknowledged_messages_that_were_evicted_during_an_absence() {
    let mut ledger = Ledger::new(&[(RoomId::default(), 0)], 64);
    ledger.record_ack(0, 1, 1, Some(10));
    ledger.record_ack(0, 1, 2, Some(11));
    ledger.record(0, &event(5_000, 2, 1), None);
    ledger.audit_event(0, &event(10, 1, 1));
    ledger.audit_event(0, &event(11, 3, 1));
    ledger.finish_audit(0, 5_000);
    assert_eq!(only_violation(&ledger), (ViolationKind::Lost, "message 2 of user 1 was acknowledged at seq 11 and is not in the history"));
}

#[test]
fn altered_text_is_a_violation() {
    let mut ledger = ledger();
    let mut event = event(2, 4, 1);
    let EventBody::Message(message) = &mut event.body else { panic!("a message") };
    message.text = message.text.replace("fox", "cat");
    ledger.record(0, &event, None);
    assert_eq!(only_violation(&ledger), (ViolationKind::Wrong, "message 1 of user 4 at seq 2 differs from the posted text"));
}
