//! What a push costs in the store, and that its caches and its missing job lose nothing.

use std::io::{BufRead, BufReader, Read, Write as _};
use std::net::TcpListener;
use std::sync::Arc;
use std::sync::atomic::{AtomicU16, AtomicUsize, Ordering::SeqCst};

use aws_lc_rs::agreement::{ECDH_P256, PrivateKey};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use cluster::{Kind, slot_of};
use features::notify::Notifier;
use features::{jobs, now_ms};
use schema::client::RoomCommand;
use schema::record::{FeedCursor, JobMigration, Login, Marker, NOTIFY_WEEK_MS, OutcomeRow, Table};
use schema::rest::{NotifyOutcome, NotifyReason, PushStatus};
use schema::{DeviceId, LoginId, RoomId, UserId};
use serde_json::json;
use store::{Expect, Range, RecordsExt, Write};
use tokio::task::JoinSet;

use crate::chat::{self, user};
use crate::counting::Counting;
use crate::fixture::{Cluster, Process, SLOTS, until};

const ANN: UserId = UserId::from_bytes([1; 16]);
const BOB: UserId = UserId::from_bytes([2; 16]);
/// The status with which the service never answers.
const HANG: u16 = 0;

struct Service {
    url: String,
    status: AtomicU16,
    requests: AtomicUsize,
}

impl Service {
    fn start(status: u16) -> Arc<Self> {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}/push", listener.local_addr().unwrap());
        let service = Arc::new(Self { url, status: status.into(), requests: 0.into() });
        let served = service.clone();
        std::thread::spawn(move || served.serve(&listener));
        service
    }

    fn serve(&self, listener: &TcpListener) {
        let mut unanswered = Vec::new();
        for mut stream in listener.incoming().flatten() {
            let mut reader = BufReader::new(&stream);
            let head: Vec<String> = reader.by_ref().lines().map_while(Result::ok).take_while(|line| !line.is_empty()).collect();
            let length: Option<usize> = head.iter().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
            let _ = reader.read_exact(&mut vec![0; length.unwrap_or(0)]);
            let status = self.status.load(SeqCst);
            self.requests.fetch_add(1, SeqCst);
            if status == HANG {
                unanswered.push(stream);
            } else {
                let _ = write!(stream, "HTTP/1.1 {status} Status\r\ncontent-length: 0\r\nconnection: close\r\n\r\n");
            }
        }
    }
}

/// Two nodes that exchange no notices. The first owns every slot.
struct World {
    notifiers: Vec<Arc<Notifier>>,
    _tasks: JoinSet<()>,
    cluster: Cluster,
    counting: Arc<Counting>,
    _folder: tempfile::TempDir,
}

impl World {
    fn start() -> Self {
        let (folder, mut tasks) = (tempfile::tempdir().unwrap(), JoinSet::new());
        let counting = Counting::new(crate::embedded(&folder));
        let cluster = Cluster::with_manual_projection(2, || counting.store());
        let notifiers = cluster.nodes.iter().map(|node| crate::notify::start(node, &mut tasks)).collect();
        Self { notifiers, _tasks: tasks, cluster, counting, _folder: folder }
    }

    fn node(&self) -> &Process {
        &self.cluster.nodes[0]
    }

    fn store_login(&self, user: UserId, revoked: bool) -> LoginId {
        let login = Login {
            user,
            id: LoginId(user.0),
            device: DeviceId(user.0),
            label: String::new(),
            address: String::new(),
            created_at: 0,
            last_used: 0,
            expires_at: u64::MAX,
            token_hash: [0; 32],
            rotation: 0,
            revoked,
            previous: None,
            from_provider: None,
            keeps_keys: false,
        };
        self.node().runtime.block_on(self.node().host.records().store(&login, Expect::Any)).unwrap();
        login.id
    }

