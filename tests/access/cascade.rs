//! The workspace cascade: removals and archiving reach the channels, and a deleted channel loses its members.

use loadtest::client::{Api, Target};
use schema::{RoomId, UserId};
use serde_json::{Value, json};

use super::{User, eventually, start_node};
use crate::support::cluster::ProcessCluster;

struct Team {
    owner: User,
    member: User,
    workspace: RoomId,
}

impl Team {
    async fn new(target: Target) -> Self {
        let (owner, member) = (User::sign_up(target, "ada").await, User::sign_up(target, "bob").await);
        Self { workspace: owner.create("workspace", json!({ "name": "team" }), &[&member]).await, owner, member }
    }

    /// A channel with both users in it.
    async fn channel(&self, creator: &User, mut settings: Value) -> RoomId {
        (settings["name"], settings["workspace"]) = (json!("channel"), json!(self.workspace));
        creator.create("channel", settings, &[&self.owner, &self.member]).await
    }

    async fn remove_member(&self) {
        self.owner.ok(&format!("DELETE /v1/rooms/{}/members/{}", self.workspace, self.member.id), Value::Null).await;
    }

    async fn listed(&self, user: &User, query: &str) -> Vec<RoomId> {
        let page = user.ok(&format!("GET /v1/workspaces/{}/channels{query}", self.workspace), Value::Null).await;
        serde_json::from_value::<schema::rest::Channels>(page).unwrap().channels.iter().map(|entry| entry.room).collect()
    }
}

#[tokio::test]
async fn leaving_or_being_removed_ends_access_to_every_channel_and_nothing_else() {
    let folder = tempfile::tempdir().unwrap();
    let node = start_node(&folder).await;
    let team = Team::new(node.target()).await;
    let Team { owner, member, workspace } = &team;
    let group = owner.create("group", json!({}), &[member]).await;
    for leaves in [false, true] {
        owner.set_role(*workspace, member, "member").await;
        let (private, owned) = (team.channel(owner, json!({})).await, team.channel(member, json!({ "public": true })).await);
        let archived = team.channel(owner, json!({ "archived": true })).await;
        let mut socket = member.connect().await;
        if leaves {
            member.ok(&format!("POST /v1/rooms/{workspace}/leave"), Value::Null).await;
        } else {
            team.remove_member().await;
        }
        let removal = socket.until(|frame| frame["event"]["room"] == json!(private)).await.unwrap();
        assert_eq!(removal["event"]["user"], json!(UserId::SYSTEM));
        for channel in [private, owned, archived] {
            eventually("access ends", async || member.is_locked_out(channel).await).await;
            assert_eq!(member.post(channel).await.unwrap_err(), "not_found");
            assert!(!owner.is_locked_out(channel).await);
        }
        owner.post(private).await.unwrap();
        owner.post(group).await.unwrap();
        let next = socket.until(|frame| frame["event"]["body"].get("message").is_some()).await.unwrap();
        assert_eq!(next["event"]["room"], json!(group));
    }
}

#[tokio::test]
async fn a_join_that_races_with_the_removal_does_not_survive() {
    let folder = tempfile::tempdir().unwrap();
    let node = start_node(&folder).await;
    let team = Team::new(node.target()).await;
    for _ in 0..20 {
        team.owner.set_role(team.workspace, &team.member, "member").await;
        let channel = team.owner.create("channel", json!({ "name": "open", "workspace": team.workspace, "public": true }), &[]).await;
        let join = format!("POST /v1/rooms/{channel}/join");
        let _ = tokio::join!(team.member.call(&join, Value::Null), team.remove_member());
        eventually("access ends", async || team.member.is_locked_out(channel).await).await;
    }
}

#[tokio::test]
async fn archiving_a_workspace_covers_its_channels_and_can_be_undone() {
    let folder = tempfile::tempdir().unwrap();
    let node = start_node(&folder).await;
    let team = Team::new(node.target()).await;
    let Team { owner, member, workspace } = &team;
    let (retired, active) = (team.channel(member, json!({ "archived": true })).await, team.channel(member, json!({})).await);
    owner.ok(&format!("PATCH /v1/rooms/{workspace}"), json!({ "name": "team", "archived": true })).await;
    eventually("the channel is archived", async || member.post(active).await == Err("archived".into())).await;
    let settings = json!({ "name": "channel", "workspace": workspace });
    let new = json!({ "room": uuid::Uuid::now_v7(), "kind": "channel", "settings": settings });
    assert_eq!(member.call(&format!("PATCH /v1/rooms/{active}"), settings).await.unwrap_err(), "archived");
    assert_eq!(member.call("POST /v1/rooms", new).await.unwrap_err(), "archived");

    owner.ok(&format!("PATCH /v1/rooms/{workspace}"), json!({ "name": "team" })).await;
    eventually("the channel is restored", async || member.post(active).await.is_ok()).await;
    // The workspace's events are processed in order, so once this removal has taken effect, the restore is complete.
    team.remove_member().await;
    eventually("access ends", async || member.is_locked_out(retired).await).await;
    assert_eq!(owner.post(retired).await.unwrap_err(), "archived");
}

#[tokio::test]
async fn a_deleted_channel_loses_its_members_and_stays_deleted_after_a_restart() {
    let folder = tempfile::tempdir().unwrap();
    let mut node = start_node(&folder).await;
    let team = Team::new(node.target()).await;
    let channel = team.channel(&team.member, json!({ "public": true })).await;
    team.member.ok(&format!("DELETE /v1/rooms/{channel}"), Value::Null).await;
    let check = async || {
        eventually("access ends", async || team.member.is_locked_out(channel).await && team.owner.is_locked_out(channel).await).await;
        assert_eq!(team.listed(&team.owner, "?all=true").await, []);
        for action in ["join", "recover"] {
            assert_eq!(team.owner.call(&format!("POST /v1/rooms/{channel}/{action}"), Value::Null).await.unwrap_err(), "not_found");
        }
    };
    check().await;
    node.terminate().await.unwrap();
    node.restart().await.unwrap();
    check().await;
}

#[tokio::test]
async fn a_guest_lists_only_the_channels_they_were_added_to() {
    let folder = tempfile::tempdir().unwrap();
    let node = start_node(&folder).await;
    let team = Team::new(node.target()).await;
    let joined = team.channel(&team.owner, json!({})).await;
    team.owner.create("channel", json!({ "name": "open", "workspace": team.workspace, "public": true }), &[]).await;
    eventually("both channels are listed", async || team.listed(&team.member, "").await.len() == 2).await;
    team.owner.set_role(team.workspace, &team.member, "guest").await;
    assert_eq!(team.listed(&team.member, "").await, [joined]);
}

#[tokio::test]
async fn the_cascade_completes_on_three_nodes_when_one_is_killed() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = ProcessCluster::start(folder.path(), 3);
    let victim = cluster.nodes[2].id();
    eventually("the third node has its slots", async || cluster.nodes[0].view_of(victim).is_some_and(|(_, slots)| slots >= 80)).await;
    let team = Team::new(Target::new(cluster.nodes[0].http)).await;
    let mut channels = Vec::new();
    for creator in [&team.owner, &team.member].repeat(12) {
        channels.push(team.channel(creator, json!({})).await);
    }
    team.remove_member().await;
    cluster.nodes[2].kill();
    for node in &cluster.nodes[..2] {
        let member = User { id: team.member.id, api: Api { target: Target::new(node.http), ..team.member.api.clone() } };
        for channel in &channels {
            eventually("access ends", async || member.is_locked_out(*channel).await).await;
            assert!(!team.owner.is_locked_out(*channel).await);
        }
    }
}
