//! A node that may have missed a notice ends the access that ended meanwhile, and no other.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use actors::routing::Peers;
use actors::{ClusterContext, Node};
use cluster::link::{Lane, LinkHandler, SenderInfo};
use cluster::{NodeId, Ring, Table};
use features::Host;
use features::moderation::SERVER;
use hubbub_auth::{Auth, Config, Dependencies};
use loadtest::client::{Received, Socket};
use schema::access::{RoomAccess, ViewerPolicy};
use schema::client::{Ping, RoomCommand, Subscribe};
use schema::record::{ModerationItem, ModerationRow, TenancyKind, TenantState};
use schema::rest::{Sanction, SanctionKind};
use schema::viewer::UnsubscribeReason;
use schema::{ClientEvent, CloseCode, Cmid, RoomId, RoomKind, RoomSettings, ServerEvent, UserId};
use store::{Expect, RecordsExt, SimStore};
use uuid::Uuid;

use crate::support::auth::{dependencies, now_ms, origin};
use crate::support::server::{TestServer, close_code};

const MINUTE_MS: u64 = 60_000;
/// Only ends a test that hangs.
pub(super) const DEADLINE: Duration = Duration::from_secs(60);

/// An `Auth` on the node's store whose clock is behind. It sends no notices.
pub(super) async fn auth_in_the_past(node: &Node, behind_ms: &Arc<AtomicU64>) -> Auth {
    Auth::start(Config::default(), dependencies_in_the_past(node, behind_ms).await).await.unwrap()
}

async fn dependencies_in_the_past(node: &Node, behind_ms: &Arc<AtomicU64>) -> Dependencies {
    let behind_ms = behind_ms.clone();
    let clock = move || now_ms() - behind_ms.load(Ordering::SeqCst);
    Dependencies { clock: Arc::new(clock), ..dependencies(node.env().records.clone()).await }
}

/// An `Auth` of the node that last loaded the revocations this long ago.
async fn auth_after_gap(node: &Node, gap_ms: u64) -> Auth {
    let behind_ms = Arc::new(AtomicU64::new(gap_ms));
    let dependencies = Dependencies { host: Host::new(node.clone()), ..dependencies_in_the_past(node, &behind_ms).await };
    let auth = Auth::start(Config::default(), dependencies).await.unwrap();
    behind_ms.store(0, Ordering::SeqCst);
    auth
}

/// The next response, or the end of a subscription.
async fn next_outcome(socket: &mut Socket) -> ServerEvent {
    loop {
        match tokio::time::timeout(DEADLINE, socket.receive()).await.unwrap().unwrap() {
            Some(Received::Event(event)) => {
                if matches!(*event, ServerEvent::Ok(_) | ServerEvent::Error(_) | ServerEvent::Pong(_) | ServerEvent::Unsubscribed(_)) {
                    return *event;
                }
            }
            Some(Received::Closed(code)) => panic!("the socket was closed with {code}"),
            _ => {}
        }
    }
}

async fn request(socket: &mut Socket, event: &ClientEvent) -> ServerEvent {
    socket.push(event);
    next_outcome(socket).await
}

