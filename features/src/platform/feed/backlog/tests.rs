//! The backlog's decisions, without a store or a clock.

use schema::{Cmid, EventBody, UserId};

use super::*;

const SLOT: SlotId = SlotId(0);
const A: RoomId = RoomId::from_bytes([1; 16]);
const B: RoomId = RoomId::from_bytes([2; 16]);

fn scanned(rooms_max: usize) -> Backlog {
    let mut backlog = Backlog::new(1, rooms_max);
    let scan = backlog.begin_scan().unwrap();
    backlog.end_scan(scan, true);
    backlog
}

fn event(room: RoomId, seq: u64) -> Arc<Event> {
    Arc::new(Event { room, seq, ordinal: seq, at: seq, user: UserId::default(), cmid: Cmid::default(), body: EventBody::Erased })
}

fn take(backlog: &mut Backlog, now: u64) -> Option<Work> {
    backlog.take(now).map(|(work, _)| work)
}

#[test]
fn unwanted_events_cause_no_work_and_no_prompt_write() {
    let mut backlog = scanned(10);
    assert!(!backlog.committed(SLOT, &event(A, 7), false, 0));
    assert_eq!((take(&mut backlog, 0), backlog.unsaved(false)), (None, vec![]));
    assert_eq!(backlog.unsaved(true), [(SLOT, A, 7)]);
}

#[test]
fn an_unwanted_event_does_not_skip_a_wanted_one() {
    let mut backlog = scanned(10);
    backlog.committed(SLOT, &event(A, 7), true, 0);
    backlog.committed(SLOT, &event(A, 8), false, 0);
    assert_eq!(take(&mut backlog, 0), Some(Work { slot: SLOT, room: A, cursor: Some(6), head: 8 }));
}

#[test]
fn events_committed_on_another_node_are_not_skipped_when_the_slot_returns() {
    let mut backlog = scanned(10);
    backlog.committed(SLOT, &event(A, 7), false, 0);
    backlog.request_scan(SLOT);
    backlog.committed(SLOT, &event(A, 20), false, 0);
    backlog.committed(SLOT, &event(B, 20), false, 0);
    assert_eq!([(); 2].map(|()| take(&mut backlog, 0).unwrap().cursor), [Some(7), None]);
}

#[test]
fn an_overflow_during_a_scan_repeats_the_scan() {
    let mut backlog = Backlog::new(1, 1);
    let scan = backlog.begin_scan().unwrap();
    assert!(backlog.committed(SLOT, &event(A, 1), true, 0));
    assert!(!backlog.committed(SLOT, &event(B, 1), true, 0));
    let repeated = backlog.begin_scan().unwrap();
    backlog.end_scan(scan, true);
    assert_eq!(backlog.pending_scans(), 1, "the earlier scan must not complete the later one");
    backlog.end_scan(repeated, true);
    assert_eq!(backlog.pending_scans(), 0);
}

#[test]
fn a_handover_cannot_replace_the_scan_after_an_overflow() {
    let mut backlog = Backlog::new(1, 1);
    backlog.opened(SLOT, Some(7));
    let cancelled = backlog.begin_scan().unwrap();
    backlog.cancel_scan(cancelled);
    assert_eq!(backlog.begin_scan().unwrap().tracked_above, Some(7));
    backlog.found(SLOT, A, 1, 0);
    backlog.found(SLOT, B, 1, 0);
    assert_eq!(backlog.begin_scan().unwrap().tracked_above, None);
    assert_eq!(backlog.unfinished_rooms(), [None]);
}

#[test]
fn work_that_is_not_flushed_keeps_a_room_out_of_shared_cursors() {
    let mut backlog = scanned(10);
    backlog.committed(SLOT, &event(A, 7), true, 0);
    let work = take(&mut backlog, 0).unwrap();
    backlog.processed(work, 7, 0);
    backlog.committed(SLOT, &event(A, 8), false, 0);
    backlog.committed(SLOT, &event(B, 8), false, 0);
    assert_eq!([A, B].map(|room| backlog.has_skipped_to(room, 8)), [false, true]);
}

