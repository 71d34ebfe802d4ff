//! `resume` on a store whose tables have different ages, as in a database's online snapshot.

use std::collections::{BTreeMap, BTreeSet};

use actors::recovery::{Resumed, Resumption};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use schema::client::{RequestHeader, RoomCommand};
use schema::fate::Removal;
use schema::fold::RoomFold;
use schema::record::{AuthorSpan, DroppedEvents, DroppedRequests, ExpiredRange, FeedCursor, Marker, Record, RetentionRow, Table};
use schema::{Cmid, Event, InstallationId, Role, RoomId, RoomKind, RoomSettings, SlotId, UserId};
use store::recovery::{LostEvents, halt_key};
use store::sim::{Fault, SimCore};
use store::{Error, Expect, Journal, Records, RecordsExt, SimStore, Write};
use uuid::Uuid;

use super::recording::{Recording, commit, empty_journal, header_at_head, start, tables_with_text};
use crate::support::{TestNode, post, user};

/// A table, or `None` for the journal.
type Part = Option<Table>;

const JOURNAL: Part = None;
const HISTORY: Part = Some(Table::History);

/// Rooms that changed in many ways while a snapshot was taken.
struct Scenario {
    recording: Recording,
    /// The number of writes before the snapshot began.
    began: usize,
    /// The parts that changed during the snapshot.
    parts: BTreeSet<Part>,
    group: RoomId,
    keyed_request: RequestHeader,
    heads_before: BTreeMap<RoomId, u64>,
    events: BTreeMap<RoomId, Vec<Event>>,
}

pub async fn events_of(node: &TestNode, room: RoomId) -> Vec<Event> {
    node.node.reader().page_after(room, 0, 1_000).await.unwrap().map_or_else(Vec::new, |page| page.events)
}

pub fn create(kind: RoomKind, workspace: Option<RoomId>, members: &[UserId]) -> RoomCommand {
    let name = if kind == RoomKind::Direct { "" } else { "name" }.into();
    RoomCommand::Create { kind, settings: RoomSettings { name, workspace, ..RoomSettings::default() }, members: members.to_vec() }
}

pub fn rename(name: &str) -> RoomCommand {
    RoomCommand::Settings { settings: RoomSettings { name: name.into(), ..RoomSettings::default() } }
}

/// Drops the room's first message, as retention does.
pub async fn expire_first_message(node: &TestNode, room: RoomId) {
    let events = node.node.reader().events(room, 1, 2).await.unwrap();
    let mut described = DroppedEvents { room, ..DroppedEvents::default() };
    let mut requests = DroppedRequests { room, ..DroppedRequests::default() };
    described.append(&events);
    requests.append(&events);
    node.store.put_many(vec![Write::put(&described, 2), Write::put(&requests, 2)]).await.unwrap();
    let seq = commit(node, UserId::SYSTEM, room, RoomCommand::DropHistory { through: 2, ordinal: 1 }).await;
    node.node.flush().await.unwrap();
    assert!(node.node.reader().purge_dropped(room, seq, 0, 2).await.unwrap());
}