    /// Returns the subscription's ID.
    fn subscribe(&self, user: UserId, service: &Service) -> String {
        let key = PrivateKey::generate(&ECDH_P256).unwrap().compute_public_key().unwrap();
        let point: &[u8] = key.as_ref();
        let keys = json!({ "p256dh": URL_SAFE_NO_PAD.encode(point), "auth": URL_SAFE_NO_PAD.encode([7_u8; 16]) });
        let request = serde_json::from_value(json!({ "endpoint": format!("{}?{user}", service.url), "keys": keys })).unwrap();
        let login = self.store_login(user, false);
        self.node().runtime.block_on(self.notifiers[0].add_subscription(user, login, None, request)).unwrap().id
    }

    /// Reads past the counter.
    fn until_outcome(&self, user: UserId, room: RoomId, seq: u64, is_expected: impl Fn(&OutcomeRow) -> bool) {
        let range = Range::all(OutcomeRow::key_of(user, now_ms() / NOTIFY_WEEK_MS, room, seq, ""), 1_000);
        until("the outcome is stored", || {
            let rows = self.node().runtime.block_on(self.counting.inner.list::<OutcomeRow>(range.clone())).unwrap();
            rows.iter().any(|(row, _)| (row.room, row.seq) == (room, seq) && is_expected(row))
        });
    }

    fn until_status(&self, user: UserId, room: RoomId, seq: u64, status: PushStatus) {
        self.until_outcome(user, room, seq, |row| row.delivery.as_ref().is_some_and(|delivery| delivery.status == status));
    }

    /// `node` indexes the notifiers, and only that node hears of the report.
    fn report(&self, node: usize, user: UserId, active: bool) {
        self.node().runtime.block_on(self.notifiers[node].report_attention(user, LoginId(user.0), active)).unwrap();
    }

    fn explain(&self, user: UserId, room: RoomId, seq: u64) -> (NotifyOutcome, NotifyReason) {
        let explanation = self.node().runtime.block_on(self.notifiers[0].explain(user, room, seq)).unwrap();
        (explanation.outcome, explanation.reason)
    }

    fn stored_cursor(&self, room: RoomId) -> Option<u64> {
        let key = FeedCursor::key_of("notify", slot_of(Kind::Room, room.as_bytes(), SLOTS), room);
        self.node().runtime.block_on(self.counting.inner.fetch::<FeedCursor>(key)).unwrap().map(|(cursor, _)| cursor.seq)
    }

    /// Holds an ordinary message and a mention for `BOB`, until the feed has stored its cursors.
    fn hold_past_a_checkpoint(&self, service: &Service) -> (RoomId, [u64; 2]) {
        self.subscribe(BOB, service);
        self.report(0, BOB, true);
        let room = chat::direct(self.node(), ANN, BOB);
        let seqs = ["hello".to_owned(), format!("<@{BOB}>")].map(|text| chat::post(self.node(), ANN, room, &text));
        self.cluster.settle("notify");
        let later_room = chat::direct(self.node(), ANN, user(9));
        until("the cursors are stored", || self.stored_cursor(later_room).is_some());
        assert_eq!((self.stored_cursor(room), service.requests.load(SeqCst)), (Some(seqs[0] - 1), 0));
        (room, seqs)
    }

    fn push(&self, user: UserId, room: RoomId) {
        self.until_status(user, room, chat::post(self.node(), ANN, room, "hello"), PushStatus::Sent);
    }
}

#[test]
fn a_prompt_push_costs_one_write_and_no_job() {
    const MESSAGES: usize = 20;
    let (world, service) = (World::start(), Service::start(201));
    world.subscribe(BOB, &service);
    let room = chat::direct(world.node(), ANN, BOB);
    world.push(BOB, room);
    world.cluster.settle("notify");
    let migration = || world.node().runtime.block_on(world.counting.inner.fetch::<JobMigration>(JobMigration::key_of())).unwrap();
    until("the job migration at start-up is done", || migration().is_some_and(|(state, _)| state.is_done));
    world.counting.take();
    (0..MESSAGES).for_each(|_| world.push(BOB, room));

    let mut counts = world.counting.take();
    // Idle job workers poll and move their cursors.
    counts.reads.retain(|table| !table.name().starts_with("Job"));
    counts.conditional.retain(|table| !table.name().ends_with("Cursors"));
    counts.writes.retain(|table| table.name().starts_with("Notify"));
    assert_eq!(counts.conditional, []);
    assert_eq!(counts.writes, [Table::NotifyOutcomes; MESSAGES]);
    assert!(counts.reads.len() <= 3 * MESSAGES, "{:?}", counts.reads);
    assert_eq!(service.requests.load(SeqCst), MESSAGES + 1);
}

