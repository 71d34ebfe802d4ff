//! What a scheduled message costs, and one whose node stops after the post, before the completion is stored.

use features::files::{Files, Settings};
use features::integrations::Registry;
use features::jobs;
use features::later::Scheduled;
use features::server_api::AppData;
use features::webhooks::BeforeSend;
use schema::client::RoomCommand;
use schema::id::ScheduledId;
use schema::record::{Installation, JobMigration, Record, Restored, ScheduledRow, Table};
use schema::rest::{ScheduleMessage, ScheduledState};
use schema::{ErrorCode, RoomId};
use store::{Expect, RecordsExt};
use tokio::task::JoinSet;

use crate::chat::{group, post, submit, user};
use crate::counting::Counting;
use crate::fixture::{Cluster, Process, until};
use crate::webhooks::outbound;

fn serve(node: &Process) -> Scheduled {
    let _runtime = node.runtime.enter();
    let settings = Settings {
        storage: None,
        link_secret: [7; 32],
        link_s: 60,
        file_bytes_max: 0,
        user_bytes_max: 0,
        upload_expiry_ms: 0,
        images_parallel: 1,
        ffmpeg: None,
        scratch_dir: std::env::temp_dir(),
        reserve_bytes: 0,
    };
    let hook = BeforeSend::new(Registry::new(node.host.clone()), outbound(), AppData::new(node.host.clone()));
    Scheduled::new(node.host.clone(), hook, Files::start(node.host.clone(), settings, None, &mut JoinSet::new()))
}

/// `meanwhile` runs between the post and the retry. User 1 owns the room, and user 2 is the author.
fn retry_after_the_post(meanwhile: impl Fn(&Cluster, RoomId)) {
    let folder = tempfile::tempdir().unwrap();
    let store = Counting::new(crate::embedded(&folder));
    let mut cluster = Cluster::start(2, || store.store());
    let (author, id, at) = (user(2), ScheduledId::from_bytes([7; 16]), features::now_ms() + 3_600_000);
    let room = group(&cluster.nodes[0], user(1), vec![author]);
    let request = ScheduleMessage { room, at, text: "once".into(), reply: None, attachments: Vec::new(), thread: None, custom: None };
    let posts = |node: &Process| {
        let head = node.runtime.block_on(node.host.room(room)).unwrap().unwrap().head;
        let events = node.runtime.block_on(node.host.events_unchecked(room, 1, head)).unwrap();
        events.iter().filter(|event| event.user == author && event.body.is_message()).count()
    };

    let scheduled = serve(&cluster.nodes[0]);
    store.fail_puts_of(Some(ScheduledRow { user: author, ..ScheduledRow::default() }.encode_row()));
    cluster.nodes[0].runtime.block_on(async {
        scheduled.put(author, id, request.clone()).await.unwrap();
        scheduled.send_due(author, at - 1).await.unwrap();
        assert_eq!(scheduled.list(author).await.unwrap().messages[0].state, ScheduledState::Waiting);
        scheduled.send_due(author, at).await.unwrap_err();
        assert_eq!(scheduled.list(author).await.unwrap().messages[0].state, ScheduledState::Sending);
        assert_eq!(scheduled.cancel(author, id).await.unwrap_err().code, ErrorCode::IdConflict);
        assert_eq!(scheduled.put(author, id, request).await.unwrap_err().code, ErrorCode::IdConflict);
    });
    assert_eq!(posts(&cluster.nodes[0]), 1);

    meanwhile(&cluster, room);
    cluster.kill(0);
    cluster.assign([1; 4]);
    store.fail_puts_of(None);
    let (node, scheduled) = (&cluster.nodes[0], serve(&cluster.nodes[0]));
    node.runtime.block_on(scheduled.send_due(author, at)).unwrap();
    assert!(node.runtime.block_on(scheduled.list(author)).unwrap().messages.is_empty());
    assert_eq!(posts(node), 1);
}

#[test]
fn a_retry_on_another_node_does_not_post_again() {
    retry_after_the_post(|_, _| {});
}

#[test]
fn a_retry_finds_a_post_that_has_moved_to_history() {
    retry_after_the_post(|cluster, room| {
        for _ in 0..300 {
            post(&cluster.nodes[0], user(1), room, "later");
        }
        cluster.project();
    });
}

#[test]
fn a_posted_message_is_not_reported_as_failed_after_its_author_leaves() {
    retry_after_the_post(|cluster, room| {
        submit(&cluster.nodes[0], user(2), room, RoomCommand::Leave);
    });
}

