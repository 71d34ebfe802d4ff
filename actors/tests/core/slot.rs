//! Scripted tests of the slot core. A line is an input; `->` marks an effect.

use std::sync::Arc;

use actors::journal::core::{Core, Effect, Input, TailLimits};
use schema::block::Block;
use schema::event::Message;
use schema::{Cmid, Event, EventBody, RoomId, SlotId, UserId};
use store::{Appended, Error, Fenced};
use uuid::Uuid;

const EPOCH: u64 = 7;

fn event(room: u8, seq: u64, bytes: usize) -> Event {
    let body = EventBody::Message(Message { text: "x".repeat(bytes), reply: None, origin: None, ..Default::default() });
    // Each room has an author of its own.
    let user = UserId::from_bytes([room; 16]);
    Event { room: RoomId::from_bytes([room; 16]), seq, ordinal: seq, at: seq, user, cmid: Cmid::default(), body }
}

fn unknown() -> Error {
    Error::Unknown("no answer".into())
}

/// Returns the ID of this epoch's batch after `head`.
fn batch(head: u64) -> Uuid {
    Uuid::new_v8((u128::from(EPOCH) << 64 | u128::from(head)).to_be_bytes())
}

/// `start`, `watermark n`, `no-watermark`, `fenced head`, `stale epoch`, `tail first last` (one event per block), `submit room seq count
/// bytes`, `applied`, `unknown`, `moved epoch head|other` (whose batch is last), `read-only`, `projected n`, `lost room`.
fn input(line: &str) -> Input {
    let words: Vec<&str> = line.split_whitespace().collect();
    let number = |index: usize| words[index].parse::<u64>().unwrap();
    match words[0] {
        "start" => Input::Start { epoch: EPOCH },
        "watermark" => Input::WatermarkRead(Ok(number(1))),
        "no-watermark" => Input::WatermarkRead(Err(unknown())),
        "fenced" => Input::Fenced(Ok(Fenced::Ok { head: number(1) })),
        "stale" => Input::Fenced(Ok(Fenced::Stale { epoch: number(1) })),
        "tail" => Input::TailRead(Ok((number(1)..=number(2)).map(|n| (n, Block { events: vec![event(1, n, 1)] })).collect())),
        "submit" => {
            let count = number(3);
            Input::Submit((0..count).map(|n| Arc::new(event(number(1) as u8, number(2) + n, number(4) as usize))).collect())
        }
        "applied" => Input::Appended(Ok(Appended::Applied)),
        "unknown" => Input::Appended(Err(unknown())),
        "read-only" => Input::Appended(Err(Error::ReadOnly("full".into()))),
        "moved" => {
            let last_batch = Some(if words[2] == "other" { Uuid::from_u128(1) } else { batch(number(2)) });
            Input::Appended(Ok(Appended::Moved { epoch: number(1), head: 9, last_batch }))
        }
        "projected" => Input::Projected { block: number(1) },
        "lost" => Input::RoomLost(RoomId::from_bytes([number(1) as u8; 16])),
        other => panic!("no such input: {other}"),
    }
}

fn events<'a>(events: impl IntoIterator<Item = &'a Event>) -> String {
    let names: Vec<String> = events.into_iter().map(|e| format!("{}.{}", e.room.as_bytes()[0], e.seq)).collect();
    if names.len() > 8 { format!("{} to {}: {} events", names[0], names[names.len() - 1], names.len()) } else { names.join(" ") }
}

fn print(effect: &Effect) -> String {
    match effect {
        Effect::ReadWatermark => "read the watermark".into(),
        Effect::Fence { epoch } => format!("fence {epoch}"),
        Effect::ReadTail { from } => format!("read from {from}"),
        Effect::Retry(step) => format!("again: {}", print(step)),
        Effect::Append { append, is_retry } => {
            assert_eq!(append.batch, batch(append.head), "the batch ID is derived from the epoch and head");
            let block = Block::decode(&append.block).unwrap();
            format!("append{} after {}: {}", if *is_retry { " again" } else { "" }, append.head, events(&block.events))
        }
        Effect::Serving { watermark, tail } => {
            let tail: Vec<String> =
                tail.iter().map(|(block, block_events)| format!("{block}[{}]", events(block_events.iter().map(|e| &**e)))).collect();
            format!("serving above {watermark}: {}", tail.join(" ")).trim_end().into()
        }
        Effect::Applied { block, events: block_events } => format!("applied {block}: {}", events(block_events.iter().map(|e| &**e))),
        Effect::Stopped(stop) => format!("stopped: {stop:?}"),
    }
}

