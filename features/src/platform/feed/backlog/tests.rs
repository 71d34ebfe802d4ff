//! The backlog's decisions, without a store or a clock.

use super::*;

const SLOT: SlotId = SlotId(0);
const A: RoomId = RoomId::from_bytes([1; 16]);
const B: RoomId = RoomId::from_bytes([2; 16]);

fn scanned(rooms_max: usize) -> Backlog {
    let mut backlog = Backlog::new(1, rooms_max);
    assert_eq!(backlog.begin_scan(), Some(SLOT));
    backlog.end_scan(SLOT, true);
    backlog
}

#[test]
fn unwanted_events_cause_no_work_and_no_prompt_write() {
    let mut backlog = scanned(10);
    assert!(!backlog.committed(SLOT, A, 7, false, 0));
    assert_eq!((backlog.take(0), backlog.unsaved(false)), (None, vec![]));
    assert_eq!(backlog.unsaved(true), [(SLOT, A, 7)]);
}

#[test]
fn an_unwanted_event_does_not_skip_a_wanted_one() {
    let mut backlog = scanned(10);
    backlog.committed(SLOT, A, 7, true, 0);
    backlog.committed(SLOT, A, 8, false, 0);
    assert_eq!(backlog.take(0), Some(Work { slot: SLOT, room: A, cursor: Some(6), head: 8 }));
}

#[test]
fn events_committed_on_another_node_are_not_skipped_when_the_slot_returns() {
    let mut backlog = scanned(10);
    backlog.committed(SLOT, A, 7, false, 0);
    backlog.request_scan(SLOT);
    backlog.committed(SLOT, A, 20, false, 0);
    backlog.committed(SLOT, B, 20, false, 0);
    assert_eq!([(); 2].map(|()| backlog.take(0).unwrap().cursor), [Some(7), None]);
}

#[test]
fn an_overflow_during_a_scan_repeats_the_scan() {
    let mut backlog = Backlog::new(1, 1);
    backlog.begin_scan();
    assert!(backlog.committed(SLOT, A, 1, true, 0));
    assert!(!backlog.committed(SLOT, B, 1, true, 0));
    backlog.end_scan(SLOT, true);
    assert_eq!(backlog.begin_scan(), Some(SLOT));
}

#[test]
fn a_failing_room_backs_off_and_shows_as_lag_while_others_continue() {
    let mut backlog = scanned(10);
    backlog.committed(SLOT, A, 1, true, 0);
    let failing = backlog.take(0).unwrap();
    backlog.failed(failing, 0);
    backlog.committed(SLOT, B, 1, true, 10);
    let other = backlog.take(10).unwrap();
    assert_eq!((other.room, backlog.processed(other, 1, 12)), (B, 2));
    assert_eq!((backlog.take(49), backlog.lag(49)), (None, 49));
    assert_eq!(backlog.take(50), Some(failing));
    backlog.failed(failing, 50);
    assert_eq!(backlog.next_due(), Some(150));
}

#[test]
fn a_room_is_processed_by_one_worker_at_a_time_and_forgotten_once_saved() {
    let mut backlog = scanned(10);
    backlog.committed(SLOT, A, 1, true, 0);
    let first = backlog.take(0).unwrap();
    backlog.committed(SLOT, A, 2, true, 5);
    assert_eq!(backlog.take(5), None);
    backlog.processed(first, 1, 6);
    backlog.saved(&backlog.unsaved(false));
    let second = backlog.take(6).unwrap();
    assert_eq!((second.cursor, backlog.processed(second, 2, 8)), (Some(1), 3));
    backlog.saved(&backlog.unsaved(false));
    assert!(backlog.rooms.is_empty());
}