#[test]
fn a_push_that_is_alone_in_its_room_stays_within_its_budget() {
    const ROOMS: usize = 10;
    let (world, service) = (World::start(), Service::start(201));
    let mut rooms = Vec::new();
    for recipient in (10..).take(ROOMS).map(user) {
        world.subscribe(recipient, &service);
        rooms.push((recipient, chat::direct(world.node(), ANN, recipient)));
    }
    let round = || {
        world.cluster.settle("notify");
        world.counting.take();
        rooms.iter().for_each(|(recipient, room)| world.push(*recipient, *room));
        world.cluster.project();
        let mut counts = world.counting.take();
        // Whether the room itself is read depends on when it is projected, and cursors are stored on a timer.
        let recipient_tables = [Table::Statuses, Table::Logins, Table::Members];
        counts.reads.retain(|table| table.name().starts_with("Notify") || recipient_tables.contains(table));
        // The message's own rows are not a cost of its push.
        let projected = [Table::RequestKeys, Table::History, Table::RoomHeads, Table::Watermarks];
        counts.writes.retain(|table| !table.name().ends_with("Cursors") && !projected.contains(table));
        counts
    };
    let (first, second) = (round(), round());
    let slack = ROOMS / 2;
    assert!(first.reads.len() <= 7 * ROOMS + slack, "{first:?}");
    assert!(second.reads.len() <= 2 * ROOMS + slack, "{second:?}");
    assert!(second.writes.len() <= ROOMS + slack, "{second:?}");
}

#[test]
fn an_unsubscription_or_sign_out_on_another_node_stops_the_next_push() {
    let (world, service, cy) = (World::start(), Service::start(201), user(3));
    let (id, _) = (world.subscribe(BOB, &service), world.subscribe(cy, &service));
    let rooms = [BOB, cy].map(|user| (user, chat::direct(world.node(), ANN, user)));
    rooms.iter().for_each(|(user, room)| world.push(*user, *room));

    let (runtime, notifier) = (&world.cluster.nodes[1].runtime, &world.notifiers[1]);
    runtime.block_on(notifier.unsubscribe(BOB, &id)).unwrap();
    world.store_login(cy, true);
    runtime.block_on(notifier.signed_out(cy));
    for (user, room) in rooms {
        let seq = chat::post(world.node(), ANN, room, &format!("<@{user}>"));
        world.until_outcome(user, room, seq, |row| row.reason == NotifyReason::NoDevice);
    }
    assert_eq!(service.requests.load(SeqCst), 2);
}

#[test]
fn a_removed_member_gets_no_push() {
    let (world, service) = (World::start(), Service::start(201));
    world.subscribe(BOB, &service);
    let (node, direct) = (world.node(), chat::direct(world.node(), ANN, BOB));
    for is_projected in [false, true] {
        let room = chat::group(node, ANN, vec![BOB]);
        world.push(BOB, room);
        chat::submit(node, ANN, room, RoomCommand::Kick { user: BOB });
        if is_projected {
            world.cluster.project();
        }
        chat::post(node, ANN, room, &format!("<@{BOB}>"));
        world.cluster.settle("notify");
    }
    world.push(BOB, direct);
    assert_eq!(service.requests.load(SeqCst), 3);
}

