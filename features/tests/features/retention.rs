//! Retention's floor: what it frees, what remains readable, and exactly-once requests across it.

use std::sync::Arc;

use features::privacy::Indexer;
use features::retention::Retention;
use features::server_api::batch::{self, Item};
use features::threads::Threads;
use features::{Host, feed};
use schema::client::RoomCommand;
use schema::event::Origin;
use schema::record::{
    Annotation, AuthorSpan, BackupHold, EXPIRED_REASON, ExpiredRange, HistoryRow, Key, MentionRow, Record, RetentionRow, RoomFloor,
    ThreadReplyRow,
};
use schema::rest::{Committed, UpdateRetention};
use schema::{Cmid, ErrorCode, Event, EventBody, RoomId, UserId};
use store::{Expect, Range, RecordsExt, Write};
use uuid::Uuid;

use crate::chat;
use crate::fixture::{self, Cluster, until};

/// The fixture creates rooms as this user.
const OWNER: UserId = UserId::from_bytes([1; 16]);
const MENTIONED: UserId = UserId::from_bytes([2; 16]);

struct Room {
    cluster: Cluster,
    id: RoomId,
    _folder: tempfile::TempDir,
}

fn post(text: &str) -> RoomCommand {
    RoomCommand::Post { text: text.into(), reply: None, origin: None }
}

impl Room {
    /// The second node owns nothing until `fail_over`.
    fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let store = crate::embedded(&folder);
        let cluster = Cluster::start(2, || fixture::store(store.clone()));
        Self { id: cluster.create_room(7), cluster, _folder: folder }
    }
    fn host(&self) -> &Host {
        &self.cluster.nodes[0].host
    }
    fn run<T>(&self, work: impl Future<Output = T>) -> T {
        self.cluster.nodes[0].runtime.block_on(work)
    }
    /// The request claims to know no event, like a client that has been away.
    fn send(&self, cmid: Cmid, command: RoomCommand) -> Result<Committed, ErrorCode> {
        self.run(self.host().submit(OWNER, self.id, cmid, command)).map_err(|rejected| rejected.code)
    }
    fn send_new(&self, command: RoomCommand) -> Committed {
        self.send(Cmid(Uuid::now_v7()), command).unwrap()
    }
    fn post_many(&self, count: usize) {
        for _ in 0..count / 100 {
            let items = (0..100).map(|_| Item::Submit { user: OWNER, room: self.id, cmid: None, command: post("secret") }).collect();
            assert_eq!(self.run(batch::run(self.host(), items)).failed, 0);
        }
    }
    fn start_retention(&self) -> Retention {
        let (host, runtime) = (self.host().clone(), &self.cluster.nodes[0].runtime);
        let retention = Retention::new(host.clone());
        runtime.spawn(feed::run(host.clone(), Indexer::new(host, retention.clone()), feed::Limits::default()));
        runtime.spawn(retention.clone().work());
        retention
    }
    fn set_max_age(&self, retention: &Retention, seconds: u32) {
        let update = UpdateRetention { max_age_s: Some(seconds), disappear_after_s: None };
        self.run(retention.update(OWNER, self.id, update)).unwrap();
    }
    fn history(&self) -> Vec<Arc<Event>> {
        let head = self.run(self.host().room(self.id)).unwrap().unwrap().head;
        self.run(self.host().events_unchecked(self.id, 1, head)).unwrap()
    }
    fn has_row(&self, key: Key) -> bool {
        self.run(self.host().records().get(key)).unwrap().is_some()
    }
    fn until_purged(&self, seq: u64) {
        until("the rows are purged", || {
            self.cluster.project();
            self.run(self.host().floor(self.id)).unwrap().through >= seq && !self.has_row(HistoryRow::key_of(self.id, seq))
        });
    }
    /// Expires the messages before `kept` without a floor. All events after the first must be messages.
    fn expire_as_earlier_release(&self, kept: u64) {
        self.run(self.host().delete_messages(self.id, &Vec::from_iter(2..kept), Some(EXPIRED_REASON))).unwrap();
        let expired = vec![ExpiredRange { after: 0, after_ordinal: 0, seq: kept - 1, ordinal: kept - 2 }];
        let row = RetentionRow { room: self.id, cursor: kept - 1, expired, ..RetentionRow::default() };
        self.run(self.host().records().store(&row, Expect::Absent)).unwrap();
    }
    fn fail_over(&mut self) {
        self.cluster.kill(0);
        self.cluster.assign([1; 4]);
    }
}

fn deleted(history: &[Arc<Event>]) -> Vec<u64> {
    history.iter().filter(|event| matches!(event.body, EventBody::Delete { .. })).filter_map(|event| event.body.target()).collect()
}

#[test]
fn a_maximum_age_that_the_server_sets_removes_earlier_messages() {
    let room = Room::new();
    room.post_many(100);
    let retention = room.start_retention();
    room.run(retention.limit_age(room.id, 1)).unwrap();
    room.until_purged(101);
}