impl Scenario {
    async fn record() -> Self {
        let (recording, node) = Recording::start().await;
        let owner = user(1);
        let group = node.create_group(owner, &[user(2), user(3)]).await;
        let expiring = node.create_group(owner, &[]).await;
        let workspace = RoomId(Uuid::now_v7());
        commit(&node, owner, workspace, create(RoomKind::Workspace, None, &[])).await;
        for (room, text) in [(group, "secret"), (expiring, "outdated")] {
            commit(&node, owner, room, post(text)).await;
            commit(&node, owner, room, RoomCommand::Edit { target: 2, text: format!("{text} edit") }).await;
            commit(&node, owner, room, post("kept")).await;
        }
        node.node.flush().await.unwrap();
        let started = recording.now();

        let keyed_request = RequestHeader { cmid: Cmid(Uuid::new_v8([7; 16])), ..header_at_head(&node, group).await };
        node.execute(owner, keyed_request, post("keyed")).await.unwrap();
        for command in [
            post(&format!("hello <@{}>", user(2))),
            RoomCommand::Invite { user: user(4) },
            RoomCommand::Role { user: user(2), role: Role::Moderator },
            RoomCommand::Pin { target: 4, on: true },
            RoomCommand::Delete { target: 2, reason: None },
            rename("during"),
            post("late"),
            RoomCommand::Kick { user: user(3) },
        ] {
            commit(&node, owner, group, command).await;
            node.node.flush().await.unwrap();
        }
        node.store.raise(&Marker { user: user(2), room: group, seq: 12, ordinal: 5 }, 12).await.unwrap();
        let cursor = FeedCursor { consumer: "test".into(), slot: SlotId(0), room: group, seq: 13 };
        node.store.put_many(vec![Write::put(&cursor, cursor.seq)]).await.unwrap();
        let direct = RoomId::direct(owner, user(2));
        let channel = RoomId(Uuid::now_v7());
        commit(&node, owner, direct, create(RoomKind::Direct, None, &[user(2)])).await;
        commit(&node, owner, direct, post("direct")).await;
        commit(&node, owner, channel, create(RoomKind::Channel, Some(workspace), &[])).await;
        expire_first_message(&node, expiring).await;

        let mut events = BTreeMap::new();
        for room in [group, expiring, workspace, direct, channel] {
            events.insert(room, events_of(&node, room).await);
        }
        let parts = parking_lot::Mutex::new(BTreeSet::new());
        recording.replay(|time, key| time >= started && parts.lock().insert(key.map(|key| key.table)));
        let heads_before = BTreeMap::from([(group, 4), (expiring, 4), (workspace, 1)]);
        Self { recording, began: started, parts: parts.into_inner(), group, keyed_request, heads_before, events }
    }

    /// The `new` parts are from the end of the snapshot, and the others from its beginning.
    fn snapshot(&self, new: &BTreeSet<Part>) -> SimStore {
        self.recording.replay(|time, key| time < self.began || new.contains(&key.map(|key| key.table)))
    }

    /// `new` are the parts that are known to have every write.
    async fn verify(&self, store: &SimStore, resumed: &Resumed, new: &BTreeSet<Part>) {
        let has_events = new.contains(&JOURNAL) || new.contains(&HISTORY);
        let knows = |table| has_events || new.contains(&Some(table));
        let node = start(store).await;
        for (room, original) in &self.events {
            let events = events_of(&node, *room).await;
            let head_before = self.heads_before.get(room).copied().unwrap_or(0);
            assert!(events.len() as u64 >= head_before);
            assert!(events.len() >= original.len() || !knows(Table::RoomHeads), "a known seq would be used again");
            assert!(events.is_sorted_by_key(|event| event.ordinal));
            let is_lost = |seq| resumed.lost_events.iter().any(|lost| lost.room == *room && (lost.first..=lost.last).contains(&seq));
            for (event, original) in events.iter().zip(original).filter(|(_, original)| original.body.is_message()) {
                let may_be_lost = !has_events && event.seq > head_before;
                let is_filler = event.user == UserId::SYSTEM && event.seq == events.len() as u64;
                assert!(event == original || (may_be_lost && (is_lost(event.seq) || is_filler)), "{event:?} replaced {original:?}");
            }
            assert_members_agree(&node, *room).await;
        }
        if has_events {
            assert_eq!(events_of(&node, self.group).await, self.events[&self.group]);
            assert_eq!(node.node.reader().pinned_seqs(self.group, 10).await.unwrap(), [4]);
        }
        let is_member = node.node.role(self.group, user(3)).await.unwrap().is_some();
        assert!(!is_member || !(knows(Table::Members) || knows(Table::RoomList)), "a removed member is back");
        assert!(!is_member || !knows(Table::Removals) || resumed.uncertain_members.contains(&self.group));
        assert!(!knows(Table::Annotations) || tables_with_text(store, "secret").is_empty(), "deleted text is back");
        assert!(!knows(Table::Rooms) || tables_with_text(store, "outdated").is_empty(), "expired text is back");
        assert!(!knows(Table::FeedCursors) || node.node.head(self.group).await.unwrap() >= 13, "a consumer would skip new events");
        assert!(!knows(Table::Markers) || node.node.head(self.group).await.unwrap() >= 12, "new messages would count as read");
        assert!(store.get(AuthorSpan { user: user(1), room: self.group, span: 0 }.key()).await.unwrap().is_some());
        self.verify_new_events(&node, is_member).await;
    }