#[test]
fn a_failing_room_backs_off_and_shows_as_lag_while_others_continue() {
    let mut backlog = scanned(10);
    backlog.committed(SLOT, &event(A, 1), true, 0);
    let failing = take(&mut backlog, 0).unwrap();
    backlog.failed(failing, 0);
    backlog.committed(SLOT, &event(B, 1), true, 10);
    let other = take(&mut backlog, 10).unwrap();
    assert_eq!((other.room, backlog.processed(other, 1, 12)), (B, 2));
    assert_eq!((take(&mut backlog, 49), backlog.begin_checkpoint(49).lag), (None, 49));
    assert_eq!(take(&mut backlog, 50), Some(failing));
    backlog.failed(failing, 50);
    assert_eq!(backlog.next_due(), Some(150));
}

#[test]
fn a_room_is_processed_by_one_worker_at_a_time_and_forgotten_once_saved() {
    let mut backlog = scanned(10);
    backlog.committed(SLOT, &event(A, 1), true, 0);
    let first = take(&mut backlog, 0).unwrap();
    backlog.committed(SLOT, &event(A, 2), true, 5);
    assert_eq!(take(&mut backlog, 5), None);
    backlog.processed(first, 1, 6);
    backlog.saved(&backlog.unsaved(false));
    let second = take(&mut backlog, 6).unwrap();
    assert_eq!((second.cursor, backlog.processed(second, 2, 8)), (Some(1), 3));
    backlog.saved(&backlog.unsaved(false));
    assert!(backlog.rooms.is_empty());
}

#[test]
fn only_a_recent_event_that_is_all_of_the_work_needs_no_read() {
    let held = |mut backlog: Backlog, seqs: &[u64], now| {
        seqs.iter().for_each(|seq| _ = backlog.committed(SLOT, &event(A, *seq), *seq == 7, 0));
        backlog.take(now).unwrap().1
    };
    assert_eq!(held(scanned(10), &[7], HELD_EVENT_MS_MAX), Some(event(A, 7)));
    assert_eq!(held(scanned(10), &[7], HELD_EVENT_MS_MAX + 1), None);
    assert_eq!(held(scanned(10), &[7, 8], 0), None, "the second event may delete the first");
    assert_eq!(held(Backlog::new(1, 10), &[7], 0), None, "earlier events may be unprocessed");
}

#[test]
fn checkpoints_continue_until_one_has_seen_no_work() {
    let mut backlog = scanned(10);
    backlog.begin_checkpoint(0);
    assert_eq!(backlog.checkpoint_due(), None);
    backlog.committed(SLOT, &event(A, 7), true, 0);
    let work = take(&mut backlog, 0).unwrap();
    assert_eq!(backlog.begin_checkpoint(5), Status { lag: 5, pending_scans: 0, events: 1, failing_rooms: 0 });
    backlog.processed(work, 7, 6);
    assert_eq!(backlog.checkpoint_due(), Some(0));
    assert_eq!(backlog.begin_checkpoint(7), Status { lag: 0, pending_scans: 0, events: 0, failing_rooms: 0 });
    backlog.saved(&backlog.unsaved(false));
    assert_eq!(backlog.checkpoint_due(), None);
}

#[test]
fn skipped_cursors_are_due_when_the_node_is_quiet_or_they_are_old_or_many() {
    let mut backlog = scanned(3);
    backlog.begin_checkpoint(0);
    backlog.committed(SLOT, &event(A, 7), false, 10);
    assert_eq!(backlog.checkpoint_due(), Some(10 + SKIPPED_QUIET_MS));
    backlog.committed(SLOT, &event(A, 8), false, SKIPPED_MS_MAX);
    assert_eq!(backlog.checkpoint_due(), Some(10 + SKIPPED_MS_MAX));
    backlog.committed(SLOT, &event(B, 7), false, SKIPPED_MS_MAX);
    assert_eq!(backlog.checkpoint_due(), Some(0));
}

#[test]
fn refused_rooms_wait_outside_the_queue_and_space_their_retries() {
    let mut backlog = scanned(1_000);
    for number in 10..210 {
        backlog.committed(SLOT, &event(RoomId::from_bytes([number; 16]), 1), true, 0);
        let work = take(&mut backlog, 0).unwrap();
        backlog.refused(work, Duration::ZERO, 0);
    }
    backlog.committed(SLOT, &event(A, 1), true, 1);
    assert_eq!((take(&mut backlog, 1).unwrap().room, backlog.begin_checkpoint(1).failing_rooms), (A, 200));
    assert_eq!(std::iter::from_fn(|| take(&mut backlog, 1_000)).count(), 67);
    assert!(backlog.retry_now(1_000));
    assert_eq!(std::iter::from_fn(|| take(&mut backlog, 1_000)).count(), 133);
}