#[test]
fn a_message_for_the_next_minute_costs_one_job_and_seven_conditional_writes() {
    let folder = tempfile::tempdir().unwrap();
    let store = Counting::new(crate::embedded(&folder));
    let cluster = Cluster::start(1, || store.store());
    let (node, scheduled) = (&cluster.nodes[0], serve(&cluster.nodes[0]));
    let room = group(node, user(1), Vec::new());
    let queue = jobs::Queue::new(node.host.clone(), "scheduled").with_clock(|| features::now_ms() + 600_000);
    // A first run of the worker migrates the jobs of earlier releases.
    let migrating = node.runtime.spawn(jobs::run(queue.clone(), scheduled.clone()));
    let migration = || node.runtime.block_on(store.inner.fetch::<JobMigration>(JobMigration::key_of())).unwrap();
    until("the job migration is done", || migration().is_some_and(|(state, _)| state.is_done));
    migrating.abort();
    node.runtime.block_on(migrating).unwrap_err();
    store.take();

    let at = features::now_ms() + 55_000;
    let request = ScheduleMessage { room, at, text: "soon".into(), reply: None, attachments: Vec::new(), thread: None, custom: None };
    node.runtime.block_on(scheduled.put(user(1), ScheduledId::from_bytes([7; 16]), request)).unwrap();
    let (job, index, list) = (Table::Jobs, Table::JobIndexes, Table::ScheduledMessages);
    assert_eq!(store.take().conditional, [job, index, list]);

    node.runtime.spawn(jobs::run(queue, scheduled.clone()));
    let mut sending = Vec::new();
    until("the job's bucket is unlisted", || {
        sending.extend(store.take().conditional);
        sending.contains(&index)
    });
    assert_eq!(sending, [list, list, job, index]);
    assert_eq!(node.runtime.block_on(node.host.room(room)).unwrap().unwrap().ordinal, 1);
}

#[test]
fn a_room_type_refuses_a_message_when_it_is_scheduled_and_when_it_is_due() {
    let folder = tempfile::tempdir().unwrap();
    let store = Counting::new(crate::embedded(&folder));
    let cluster = Cluster::start(1, || store.store());
    let (node, author, at) = (&cluster.nodes[0], user(2), features::now_ms() + 3_600_000);
    let (room, scheduled) = (group(node, user(1), vec![author]), serve(node));
    let request = ScheduleMessage { room, at, text: "later".into(), reply: None, attachments: Vec::new(), thread: None, custom: None };
    node.runtime.block_on(async {
        let moderation = features::moderation::Moderation::start(&node.host);
        scheduled.put(author, ScheduledId::from_bytes([7; 16]), request.clone()).await.unwrap();
        crate::room_types::limit(&node.host, &moderation, room, serde_json::json!({ "member": { "deny": ["post"] } })).await;
        assert_eq!(scheduled.put(author, ScheduledId::from_bytes([8; 16]), request).await.unwrap_err().code, ErrorCode::Forbidden);
        scheduled.send_due(author, at).await.unwrap();
        let failure = scheduled.list(author).await.unwrap().messages.remove(0).failure.unwrap();
        assert!(failure.detail.contains("denies `post`"), "{}", failure.detail);
    });
}

#[test]
fn a_message_that_was_due_before_a_restore_waits_for_its_author() {
    let folder = tempfile::tempdir().unwrap();
    let store = crate::embedded(&folder);
    let cluster = Cluster::start(1, || crate::fixture::store(store.clone()));
    let (node, scheduled) = (&cluster.nodes[0], serve(&cluster.nodes[0]));
    let (author, now) = (user(1), features::now_ms());
    let room = group(node, author, Vec::new());
    let [overdue, later] = [1, 2].map(|byte| ScheduledId::from_bytes([byte; 16]));
    node.runtime.block_on(async {
        for (id, at) in [(overdue, now - 60_000), (later, now + 60_000)] {
            let request = ScheduleMessage { room, at, text: "hi".into(), reply: None, attachments: Vec::new(), thread: None, custom: None };
            scheduled.put(author, id, request).await.unwrap();
        }
        let installation = Installation { id: schema::InstallationId(uuid::Uuid::now_v7()), created_at: now, slots: 4 };
        store.store(&installation, Expect::Any).await.unwrap();
        store.store(&Restored { seqs_reused_after: 0 }, Expect::Any).await.unwrap();

        scheduled.send_due(author, u64::MAX).await.unwrap();
        let left = scheduled.list(author).await.unwrap().messages;
        assert_eq!(Vec::from_iter(left.iter().map(|message| (message.id, message.state))), [(overdue, ScheduledState::Failed)]);
        assert_eq!(node.host.room(room).await.unwrap().unwrap().head, 2);

        scheduled.send_now(author, overdue).await.unwrap();
        scheduled.send_due(author, u64::MAX).await.unwrap();
        assert_eq!(node.host.room(room).await.unwrap().unwrap().head, 3);
    });
}
