//! A tenant's scope: its cost on the path of a post, and what an upgrade leaves unchanged.

use std::sync::Arc;

use features::Host;
use features::moderation::{Moderation, SERVER};
use features::offboarding::Offboarding;
use features::retention::Retention;
use features::tenants;
use schema::client::RoomCommand;
use schema::error::{Reason, RequestError};
use schema::record::{RetentionRow, RoomTombstone, Table, TenancyKind};
use schema::rest::{PostingLimits, PutSanction, SanctionKind, UpdateRetention};
use schema::{RoomId, RoomKind, UserId};
use store::{Expect, RecordsExt, SimStore, Write};

use crate::counting::Counting;
use crate::fixture::{self, Cluster};
use crate::moderation::{create, run, submit, user};

/// A workspace, a user of its tenant who is not a member of it, and that user's group.
async fn tenant(host: &Host) -> (RoomId, UserId, RoomId) {
    let (owner, customer) = (user(host).await, user(host).await);
    let workspace = create(host, owner, RoomKind::Workspace, &[]).await.unwrap();
    tenants::assign(host, TenancyKind::User, customer.0, workspace).await.unwrap();
    (workspace, customer, create(host, customer, RoomKind::Group, &[]).await.unwrap())
}

async fn post(host: &Host, author: UserId, room: RoomId) -> Result<u64, RequestError> {
    submit(host, author, room, RoomCommand::Post { text: "hello".into(), reply: None, origin: None }).await
}

fn reason<T: std::fmt::Debug>(result: Result<T, RequestError>) -> Option<Reason> {
    result.unwrap_err().reason
}

#[test]
fn a_warm_group_finds_its_tenants_sanctions_without_a_read() {
    let folder = tempfile::tempdir().unwrap();
    let counting = Counting::new(crate::embedded(&folder));
    let cluster = Cluster::start(1, || counting.store());
    let (host, runtime) = (&cluster.nodes[0].host, &cluster.nodes[0].runtime);
    runtime.block_on(async {
        let moderation = Moderation::start(host);
        let (workspace, customer, group) = tenant(host).await;
        post(host, customer, group).await.unwrap();
        let ban = PutSanction { kind: SanctionKind::Ban, seconds: None, reason: String::new() };
        moderation.settings.impose(workspace, None, customer, UserId::SYSTEM, ban).await.unwrap();
        counting.take();
        assert_eq!(reason(post(host, customer, group).await), Some(Reason::Banned));
        let reads = counting.take().reads;
        assert!(!reads.contains(&Table::Tenants) && !reads.contains(&Table::Moderation), "{reads:?}");
        assert_eq!(reason(create(host, customer, RoomKind::Group, &[]).await), Some(Reason::Banned));
    });
}

#[test]
fn a_tenants_group_keeps_its_own_limits_and_sanctions() {
    run(async |host, moderation| {
        let (_, owner, group) = tenant(host).await;
        let member = user(host).await;
        submit(host, UserId::SYSTEM, group, RoomCommand::Invite { user: member }).await.unwrap();
        moderation.settings.set_limits(group, PostingLimits { slow_mode_seconds: 0, announcement_only: true }).await.unwrap();
        assert_eq!(reason(post(host, member, group).await), Some(Reason::AnnouncementOnly));
        let timeout = PutSanction { kind: SanctionKind::Timeout, seconds: Some(600), reason: String::new() };
        moderation.settings.impose(SERVER, Some(group), owner, UserId::SYSTEM, timeout).await.unwrap();
        assert_eq!(reason(post(host, owner, group).await), Some(Reason::TimedOut));
    });
}

#[test]
fn an_existing_maximum_age_reaches_groups_only_when_it_is_saved_again() {
    let store = Arc::new(SimStore::default());
    let cluster = Cluster::start(1, || fixture::store(store.clone()));
    let (node, host) = (&cluster.nodes[0], &cluster.nodes[0].host);
    node.runtime.block_on(async {
        let _moderation = Moderation::start(host);
        let (workspace, customer, group) = tenant(host).await;
        let existing = RetentionRow { room: workspace, max_age_s: Some(60), ..RetentionRow::default() };
        host.records().store(&existing, Expect::Absent).await.unwrap();
        let retention = Retention::new(host.clone());
        let inherited = async || retention.policy(customer, group).await.unwrap().workspace_max_age_s;
        let save = async |max_age_s: Option<u32>| {
            retention.update(UserId::SYSTEM, workspace, UpdateRetention { max_age_s, disappear_after_s: Some(0) }).await.unwrap();
        };
        assert_eq!(inherited().await, 0);
        save(None).await;
        assert_eq!(inherited().await, 0);
        save(Some(60)).await;
        assert_eq!(inherited().await, 60);
        // After a rollback, 0.3.0 has shortened the age of the channels.
        host.records().store(&RetentionRow { max_age_s: Some(30), ..existing }, Expect::Any).await.unwrap();
        assert_eq!(inherited().await, 0);
    });
}

#[test]
fn a_suspended_tenant_can_neither_post_nor_create_rooms_until_it_is_resumed() {
    let store = Arc::new(SimStore::default());
    let cluster = Cluster::start(1, || fixture::store(store.clone()));
    let (node, host) = (&cluster.nodes[0], &cluster.nodes[0].host);
    node.runtime.block_on(async {
        let moderation = Moderation::start(host);
        let offboarding = Offboarding::new(host.clone(), &moderation);
        let (workspace, customer, group) = tenant(host).await;
        post(host, customer, group).await.unwrap();

        offboarding.suspend(workspace).await.unwrap();
        assert_eq!(reason(post(host, customer, group).await), Some(Reason::Suspended));
        assert_eq!(reason(create(host, customer, RoomKind::Group, &[]).await), Some(Reason::Suspended));
        offboarding.resume(workspace).await.unwrap();
        post(host, customer, group).await.unwrap();
    });
}

#[test]
fn a_workspace_that_an_earlier_release_deleted_locks_its_users_out() {
    run(async |host, moderation| {
        let (workspace, customer, _) = tenant(host).await;
        assert!(!moderation.tenants.locks_out(customer).await.unwrap());
        host.records().put_many(vec![Write::put(&RoomTombstone { room: workspace, at: 1 }, 1)]).await.unwrap();
        assert!(moderation.tenants.locks_out(customer).await.unwrap());
    });
}
