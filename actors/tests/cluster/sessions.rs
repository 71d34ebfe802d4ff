//! A user has one session for all devices on all nodes.

use std::time::Duration;

use actors::worker_queue::WorkerCommand;
use cluster::NodeId;
use schema::client::{Draft, Presence, Read, Rpc, Status, Typing, Watch};
use schema::{ClientEvent, ErrorCode, ServerEvent, draft};

use crate::support::{TestCluster, connection_id, header, user};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn marker_and_draft_reach_a_device_on_another_node() {
    let cluster = TestCluster::new(3).await;
    let user = cluster.user_owned_by(3);
    let room = cluster.create_group(1, 1, user, &[]).await;
    cluster.node(1).attach(user, 1, Vec::new()).await;
    cluster.node(2).attach(user, 2, Vec::new()).await;
    cluster.node(1).post(user, room, 1, "news").await.unwrap();
    cluster.node(1).wait_for_broadcast(room, 2).await;
    cluster.node(1).node.handle_client_event(user, connection_id(1), ClientEvent::Read(Read { id: 4, room, seq: 2, ordinal: 1 }));
    let mark = cluster
        .node(2)
        .wait_for_event(2, |event| if let ServerEvent::Read(read) = event { read.marks.first().cloned() } else { None })
        .await;
    assert_eq!((mark.user, mark.seq, mark.ordinal), (user, 2, 1));
    cluster.node(1).wait_for_event(1, |event| matches!(event, ServerEvent::Ok(done) if done.id == 4).then_some(())).await;
    cluster.node(1).node.handle_client_event(user, connection_id(1), ClientEvent::Draft(Draft { id: 5, room, text: "half a".into() }));
    let draft = cluster
        .node(2)
        .wait_for_event(2, |event| if let ServerEvent::Draft(draft) = event { Some(draft.text.clone()) } else { None })
        .await;
    assert_eq!(draft, "half a");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn conditional_draft_write_is_refused_if_stale_on_every_node() {
    let cluster = TestCluster::new(2).await;
    let user = cluster.user_owned_by(2);
    let room = cluster.create_group(1, 1, user, &[]).await;
    cluster.node(1).attach(user, 1, Vec::new()).await;
    cluster.node(2).attach(user, 1, Vec::new()).await;
    let conflict = Some(ErrorCode::IdConflict);
    let writes = [(1, "", "a", None), (2, "", "b", conflict), (2, "a", "ab", None), (1, "a", "ac", conflict), (1, "ab", "", None)];
    for (id, (node, base, text, expected)) in (10..).zip(writes) {
        let data = format!(r#"{{"text":"{text}","replaces":[{}]}}"#, draft::hash(base));
        cluster.node(node).node.replace_draft(user, connection_id(1), Rpc { id, room, service: draft::SERVICE.into(), data });
        let response = |event: &ServerEvent| match event {
            ServerEvent::Ok(done) if done.id == id => Some(None),
            ServerEvent::Error(refusal) if refusal.id == id => Some(Some(refusal.code)),
            _ => None,
        };
        assert_eq!(cluster.node(node).wait_for_event(1, response).await, expected, "writing {text:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn request_to_an_unreachable_or_former_session_owner_fails() {
    let cluster = TestCluster::new(3).await;
    let user = cluster.user_owned_by(3);
    let room = cluster.create_group(1, 1, user, &[]).await;
    cluster.node(1).attach(user, 1, Vec::new()).await;
    let unavailable = |id| move |event: &ServerEvent| matches!(event, ServerEvent::Error(refusal) if refusal.id == id).then_some(());
    cluster.net.break_between(NodeId(1), NodeId(3));
    cluster.node(1).node.handle_client_event(user, connection_id(1), ClientEvent::Draft(Draft { id: 4, room, text: "lost".into() }));
    cluster.node(1).wait_for_event(1, unavailable(4)).await;
    let cluster = TestCluster::new(3).await;
    let room = cluster.create_group(1, 1, user, &[]).await;
    cluster.node(1).attach(user, 1, Vec::new()).await;
    // The slot has moved to node 2, but node 1 has the old table.
    cluster.move_slots_without_notifying(2, |_, owner| owner == NodeId(3), 1);
    cluster.node(1).node.handle_client_event(user, connection_id(1), ClientEvent::Read(Read { id: 5, room, seq: 1, ordinal: 0 }));
    cluster.node(1).wait_for_event(1, unavailable(5)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn invitation_subscribes_a_connection_on_another_node() {
    let cluster = TestCluster::new(3).await;
    let (ada, bob) = (cluster.user_owned_by(1), cluster.user_owned_by(2));
    cluster.node(3).attach(bob, 1, Vec::new()).await;
    let room = cluster.create_group(1, 1, ada, &[]).await;
    cluster.node(1).execute(ada, header(room, 1), schema::client::RoomCommand::Invite { user: bob }).await.unwrap();
    let state =
        cluster.node(3).wait_for_event(1, |event| if let ServerEvent::Room(state) = event { Some(state.clone()) } else { None }).await;
    assert_eq!((state.room, state.head), (room, 2));
    cluster.node(1).post(ada, room, 2, "welcome").await.unwrap();
    cluster.node(3).wait_for_broadcast(room, 3).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn presence_crosses_nodes_only_for_users_sharing_a_room() {
    let cluster = TestCluster::new(3).await;
    let (ada, bob, eve) = (cluster.user_owned_by(1), cluster.user_owned_by(2), crate::support::user(250));
    cluster.create_group(1, 3, ada, &[bob]).await;
    cluster.node(3).attach(ada, 1, Vec::new()).await;
    cluster.node(3).attach(eve, 2, Vec::new()).await;
    for (watcher, connection) in [(ada, 1), (eve, 2)] {
        cluster.node(3).node.handle_client_event(watcher, connection_id(connection), ClientEvent::Watch(Watch { id: 9, users: vec![bob] }));
    }
    cluster.node(1).attach(bob, 1, Vec::new()).await;
    let has_status = |status: Status| {
        move |event: &ServerEvent| match event {
            ServerEvent::Presence(presence) => presence.users.iter().any(|user| user.user == bob && user.status == status).then_some(()),
            _ => None,
        }
    };
    cluster.node(3).wait_for_event(1, has_status(Status::Online)).await;
    cluster.node(1).node.handle_client_event(bob, connection_id(1), ClientEvent::Presence(Presence { id: 3, status: Status::Busy }));
    cluster.node(3).wait_for_event(1, has_status(Status::Busy)).await;
    let statuses = |user| cluster.node(2).node.presence_of(user, std::slice::from_ref(&bob));
    assert_eq!(statuses(ada).await.unwrap()[0].status, Status::Busy);
    assert_eq!(statuses(eve).await.unwrap()[0].status, Status::Offline, "a user who shares no room sees no status");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn typing_and_online_count_reach_every_node() {
    let cluster = TestCluster::new(3).await;
    let users: Vec<_> = (1..=3).map(|n| cluster.user_owned_by(n)).collect();
    let room = cluster.create_group(1, 1, users[0], &users).await;
    for (n, user) in (1..=3).zip(&users) {
        cluster.node(n).attach(*user, 1, Vec::new()).await;
    }
    for n in 1..=3 {
        let all = |event: &ServerEvent| matches!(event, ServerEvent::Online(online) if online.count == 3).then_some(());
        cluster.node(n).wait_for_ephemeral(room, all).await;
    }
    cluster.node(2).node.handle_client_event(users[1], connection_id(1), ClientEvent::Typing(Typing { room, on: true }));
    for n in 1..=3 {
        let typing = |event: &ServerEvent| matches!(event, ServerEvent::Typing(typing) if typing.users == [users[1]]).then_some(());
        cluster.node(n).wait_for_ephemeral(room, typing).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn revoked_login_is_closed_on_every_node() {
    let cluster = TestCluster::new(3).await;
    let user = cluster.user_owned_by(2);
    let (sender, receiver) = tokio::sync::oneshot::channel();
    let sender = parking_lot::Mutex::new(Some(sender));
    cluster.node(3).node.on_revoked(move |login| {
        sender.lock().take().map(|sender| sender.send(login));
    });
    cluster.node(3).attach(user, 1, Vec::new()).await;
    cluster.node(1).node.close_login(user, schema::LoginId::default());
    assert_eq!(receiver.await.unwrap(), schema::LoginId::default(), "its tokens are refused there");
    cluster
        .node(3)
        .wait_for(|command| {
            matches!(command, actors::worker_queue::WorkerCommand::Close { connection, .. } if *connection == connection_id(1))
                .then_some(())
        })
        .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn link_recovery_does_not_resend_known_rooms() {
    let cluster = TestCluster::new(2).await;
    let ada = cluster.user_owned_by(1);
    cluster.node(1).attach(ada, 1, Vec::new()).await;
    let is_room_state = |event: &ServerEvent, id| matches!(event, ServerEvent::Room(state) if state.room == id);
    let room = cluster.create_group(1, 2, ada, &[]).await;
    cluster.node(1).wait_for_event(1, |event| is_room_state(event, room).then_some(())).await;
    cluster.net.break_between(NodeId(1), NodeId(2));
    // This completes once the link is back in both directions.
    let other = cluster.create_group(1, 2, ada, &[]).await;
    cluster.node(1).wait_for_event(1, |event| is_room_state(event, other).then_some(())).await;
    let times = cluster
        .node(1)
        .count_commands(|command| matches!(command, WorkerCommand::Send { event, .. } if is_room_state(event.event(), room)));
    assert_eq!(times, 1);
}

#[tokio::test(start_paused = true)]
async fn session_owner_that_skipped_a_table_finds_rooms_joined_meanwhile() {
    let cluster = TestCluster::new(2).await;
    let (ada, bob) = (cluster.user_owned_by(1), cluster.user_owned_by(2));
    let old = cluster.create_group(2, 1, bob, &[]).await;
    cluster.node(2).attach(bob, 1, Vec::new()).await;
    // Activates the session.
    cluster.node(2).node.handle_client_event(bob, connection_id(1), ClientEvent::Draft(Draft { id: 5, room: old, text: "half a".into() }));
    cluster.node(2).wait_for_event(1, |event| matches!(event, ServerEvent::Ok(done) if done.id == 5).then_some(())).await;
    tokio::time::sleep(Duration::from_secs(2)).await; // poll: paused time, until the new links are quiet
    cluster.move_slots_without_notifying(1, |_, owner| owner == NodeId(2), 2);
    let room = cluster.create_group(1, 1, ada, &[bob]).await;
    cluster.move_slots(2, |slot, _| slot == cluster.session_slot(bob));
    let joined = cluster.node(2).wait_for_event(1, |event| matches!(event, ServerEvent::Room(state) if state.room == room).then_some(()));
    tokio::time::timeout(Duration::from_secs(60), joined).await.expect("the connection receives the room");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn attachment_made_before_the_table_is_applied_survives_it() {
    let cluster = TestCluster::new(3).await;
    let (ada, bob) = (cluster.user_owned_by(1), cluster.user_owned_by(3));
    cluster.move_slots_without_notifying(2, |_, owner| owner == NodeId(3), 2);
    let table = cluster.table.lock().clone();
    let previous = cluster.node(2).update_ring(&table).unwrap();
    cluster.node(1).attach(bob, 1, Vec::new()).await;
    cluster.node(2).node.apply_table(&previous);
    let room = cluster.create_group(1, 1, ada, &[bob]).await;
    cluster.node(1).wait_for_event(1, |event| matches!(event, ServerEvent::Room(state) if state.room == room).then_some(())).await;
}

#[tokio::test(start_paused = true)]
async fn invitation_sent_to_a_former_session_owner_reaches_the_new_one() {
    let cluster = TestCluster::without_projection(3).await;
    let (ada, bob) = (cluster.user_owned_by(2), cluster.user_owned_by(1));
    let session_slot = cluster.session_slot(ada);
    cluster.node(3).attach(ada, 1, Vec::new()).await;
    tokio::time::sleep(Duration::from_secs(2)).await; // poll: paused time, until the new links are quiet
    cluster.move_slots_without_notifying(3, |slot, _| slot == session_slot, 1);
    cluster.node(3).wait_for_membership_lookups(ada, 1).await;
    let room = cluster.create_group(1, 1, bob, &[ada]).await;
    cluster.move_slots(1, |_, _| false);
    cluster.node(3).wait_for_event(1, |event| matches!(event, ServerEvent::Room(state) if state.room == room).then_some(())).await;
}

#[tokio::test(start_paused = true)]
async fn connect_skips_peers_without_changes_for_the_user() {
    let cluster = TestCluster::without_projection(3).await;
    let mut users = (1..=u8::MAX).map(user).filter(|user| cluster.owner(cluster.session_slot(*user)) == NodeId(1));
    let [ann, bob, eve] = [(); 3].map(|()| users.next().expect("enough test users"));
    tokio::time::sleep(Duration::from_secs(2)).await; // poll: paused time, until the new links are quiet
    cluster.node(1).attach(ann, 1, Vec::new()).await;
    assert!(cluster.node(1).has_looked_up_memberships(ann));
    cluster.node(1).attach(bob, 2, Vec::new()).await;
    assert!(!cluster.node(1).has_looked_up_memberships(bob));
    let room = cluster.create_group(2, 2, ann, &[eve]).await;
    assert_eq!(cluster.node(1).attach(eve, 3, Vec::new()).await.rooms.iter().map(|state| state.room).collect::<Vec<_>>(), [room]);
}