/// Besides the inputs, a script can `start-gap`, and `end-gap head` for the append after that head.
fn check(script: &str) {
    let mut core = Core::new(SlotId(3), TailLimits { tail_events_max: 200, tail_bytes_max: 1 << 20 });
    let mut printed = Vec::new();
    for line in script.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with("->")) {
        printed.push(line.to_owned());
        let mut effects = Vec::new();
        match line.strip_prefix("end-gap ") {
            Some(head) => core.end_gap(batch(head.parse().unwrap()), &mut effects),
            None if line == "start-gap" => core.start_gap(),
            None => core.handle(input(line), &mut effects),
        }
        printed.extend(effects.iter().map(|effect| format!("-> {}", print(effect))));
    }
    crate::core::assert_lines_eq(&printed, script);
}

/// Runs the script on a slot that is already serving an empty journal.
fn check_serving(script: &str) {
    check(&format!("start\n-> read the watermark\n-> fence 7\nwatermark 0\nfenced 0\n-> serving above 0:\n{script}"));
}

#[test]
fn a_slot_serves_only_after_it_has_read_its_tail() {
    check(
        "start
         -> read the watermark
         -> fence 7
         submit 1 4 1 1
         watermark 1
         fenced 3
         -> read from 2
         tail 2 2
         -> read from 3
         tail 3 3
         -> serving above 1: 2[1.2] 3[1.3]
         -> append after 3: 1.4",
    );
}

#[test]
fn failed_takeover_step_is_retried() {
    check(
        "start
         -> read the watermark
         -> fence 7
         no-watermark
         -> again: read the watermark
         fenced 0
         watermark 0
         -> serving above 0:",
    );
}

#[test]
fn watermark_above_the_fenced_head_causes_another_fence() {
    check(
        "start
         -> read the watermark
         -> fence 7
         fenced 3
         watermark 5
         -> fence 7
         stale 9
         -> stopped: Superseded { epoch: 9 }",
    );
}

#[test]
fn one_low_head_may_be_stale() {
    check(
        "start
         -> read the watermark
         -> fence 7
         watermark 5
         fenced 3
         -> fence 7
         fenced 5
         -> serving above 5:",
    );
}

#[test]
fn a_confirmed_low_head_stops_the_slot() {
    check(
        r#"start
         -> read the watermark
         -> fence 7
         watermark 5
         fenced 3
         -> fence 7
         fenced 3
         -> stopped: Internal(Corrupt("the journal of slot 3 has gone backwards: it ends at block 3, but 5 were acknowledged"))"#,
    );
}

#[test]
fn higher_epoch_ends_a_takeover() {
    check(
        "start
         -> read the watermark
         -> fence 7
         watermark 0
         stale 9
         -> stopped: Superseded { epoch: 9 }",
    );
}

#[test]
fn takeover_restarts_if_the_tail_was_trimmed_meanwhile() {
    check(
        "start
         -> read the watermark
         -> fence 7
         watermark 1
         fenced 3
         -> read from 2
         tail 3 3
         -> read the watermark
         -> fence 7
         watermark 2
         fenced 3
         -> read from 3
         tail 3 3
         -> serving above 2: 3[1.3]",
    );
}

#[test]
fn permanently_missing_block_stops_the_slot() {
    check(
        "start
         -> read the watermark
         -> fence 7
         watermark 0
         fenced 2
         -> read from 1
         tail 3 2
         -> read the watermark
         -> fence 7
         watermark 0
         fenced 2
         -> read from 1
         tail 2 2
         -> stopped: Internal(MissingBlock { slot: 3, block: 1 })",
    );
}

#[test]
fn events_submitted_during_an_append_form_the_next_block() {
    check_serving(
        "submit 1 1 1 1
         -> append after 0: 1.1
         submit 1 2 1 1
         submit 2 1 1 1
         applied
         -> applied 1: 1.1
         -> append after 1: 1.2 2.1
         applied
         -> applied 2: 1.2 2.1",
    );
}

#[test]
fn append_with_unknown_outcome_is_retried_unchanged() {
    check_serving(
        "submit 1 1 1 1
         -> append after 0: 1.1
         submit 1 2 1 1
         unknown
         -> append again after 0: 1.1
         unknown
         -> append again after 0: 1.1
         moved 7 0
         -> applied 1: 1.1
         -> append after 1: 1.2",
    );
}