#[test]
fn a_push_in_flight_is_repeated_after_a_kill() {
    let (mut world, service) = (World::start(), Service::start(HANG));
    world.subscribe(BOB, &service);
    let room = chat::direct(world.node(), ANN, BOB);
    let seq = chat::post(world.node(), ANN, room, "hello");
    until("the push is in flight", || service.requests.load(SeqCst) == 1);
    world.cluster.kill(0);
    service.status.store(201, SeqCst);
    world.cluster.assign([1; 4]);
    world.until_status(BOB, room, seq, PushStatus::Sent);
}

#[test]
fn slow_and_failed_pushes_get_jobs_and_delay_no_other_room() {
    let (world, [slow, failing, healthy]) = (World::start(), [HANG, 503, 201].map(Service::start));
    let (cy, dee) = (user(3), user(4));
    for (user, service) in [(BOB, &slow), (cy, &failing), (dee, &healthy)] {
        world.subscribe(user, service);
    }
    let [stuck, failed, other] = [BOB, cy, dee].map(|user| chat::direct(world.node(), ANN, user));
    let seqs: Vec<u64> = (0..20).map(|_| chat::post(world.node(), ANN, stuck, "hello")).collect();
    until("all are in flight at once", || slow.requests.load(SeqCst) >= seqs.len());
    world.push(dee, other);

    let seq = chat::post(world.node(), ANN, failed, "hello");
    until("the push has failed", || failing.requests.load(SeqCst) > 0);
    failing.status.store(201, SeqCst);
    world.until_status(cy, failed, seq, PushStatus::Sent);
    world.until_outcome(BOB, stuck, seqs[0], |row| row.delivery.as_ref().is_some_and(|delivery| delivery.retry_at.is_some()));
}

#[test]
fn held_pushes_cost_nothing_until_their_user_leaves() {
    const MESSAGES: usize = 30;
    let (world, service) = (World::start(), Service::start(201));
    let members: Vec<UserId> = (2..7).map(user).collect();
    for &member in &members {
        world.subscribe(member, &service);
        world.report(0, member, true);
    }
    let room = chat::group(world.node(), ANN, members.clone());
    world.cluster.settle("notify");
    let mut seqs = vec![chat::post(world.node(), ANN, room, "loads the profiles")];
    world.cluster.settle("notify");
    world.counting.take();
    seqs.extend((1..MESSAGES).map(|_| chat::post(world.node(), ANN, room, "hello")));
    world.cluster.settle("notify");

    let mut counts = world.counting.take();
    counts
        .reads
        .retain(|table| [Table::NotifyAttention, Table::NotifyOutcomes, Table::Statuses, Table::Markers, Table::Logins].contains(table));
    counts.writes.retain(|table| table.name().starts_with("Notify"));
    counts.conditional.retain(|table| *table == Table::Jobs);
    assert!(counts.reads.is_empty() && counts.writes.is_empty() && counts.conditional.is_empty(), "{counts:?}");
    assert_eq!(service.requests.load(SeqCst), 0);

    let (reader, last) = (members[1], seqs[MESSAGES - 1]);
    let marker = Write::put(&Marker { user: reader, room, seq: last, ordinal: MESSAGES as u64 }, last);
    world.node().runtime.block_on(world.node().host.records().put_many(vec![marker])).unwrap();
    assert_eq!(world.explain(BOB, room, last), (NotifyOutcome::Pending, NotifyReason::Active));
    assert_eq!(world.explain(reader, room, last), (NotifyOutcome::Skipped, NotifyReason::AlreadyRead));
    world.counting.take();
    [reader, BOB].into_iter().for_each(|user| world.report(0, user, false));
    seqs.iter().for_each(|seq| world.until_status(BOB, room, *seq, PushStatus::Sent));
    let counts = world.counting.take();
    assert_eq!(counts.reads.iter().filter(|table| **table == Table::NotifyOutcomes).count(), MESSAGES, "none for the reader");
    let jobs = counts.conditional.iter().filter(|table| **table == Table::Jobs).count();
    assert_eq!(jobs, 1, "the week's first outcome schedules the expiry of all, and no push has a job");
    assert_eq!(service.requests.load(SeqCst), MESSAGES);
}