#[test]
fn requests_stay_exactly_once_across_a_floor_and_a_failover() {
    let mut room = Room::new();
    let (sent, key, imported) = (Cmid(Uuid::now_v7()), features::derive_cmid(&[b"key".as_slice()]), Cmid::imported([9; 16]));
    room.send(sent, post("secret")).unwrap();
    let keyed = room.send(key, post("secret")).unwrap();
    let origin = Some(Origin { at: 5, thread: None });
    let import = room.send(imported, RoomCommand::Post { text: "secret".into(), reply: None, origin }).unwrap();
    room.post_many(100);
    let original = room.history();
    let retention = room.start_retention();
    room.set_max_age(&retention, 1);
    room.until_purged(104);
    room.set_max_age(&retention, 0);

    // The first owner remembers the requests, and the second has only the store.
    for is_first_owner in [true, false] {
        assert_eq!(room.send(sent, post("secret")), Err(ErrorCode::ExpiredId));
        assert_eq!(room.send(key, post("secret")), Ok(keyed.clone()));
        assert_eq!(room.send(Cmid(Uuid::now_v7()), RoomCommand::Pin { target: 2, on: true }), Err(ErrorCode::NotFound));
        if is_first_owner {
            room.cluster.project();
            room.fail_over();
        }
    }
    assert_eq!(room.send_new(post("first attempt")).ordinal, 104);

    // A replaced node projects the original events again.
    let late: Vec<Write> = original.iter().map(|event| Write::put(&HistoryRow(Event::clone(event)), event.seq)).collect();
    room.run(room.host().records().put_many(late)).unwrap();
    let history = room.history();
    assert!(!format!("{history:?}").contains("secret"));
    assert_eq!(room.run(room.host().messages_at_unchecked(room.id, &[2, 3])).unwrap().0, []);
    assert_eq!(history[0], original[0]);
    assert_eq!(history[import.seq as usize - 1].cmid, imported);
    assert!(history.iter().zip(&original).all(|(now, before)| (now.seq, now.ordinal) == (before.seq, before.ordinal)));
    assert!(history.windows(2).all(|pair| pair[0].at <= pair[1].at));
    assert_eq!(deleted(&history), Vec::from_iter(2..=104));
}

#[test]
fn old_messages_go_without_deletions_and_take_their_other_rows_along() {
    let room = Room::new();
    let first = room.send_new(post(&format!("secret <@{MENTIONED}>"))).seq;
    room.send_new(RoomCommand::Pin { target: first, on: true });
    room.post_many(12_600);
    let after = room.run(room.host().room(room.id)).unwrap().unwrap().head;
    let edit = room.send_new(RoomCommand::Edit { target: first, text: "secret edit".into() });
    assert_eq!(edit.seq, after + 1);
    room.cluster.project();
    let retention = room.start_retention();
    let span = AuthorSpan { user: OWNER, room: room.id, span: 1 };
    until("the author is indexed", || room.has_row(span.key()));
    let keys = [MentionRow::index_key(MENTIONED, room.id, first), Annotation::pin_key_of(room.id, first), span.key()];
    assert!(keys.iter().all(|key| room.has_row(key.clone())));
    room.set_max_age(&retention, 1);
    room.until_purged(edit.seq + 12_000 - 64);
    until("the other rows are purged", || keys.iter().all(|key| !room.has_row(key.clone())));

    let history = room.history();
    assert!(!format!("{history:?}").contains("secret"));
    let dropped: Vec<u64> = history.iter().flat_map(|event| room.run(room.host().dropped_messages(event)).unwrap()).collect();
    let deleted = deleted(&history);
    assert_eq!((dropped.len(), deleted.len()), (601, 12_000));
    assert_eq!([dropped, deleted].concat(), [first].into_iter().chain(4..=after).collect::<Vec<_>>());
    assert_eq!(room.run(room.host().records().scan(Range::all(Annotation::partition(room.id, first), 1))).unwrap(), []);
    assert!(room.has_row(span.bucket_start().key()), "erasure must still find the room");
}

#[test]
fn a_quiet_room_that_an_earlier_release_expired_gets_a_floor_below_its_first_message() {
    let room = Room::new();
    room.post_many(100);
    let kept = room.send_new(post("stays")).seq;
    room.expire_as_earlier_release(kept);
    // Without the feed, no message wakes the room.
    room.cluster.nodes[0].runtime.spawn(Retention::new(room.host().clone()).work());
    until("the floor rises", || room.run(room.host().floor(room.id)).unwrap().through > 0);
    assert_eq!(room.run(room.host().floor(room.id)).unwrap().through, kept - 1);
    assert_eq!(room.run(room.host().messages_at_unchecked(room.id, &[2, kept])).unwrap().0.len(), 1);
}

#[test]
fn a_floor_waits_for_the_online_backup_of_a_database() {
    let room = Room::new();
    room.post_many(100);
    let hold = BackupHold { until: features::now_ms() + 5_000 };
    room.run(room.host().records().store(&hold, Expect::Absent)).unwrap();
    room.set_max_age(&room.start_retention(), 1);
    room.until_purged(101);
    let first = room.history().iter().find_map(|event| RoomFloor::of(event)).unwrap();
    assert!(first.at >= hold.until);
}

#[test]
fn a_floor_keeps_the_reply_that_took_over_the_number_of_a_dropped_one() {
    let room = Room::new();
    let (node, threads) = (&room.cluster.nodes[0], Threads::new(room.host().clone()));
    let root = room.send_new(post("topic")).seq;
    let seq = chat::reply(node, OWNER, room.id, root);
    room.post_many(100);
    let kept = chat::reply(node, OWNER, room.id, root);
    // An interrupted batch numbered the first reply, which expired before the batch was repeated.
    let stale = ThreadReplyRow { room: room.id, root, number: 1, seq, deleted: false };
    let by_seq = ThreadReplyRow::key_by_seq(room.id, seq);
    room.run(room.host().records().put_many(vec![Write { key: by_seq.clone(), ..Write::put(&stale, 1) }])).unwrap();
    room.expire_as_earlier_release(kept);
    node.runtime.spawn(feed::run(room.host().clone(), threads.clone(), feed::Limits::default()));
    room.start_retention();
    until("the reply's rows are purged", || !room.has_row(by_seq.clone()));
    let (page, _) = room.run(threads.page(OWNER, (room.id, root), None, 10, false)).unwrap();
    assert_eq!(page.events.iter().map(|event| event.seq).collect::<Vec<_>>(), [kept]);
}