    /// No row of a lost event beats the rows of new ones.
    async fn verify_new_events(&self, node: &TestNode, is_member: bool) {
        if !is_member {
            commit(node, user(1), self.group, RoomCommand::Invite { user: user(3) }).await;
        }
        commit(node, user(1), self.group, RoomCommand::Kick { user: user(2) }).await;
        commit(node, user(1), self.group, rename("after")).await;
        node.execute(user(1), self.keyed_request, post("keyed")).await.unwrap();
        let direct = RoomId::direct(user(1), user(2));
        commit(node, user(2), direct, create(RoomKind::Direct, None, &[user(1)])).await;
        let seq = commit(node, user(2), direct, post("after")).await;
        node.node.flush().await.unwrap();

        let node = start(&node.store).await;
        assert_eq!(node.node.head(direct).await, Ok(seq));
        assert_eq!(node.node.reader().view(self.group).await.unwrap().unwrap().settings.name, "after");
        assert_eq!(events_of(&node, self.group).await.iter().filter(|event| event.cmid == self.keyed_request.cmid).count(), 1);
        assert_members_agree(&node, self.group).await;
        assert_members_agree(&node, direct).await;
    }
}

/// History, the room's members, its size and the users' room lists say the same.
async fn assert_members_agree(node: &TestNode, room: RoomId) {
    let reader = node.node.reader();
    let fold = RoomFold::of(room, &events_of(node, room).await);
    let members: BTreeMap<UserId, Role> = fold.members.into_iter().filter_map(|(user, role)| Some((user, role?))).collect();
    assert_eq!(BTreeMap::from_iter(reader.members(room, None, 100).await.unwrap()), members);
    assert_eq!(reader.view(room).await.unwrap().map_or(0, |view| view.members as usize), members.len());
    for user in (1..=4).map(user) {
        assert_eq!(reader.rooms_of(user).await.unwrap().get(&room).map(|(role, _)| role), members.get(&user));
    }
}

async fn resume(store: &SimStore) -> Result<Resumed, Error> {
    store.with(SimCore::restart);
    Resumption { journal: store, records: store, epoch: store.grant() << 16, keeps_edit_history: true, on_progress: &|_, _, _| {} }
        .run()
        .await
}

