//! The order, size and pace of batches.

use futures_util::FutureExt;
use parking_lot::Mutex;
use schema::{Cmid, EventBody};

use super::*;

/// Records the seqs of each batch, and a takeover as an empty one.
#[derive(Default)]
struct Recorder(Mutex<Vec<Vec<u64>>>);

impl BatchListener for Recorder {
    fn committed(&self, _: Instant, events: &[(SlotId, Arc<Event>)]) {
        self.0.lock().push(events.iter().map(|(_, event)| event.seq).collect());
    }

    fn opened(&self, _: SlotId) {
        self.0.lock().push(Vec::new());
    }
}

fn commit(commits: &Commits, seq: u64) {
    let (room, user, cmid) = (RoomId::default(), UserId::default(), Cmid::default());
    let events = [Arc::new(Event { room, seq, ordinal: seq, at: seq, user, cmid, body: EventBody::Erased })];
    commits.notify(|listener| listener.committed(SlotId(0), &events));
}

fn subscribe(commits: &Commits) -> Arc<Recorder> {
    let recorder = Arc::<Recorder>::default();
    commits.subscribe_batched(Arc::<Recorder>::downgrade(&recorder));
    recorder
}

#[test]
fn a_listener_gets_later_commits_in_batches_and_in_order_with_takeovers() {
    let commits = Commits::default();
    commit(&commits, 1);
    let recorder = subscribe(&commits);
    (2..=3).for_each(|seq| commit(&commits, seq));
    commits.notify(|listener| listener.opened(SlotId(0)));
    commit(&commits, 4);
    commits.drain();
    commits.drain();
    assert_eq!(*recorder.0.lock(), [vec![2, 3], vec![], vec![4]]);
}

#[test]
fn the_commit_that_fills_the_queue_drains_it() {
    let (commits, seqs) = (Commits::default(), Vec::from_iter(1..=QUEUE_EVENTS_MAX as u64));
    let recorder = subscribe(&commits);
    seqs.iter().for_each(|seq| commit(&commits, *seq));
    assert_eq!(*recorder.0.lock(), [seqs]);
}

#[test]
fn a_waiter_checks_its_condition_after_a_drain() {
    let commits = Commits::default();
    let recorder = subscribe(&commits);
    let mut waiter = Box::pin(commits.wait_until(|| !recorder.0.lock().is_empty()));
    assert_eq!((&mut waiter).now_or_never(), None);
    commit(&commits, 1);
    commits.drain();
    assert_eq!(waiter.now_or_never(), Some(()));
}

#[test]
fn only_sustained_traffic_is_delayed() {
    let now = Instant::now();
    let mut pacer = Pacer::new(now);
    assert!((0..DRAIN_BURST).all(|_| pacer.delay(now).is_none()));
    assert_eq!(pacer.delay(now), Some(now + DRAIN_INTERVAL));
    assert_eq!(pacer.delay(now + DRAIN_INTERVAL), Some(now + DRAIN_INTERVAL * 2));
    assert_eq!(pacer.delay(now + DRAIN_INTERVAL * 3), None);
}