#[test]
fn own_committed_batch_is_applied_even_under_a_higher_epoch() {
    check_serving(
        "submit 1 1 1 1
         -> append after 0: 1.1
         submit 1 2 1 1
         unknown
         -> append again after 0: 1.1
         moved 9 0
         -> applied 1: 1.1
         -> stopped: Superseded { epoch: 9 }",
    );
}

#[test]
fn conflicting_batch_ends_the_activation_and_applies_nothing() {
    check_serving("submit 1 1 1 1\n-> append after 0: 1.1\nmoved 7 other\n-> stopped: Moved\nsubmit 1 2 1 1");
    check_serving("submit 1 1 1 1\n-> append after 0: 1.1\nmoved 9 other\n-> stopped: Superseded { epoch: 9 }\nprojected 1");
}

#[test]
fn a_full_disk_ends_the_activation() {
    check_serving("submit 1 1 1 1\n-> append after 0: 1.1\nread-only\n-> stopped: ReadOnly");
}

#[test]
fn a_block_holds_128_events() {
    check_serving(
        "submit 1 1 130 1
         -> append after 0: 1.1 to 1.128: 128 events
         applied
         -> applied 1: 1.1 to 1.128: 128 events
         -> append after 1: 1.129 1.130",
    );
}

#[test]
fn a_block_holds_64_kib() {
    check_serving(
        "submit 1 1 5 16000
         -> append after 0: 1.1 1.2 1.3 1.4
         applied
         -> applied 1: 1.1 1.2 1.3 1.4
         -> append after 1: 1.5",
    );
}

#[test]
fn appends_wait_for_projections_when_the_tail_is_full() {
    check_serving(
        "submit 1 1 128 1
         -> append after 0: 1.1 to 1.128: 128 events
         submit 1 129 128 1
         applied
         -> applied 1: 1.1 to 1.128: 128 events
         -> append after 1: 1.129 to 1.256: 128 events
         submit 1 257 1 1
         applied
         -> applied 2: 1.129 to 1.256: 128 events
         projected 1
         -> append after 2: 1.257",
    );
}

#[test]
fn lost_room_drops_only_its_unsent_events() {
    check_serving(
        "submit 1 1 1 1
         -> append after 0: 1.1
         submit 1 2 1 1
         submit 2 1 1 1
         lost 1
         applied
         -> applied 1: 1.1
         -> append after 1: 2.1",
    );
}

#[test]
fn events_collect_until_the_gap_ends_and_a_quiet_slot_appends_at_once() {
    check_serving(
        "submit 1 1 1 1
         -> append after 0: 1.1
         start-gap
         submit 2 1 1 1
         applied
         -> applied 1: 1.1
         submit 3 1 1 1
         projected 1
         end-gap 0
         -> append after 1: 2.1 3.1
         start-gap
         applied
         -> applied 2: 2.1 3.1
         end-gap 1
         submit 1 2 1 1
         -> append after 2: 1.2",
    );
}

#[test]
fn a_gap_delays_no_retry_and_its_end_starts_no_second_append() {
    check_serving(
        "submit 1 1 1 1
         -> append after 0: 1.1
         start-gap
         submit 2 1 1 1
         unknown
         -> append again after 0: 1.1
         end-gap 0
         applied
         -> applied 1: 1.1
         -> append after 1: 2.1",
    );
}

#[test]
fn a_full_block_and_a_lone_author_skip_the_gap_whose_end_is_then_ignored() {
    check_serving(
        "submit 1 1 1 1
         -> append after 0: 1.1
         start-gap
         applied
         -> applied 1: 1.1
         submit 1 2 1 1
         -> append after 1: 1.2
         start-gap
         applied
         -> applied 2: 1.2
         submit 2 1 127 1
         end-gap 0
         submit 2 128 1 1
         -> append after 2: 2.1 to 2.128: 128 events",
    );
}

#[test]
fn a_superseded_slot_appends_nothing_when_its_gap_ends() {
    check_serving(
        "submit 1 1 1 1
         -> append after 0: 1.1
         start-gap
         submit 2 1 1 1
         moved 8 other
         -> stopped: Superseded { epoch: 8 }
         end-gap 0",
    );
}