#[tokio::test(start_paused = true)]
async fn each_table_may_be_older_or_newer_than_the_rest() {
    let scenario = Scenario::record().await;
    assert!(scenario.parts.len() >= 17, "{:?}", scenario.parts);
    for part in &scenario.parts {
        for (is_newer, is_trimmed) in [(false, false), (false, true), (true, false), (true, true)] {
            println!("{part:?}, newer: {is_newer}, trimmed: {is_trimmed}");
            let mut new: BTreeSet<Part> = scenario.parts.iter().copied().filter(|other| (other == part) == is_newer).collect();
            let store = scenario.snapshot(&new);
            if is_trimmed {
                empty_journal(&store);
                new.remove(&JOURNAL);
            }
            scenario.verify(&store, &resume(&store).await.unwrap(), &new).await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn every_table_may_have_its_own_age() {
    let scenario = Scenario::record().await;
    let ended = scenario.recording.now();
    for seed in 0..60 {
        let mut random = StdRng::seed_from_u64(seed);
        let ages: BTreeMap<Part, usize> =
            scenario.parts.iter().map(|part| (*part, random.random_range(scenario.began..ended + 10))).collect();
        println!("seed {seed}: {ages:?}");
        let store = scenario.recording.replay(|time, key| ages.get(&key.map(|key| key.table)).is_none_or(|age| time < *age));
        let new = ages.iter().filter(|(_, age)| **age >= ended).map(|(part, _)| *part).collect();
        scenario.verify(&store, &resume(&store).await.unwrap(), &new).await;
    }
}

#[tokio::test(start_paused = true)]
async fn it_can_be_interrupted_at_any_write_and_repeated() {
    let scenario = Scenario::record().await;
    let new = BTreeSet::from([Table::Members, Table::Annotations, Table::Rooms, Table::RequestKeys].map(Some));
    for allowed in 1.. {
        println!("after {allowed} writes");
        let store = scenario.snapshot(&new);
        let mut writes = 0..allowed;
        store.set_faults(move |_| if writes.next().is_some() { Fault::None } else { Fault::ReadOnly });
        let first = resume(&store).await;
        store.set_faults(|_| Fault::None);
        assert!(store.get(halt_key(InstallationId::default())).await.unwrap().is_some());
        let second = resume(&store).await.unwrap();
        scenario.verify(&store, first.as_ref().unwrap_or(&second), &new).await;
        if first.is_ok() {
            return assert_eq!(second.lost_events, []);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_read_marker_counts_as_evidence_only_near_the_head() {
    let (_, node) = Recording::start().await;
    let room = node.create_group(user(1), &[user(2)]).await;
    for (user, seq) in [(user(1), 3), (user(2), 1 << 30)] {
        node.store.raise(&Marker { user, room, seq, ordinal: 2 }, seq).await.unwrap();
    }
    assert_eq!(resume(&node.store).await.unwrap().lost_events, [LostEvents { room, first: 2, last: 3 }]);
}

#[tokio::test(start_paused = true)]
async fn an_older_table_loses_the_text_that_was_redacted_without_an_event() {
    let (recording, node) = Recording::start().await;
    let room = node.create_group(user(1), &[user(2)]).await;
    let target = commit(&node, user(2), room, post("message")).await;
    commit(&node, user(1), room, RoomCommand::Delete { target, reason: Some("secret".into()) }).await;
    commit(&node, user(1), room, rename("secret")).await;
    node.node.flush().await.unwrap();
    let started = recording.now();
    let events = events_of(&node, room).await;
    let redacted = events.iter().filter_map(|event| Some((event, event.redacted(Removal::RoomDeletion)?)));
    node.node.reader().redact(redacted.collect()).await.unwrap();

    let store = recording.replay(|time, key| time < started || key.map(|key| key.table) == HISTORY);
    assert_eq!(tables_with_text(&store, "secret"), [Table::Annotations, Table::RoomSettings]);
    resume(&store).await.unwrap();
    assert_eq!(tables_with_text(&store, "secret"), []);
}

#[tokio::test(start_paused = true)]
async fn messages_that_only_retention_knows_as_expired_are_erased() {
    let (_, node) = Recording::start().await;
    let room = node.create_group(user(1), &[]).await;
    for command in [post("secret"), post("kept"), RoomCommand::Edit { target: 2, text: "secret edit".into() }] {
        commit(&node, user(1), room, command).await;
    }
    let expired = vec![ExpiredRange { after: 1, after_ordinal: 0, seq: 2, ordinal: 1 }];
    node.store.store(&RetentionRow { room, expired, pending: Some((2, 2)), ..RetentionRow::default() }, Expect::Absent).await.unwrap();
    resume(&node.store).await.unwrap();
    assert_eq!(tables_with_text(&node.store, "secret"), []);
    assert_eq!(tables_with_text(&node.store, "kept"), [Table::History]);
}