#[test]
fn a_repeated_report_of_activity_reads_nothing_and_keeps_the_cached_profile() {
    let (world, service) = (World::start(), Service::start(201));
    world.subscribe(BOB, &service);
    let room = chat::direct(world.node(), ANN, BOB);
    let report_and_post = || {
        world.report(0, BOB, true);
        chat::post(world.node(), ANN, room, "hello");
        world.cluster.settle("notify");
        world.counting.take()
    };
    report_and_post();
    let counts = report_and_post();
    assert!(!counts.reads.contains(&Table::NotifyAttention), "{counts:?}");
    assert_eq!(service.requests.load(SeqCst), 0);
}

#[test]
fn a_held_push_survives_a_kill() {
    let (mut world, service) = (World::start(), Service::start(201));
    let (room, seqs) = world.hold_past_a_checkpoint(&service);
    world.cluster.kill(0);
    world.report(1, BOB, false);
    world.cluster.assign([1; 4]);
    seqs.into_iter().for_each(|seq| world.until_status(BOB, room, seq, PushStatus::Sent));
    assert_eq!(service.requests.load(SeqCst), seqs.len());
}

#[test]
fn a_held_push_follows_its_slot_and_is_sent_once() {
    let (mut world, service) = (World::start(), Service::start(201));
    let (room, seqs) = world.hold_past_a_checkpoint(&service);
    world.cluster.assign([1; 4]);
    let next_owner = &world.cluster.nodes[1];
    until("the next owner holds them", || next_owner.runtime.block_on(features::feed::barrier(&next_owner.host, "notify")).is_ok());
    assert_eq!(service.requests.load(SeqCst), 0);
    (0..2).for_each(|node| world.report(node, BOB, false));
    seqs.into_iter().for_each(|seq| world.until_status(BOB, room, seq, PushStatus::Sent));
    until("the cursor moves on", || world.stored_cursor(room) == Some(seqs[1]));
    assert_eq!(service.requests.load(SeqCst), seqs.len());
}

#[test]
fn a_lost_notice_of_leaving_holds_pushes_only_until_a_revalidation() {
    let (world, service) = (World::start(), Service::start(201));
    world.subscribe(BOB, &service);
    world.report(1, BOB, true);
    let room = chat::direct(world.node(), ANN, BOB);
    let post = || {
        let seq = chat::post(world.node(), ANN, room, "hello");
        world.cluster.settle("notify");
        seq
    };
    let before = post();
    world.report(1, BOB, false);
    let missed = post();
    assert_eq!(service.requests.load(SeqCst), 0, "the owner has not heard of it");
    world.node().runtime.block_on(async { world.node().host.start_revalidation() });
    [before, missed, post()].into_iter().for_each(|seq| world.until_status(BOB, room, seq, PushStatus::Sent));
}

#[test]
fn a_follow_up_job_of_an_earlier_release_sends_its_held_push() {
    let (world, service) = (World::start(), Service::start(201));
    let room = chat::direct(world.node(), ANN, BOB);
    let seq = chat::post(world.node(), ANN, room, "hello");
    world.cluster.settle("notify");
    world.subscribe(BOB, &service);
    let (host, now) = (&world.node().host, now_ms());
    let held = OutcomeRow { user: BOB, week: now / NOTIFY_WEEK_MS, room, seq, reason: NotifyReason::Active, delivery: None };
    let task = json!({ "follow_up": { "room": room, "seq": seq, "users": [BOB] } }).to_string();
    world.node().runtime.block_on(async {
        host.records().put_many(vec![Write::put(&held, now)]).await.unwrap();
        jobs::Queue::new(host.clone(), "notify").schedule(now, task.into()).await.unwrap();
    });
    world.until_status(BOB, room, seq, PushStatus::Sent);
}
