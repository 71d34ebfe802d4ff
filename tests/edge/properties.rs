//! Property tests: the parser is independent of input splits, and the outbox respects its limits and loses nothing silently.

use std::collections::BTreeMap;
use std::io::IoSlice;

use bytes::Bytes;
use hubbub_edge::heartbeat::Tick;
use hubbub_edge::outbox::{Chunk, Class, Effects, Outbox, OutboxLimits};
use proptest::prelude::*;

use crate::edge::frames::{cases, echo};
use crate::support::ws_client::frame;

proptest! {
    #[test]
    fn any_split_of_arbitrary_frames_gives_the_same_messages(
        frames in prop::collection::vec((0u8..=255, prop::collection::vec(any::<u8>(), 0..200)), 0..12),
        mut cuts in prop::collection::vec(0usize..3000, 0..20),
    ) {
        let bytes: Vec<u8> = frames.iter().flat_map(|(first, body)| frame(*first, body)).collect();
        check_splits(&bytes, &mut cuts);
    }

    #[test]
    fn any_split_of_valid_frames_gives_the_same_messages(
        bodies in prop::collection::vec((any::<bool>(), "\\PC{0,80}"), 1..20),
        mut cuts in prop::collection::vec(0usize..3000, 0..20),
    ) {
        let mut open = false;
        let mut bytes = Vec::new();
        for (fin, body) in &bodies {
            let first = if open { 0x00 } else { 0x01 } | if *fin { 0x80 } else { 0x00 };
            open = !fin;
            bytes.extend(frame(first, body.as_bytes()));
        }
        check_splits(&bytes, &mut cuts);
    }

    #[test]
    fn any_split_of_the_table_cases_gives_the_same_messages(case in 0usize..120, mut cuts in prop::collection::vec(0usize..70_000, 0..10)) {
        check_splits(&cases()[case].bytes, &mut cuts);
    }
}

fn check_splits(bytes: &[u8], cuts: &mut Vec<usize>) {
    cuts.iter_mut().for_each(|cut| *cut = (*cut).min(bytes.len()));
    cuts.extend([0, bytes.len()]);
    cuts.sort_unstable();
    let pieces = cuts.windows(2).map(|ends| &bytes[ends[0]..ends[1]]);
    assert_eq!(echo(pieces), echo([bytes].into_iter()));
}

#[derive(Clone, Debug)]
enum Step {
    Event { room: u32, bytes: usize },
    Ephemeral { bytes: usize },
    Response { bytes: usize },
    Read { bytes: usize },
    Page { room: u32 },
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        4 => (0u32..3, 1usize..400).prop_map(|(room, bytes)| Step::Event { room, bytes }),
        2 => (1usize..200).prop_map(|bytes| Step::Ephemeral { bytes }),
        1 => (1usize..400).prop_map(|bytes| Step::Response { bytes }),
        2 => (1usize..1500).prop_map(|bytes| Step::Read { bytes }),
        1 => (0u32..3).prop_map(|room| Step::Page { room }),
    ]
}

const LIMITS: OutboxLimits = OutboxLimits { bytes_max: 2_000, frames_max: 32 };

/// Each room's head, and the heads that were reported with `behind`.
#[derive(Default)]
struct Rooms {
    heads: BTreeMap<u32, u64>,
    behind: BTreeMap<u32, u64>,
}

proptest! {
    #[test]
    fn outbox_respects_its_limits_and_queues_or_reports_every_event(steps in prop::collection::vec(step(), 1..200)) {
        let mut outbox = Outbox::new(Tick(0), false);
        let mut rooms = Rooms::default();
        for step in steps {
            let mut effects = Effects::default();
            let chunk = |bytes: usize, class| Chunk { bytes: Bytes::from(vec![0; bytes]), frames: 1, class };
            let pushed = match step {
                Step::Event { room, bytes } => {
                    let head = rooms.heads.entry(room).or_default();
                    *head += 1;
                    let before = outbox.bytes();
                    let pushed = outbox.push(chunk(bytes, Class::Durable { room, head: *head }), &LIMITS, &mut effects);
                    let is_reported = rooms.behind.contains_key(&room) || effects.behind.iter().any(|(of, _)| *of == room);
                    prop_assert!(outbox.bytes() > before || is_reported || effects.ephemerals_dropped > 0, "an event is queued, or its room is behind");
                    pushed
                }
                Step::Ephemeral { bytes } => outbox.push(chunk(bytes, Class::Ephemeral), &LIMITS, &mut effects),
                Step::Response { bytes } => outbox.push(chunk(bytes, Class::Direct), &LIMITS, &mut effects),
                Step::Read { bytes } => {
                    let mut slices = [IoSlice::new(&[]); 8];
                    let filled = outbox.slices(&mut slices);
                    let offered: usize = slices[..filled].iter().map(|slice| slice.len()).sum();
                    outbox.advance(bytes.min(offered), Tick(1));
                    Ok(())
                }
                Step::Page { room } => {
                    let head = *rooms.heads.entry(room).or_default();
                    outbox.page(room, head, head, &mut effects);
                    prop_assert!(effects.behind.is_empty(), "a page up to the head ends pull mode");
                    rooms.behind.remove(&room);
                    Ok(())
                }
            };
            for (room, head) in &effects.behind {
                prop_assert!(*head <= rooms.heads[room]);
                prop_assert_eq!(rooms.behind.insert(*room, *head), None, "behind is sent once");
            }
            prop_assert!(outbox.bytes() <= LIMITS.bytes_max, "{} bytes", outbox.bytes());
            prop_assert!(outbox.frames() <= LIMITS.frames_max);
            if pushed.is_err() {
                break;
            }
        }
    }
}

#[test]
fn outbox_discards_whatever_follows_the_close_frame() {
    let chunk = |text: &'static str| Chunk { bytes: Bytes::from(text), frames: 1, class: Class::Direct };
    let mut outbox = Outbox::new(Tick(0), false);
    outbox.prepare_close(false);
    outbox.push_last(chunk("close"));

    let mut effects = Effects::default();
    outbox.push(chunk("response"), &LIMITS, &mut effects).unwrap();
    outbox.push_notice(chunk("behind"), &LIMITS, &mut effects).unwrap();
    outbox.prepare_close(true);
    outbox.push_last(chunk("second close"));

    let mut slices = [IoSlice::new(&[]); 8];
    assert_eq!(outbox.slices(&mut slices), 1);
    assert_eq!(&*slices[0], b"close");
}

#[test]
fn a_page_displaces_events_but_not_responses() {
    let chunk = |bytes: usize, class| Chunk { bytes: Bytes::from(vec![0; bytes]), frames: 1, class };
    let mut outbox = Outbox::new(Tick(0), false);
    let mut effects = Effects::default();
    outbox.push(chunk(1_000, Class::Durable { room: 1, head: 7 }), &LIMITS, &mut effects).unwrap();
    assert!(outbox.try_push_page(chunk(1_000, Class::Direct), &LIMITS, &mut effects));
    assert_eq!(std::mem::take(&mut effects.behind), [(1, 7)]);

    outbox.push(chunk(500, Class::Durable { room: 2, head: 1 }), &LIMITS, &mut effects).unwrap();
    assert!(!outbox.try_push_page(chunk(1_000, Class::Direct), &LIMITS, &mut effects));
    assert_eq!((outbox.bytes(), outbox.response_bytes(), effects), (1_500, 1_000, Effects::default()));
}