pub(super) async fn is_undisturbed(socket: &mut Socket) -> bool {
    matches!(request(socket, &ClientEvent::Ping(Ping { id: 9 })).await, ServerEvent::Pong(_))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn after_a_gap_that_outlasts_the_revocations_only_ended_logins_lose_their_sockets() {
    let server = TestServer::new().await;
    let node = &server.node.node;
    let disabled = server.sign_up("ann").await;
    let signed_out = server.sign_up("ben").await;
    let deleted = server.sign_up("cid").await;
    let suspended = server.sign_up("dee").await;
    let mut healthy = server.connect(&server.log_in("ben").await).await;
    let mut ended = Vec::new();
    for login in [&disabled, &signed_out, &deleted, &suspended] {
        ended.push(server.connect(login).await);
    }

    let elsewhere = auth_in_the_past(node, &Arc::new(AtomicU64::new(12 * MINUTE_MS))).await;
    elsewhere.sign_in.set_disabled("ann", true).await.unwrap();
    elsewhere.tokens.log_out(signed_out.identity).await.unwrap();
    elsewhere.tokens.log_out(deleted.identity).await.unwrap();
    // A new login deletes the row of the ended one.
    elsewhere.tokens.start_login(deleted.identity.user, origin()).await.unwrap();
    let host = Host::new(node.clone());
    let tenant = RoomId(Uuid::now_v7());
    features::tenants::assign(&host, TenancyKind::User, suspended.identity.user.0, tenant).await.unwrap();
    host.records().store(&TenantState { suspended: true, ..TenantState::initial(tenant) }, Expect::Any).await.unwrap();
    server.node.auth.tokens.maintain().await.unwrap();
    for socket in &mut ended {
        assert!(is_undisturbed(socket).await, "the revocations have expired");
    }

    let returned = auth_after_gap(node, 13 * MINUTE_MS).await;
    returned.tokens.maintain().await.unwrap();
    tokio::spawn(returned.tokens.run_maintenance());
    for socket in ended {
        assert_eq!(close_code(socket).await, CloseCode::Revoked.number());
    }
    assert!(is_undisturbed(&mut healthy).await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn after_a_short_gap_a_banned_viewer_is_unsubscribed_and_refused() {
    let server = TestServer::new().await;
    let host = Host::new(server.node.node.clone());
    let owner = server.sign_up("owner").await.identity.user;
    let room = RoomId(Uuid::now_v7());
    let settings = RoomSettings { name: "Live".into(), ..RoomSettings::default() };
    let create = RoomCommand::Create { kind: RoomKind::Group, settings, members: Vec::new() };
    let open = RoomCommand::SetAccess(RoomAccess { viewers: ViewerPolicy::SignedIn, post: true, react: true });
    for (user, command) in [(owner, create), (UserId::SYSTEM, open)] {
        host.submit(user, room, Cmid(Uuid::new_v8(Uuid::now_v7().into_bytes())), command).await.unwrap();
    }
    let subscribe = ClientEvent::Subscribe(Subscribe { id: 1, room: Some(room), name: None, token: None, after: None });
    let ann = server.sign_up("ann").await;
    let mut banned = server.connect(&ann).await;
    let mut other = server.connect(&server.sign_up("ben").await).await;
    for socket in [&mut banned, &mut other] {
        assert!(matches!(request(socket, &subscribe).await, ServerEvent::Ok(_)));
    }

    let user = ann.identity.user;
    let ban = Sanction { user, kind: SanctionKind::Ban, channel: Some(room), reason: String::new(), by: owner, at: now_ms(), until: None };
    host.records().store(&ModerationRow { scope: SERVER, item: ModerationItem::Sanction(ban) }, Expect::Any).await.unwrap();
    auth_after_gap(&server.node.node, MINUTE_MS).await.tokens.maintain().await.unwrap();
    assert!(matches!(next_outcome(&mut banned).await, ServerEvent::Unsubscribed(end) if end.reason == UnsubscribeReason::Banned));
    assert!(matches!(request(&mut banned, &subscribe).await, ServerEvent::Error(_)), "the cached sanctions are current");
    assert!(is_undisturbed(&mut other).await);
}

#[tokio::test]
async fn a_store_outage_causes_one_revalidation_once_it_is_over() {
    let store = Arc::new(SimStore::default());
    let node = Node::start(actors::Config::default(), store.clone(), store.clone(), Vec::new()).await.unwrap();
    let mut revalidations = node.revalidations();
    let auth = auth_after_gap(&node, 5 * MINUTE_MS).await;
    store.fail_reads(usize::MAX);
    assert!(auth.tokens.maintain().await.is_err());
    assert!(!revalidations.has_changed().unwrap());

    store.fail_reads(0);
    auth.tokens.maintain().await.unwrap();
    assert!(revalidations.has_changed().unwrap(), "the failure did not count as a reload");
    revalidations.mark_unchanged();
    auth.tokens.maintain().await.unwrap();
    assert!(!revalidations.has_changed().unwrap());
}

#[tokio::test(start_paused = true)]
async fn a_link_change_during_start_up_does_not_wait_for_the_periodic_reload() {
    let (store, peers, config) = (Arc::new(SimStore::default()), Arc::<Peers>::default(), actors::Config::default());
    let ring = Arc::new(Ring::new(NodeId(0), Table::single_node(NodeId(0), 1, config.slots)));
    let cluster = ClusterContext { ring, peers: peers.clone() };
    let node = Node::start_in_cluster(cluster, config, store.clone(), store, Vec::new()).await.unwrap();
    let auth = auth_after_gap(&node, 0).await;
    peers.on_disconnected(SenderInfo { node: NodeId(1), lane: Lane::Chat, session: 1 });
    assert_eq!(*node.link_changes().borrow(), 1);

    let mut revalidations = node.revalidations();
    tokio::spawn(auth.tokens.run_maintenance());
    tokio::time::timeout(Duration::from_secs(5), revalidations.changed()).await.expect("a revalidation starts").unwrap();
}
