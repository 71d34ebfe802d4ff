//! Workspace invitation links and channel previews.

use futures_util::future::join_all;
use hubbub_auth::SignUpPolicy;
use schema::{Role, RoomId, UserId};
use serde_json::{Value, json};
use uuid::Uuid;

use crate::support::api::{Response, TestApi, User};
use crate::support::auth::PASSWORD;

struct Team {
    server: TestApi,
    /// Also the server administrator.
    owner: User,
    workspace: RoomId,
    general: RoomId,
}

impl Team {
    async fn new(signup: SignUpPolicy) -> Self {
        let server = TestApi::with(|auth, _| auth.signup = signup).await;
        let owner = server.add_user("olga").await;
        let workspace = server.create_room(&owner, "workspace", json!({ "name": "Acme" }), &[]).await;
        let general =
            server.create_room(&owner, "channel", json!({ "name": "general", "workspace": workspace, "public": true }), &[]).await;
        Self { server, owner, workspace, general }
    }
    async fn private_channel(&self) -> RoomId {
        self.server.create_room(&self.owner, "channel", json!({ "name": "private", "workspace": self.workspace }), &[]).await
    }
    async fn member(&self, name: &str, role: &str) -> User {
        let user = self.server.add_user(name).await;
        self.change_member("PUT", &user, json!({ "role": role })).await;
        user
    }
    async fn change_member(&self, method: &str, user: &User, body: Value) {
        self.server.ok(&self.owner, method, &format!("/v1/rooms/{}/members/{}", self.workspace, user.id), body).await;
    }
    fn path(&self) -> String {
        format!("/v1/workspaces/{}/invites", self.workspace)
    }
    async fn link(&self, by: &User, body: Value) -> Value {
        self.server.ok(by, "POST", &self.path(), body).await["code"].take()
    }
    async fn list(&self) -> Value {
        self.server.get(&self.owner, &self.path()).await["invites"].take()
    }
    async fn preview(&self, code: &Value) -> Response {
        self.server.request("POST", "/v1/invites/preview", &[], Some(&json!({ "code": code }))).await
    }
    async fn accept(&self, user: &User, code: &Value) -> Response {
        self.server.request_as(user, "POST", "/v1/invites/accept", Some(&json!({ "code": code }))).await
    }
    async fn sign_up(&self, name: &str, code: &Value) -> Response {
        let body = json!({ "name": name, "password": PASSWORD, "device": Uuid::now_v7(), "invite": code });
        self.server.request("POST", "/v1/auth/signup", &[], Some(&body)).await
    }
    async fn role(&self, room: RoomId, user: UserId) -> Option<Role> {
        self.server.node.role(room, user).await.unwrap()
    }
}

#[tokio::test]
async fn a_link_signs_a_newcomer_up_with_its_role_and_channels() {
    let team = Team::new(SignUpPolicy::Invite).await;
    let private = team.private_channel().await;
    for (name, role) in [("gus", Role::Guest), ("meg", Role::Member), ("mo", Role::Moderator)] {
        let code = team.link(&team.owner, json!({ "uses": 1, "role": role, "channels": [team.general, private] })).await;
        let preview = team.preview(&code).await.json();
        assert_eq!(json!([preview["workspace_name"], preview["inviter"], preview["role"]]), json!(["Acme", "olga", role]));
        assert_eq!(team.sign_up("olga", &code).await.code(), "name_taken");
        assert_eq!(team.sign_up("no spaces", &code).await.code(), "bad_request");
        let user = serde_json::from_value(team.sign_up(name, &code).await.json()["user"].take()).unwrap();
        assert_eq!(team.role(team.workspace, user).await, Some(role));
        for channel in [team.general, private] {
            assert_eq!(team.role(channel, user).await, Some(role.min(Role::Member)));
        }
        assert_eq!(team.preview(&code).await.code(), "not_found");
        assert_eq!(team.sign_up("late", &code).await.code(), "forbidden");
    }
    assert!(team.server.auth.accounts.user_named("late").await.unwrap().is_none());
}

#[tokio::test]
async fn the_signup_policy_decides_whose_links_create_accounts() {
    for (policy, expected) in
        [(SignUpPolicy::Open, [true, true]), (SignUpPolicy::Invite, [true, false]), (SignUpPolicy::Closed, [false, false])]
    {
        let team = Team::new(policy).await;
        let moderator = team.member("mo", "moderator").await;
        for (n, creator) in [&team.owner, &moderator].into_iter().enumerate() {
            let code = team.link(creator, json!({})).await;
            assert_eq!(team.preview(&code).await.json()["allows_signup"], expected[n]);
            assert_eq!(team.sign_up(&format!("new{n}"), &code).await.status, if expected[n] { 200 } else { 403 });
            assert_eq!(team.accept(&team.server.add_user(&format!("old{n}")).await, &code).await.status, 200);
        }
    }
}

#[tokio::test]
async fn racing_and_repeated_requests_admit_exactly_the_use_count() {
    let team = Team::new(SignUpPolicy::Open).await;
    let code = team.link(&team.owner, json!({ "uses": 3, "channels": [team.general] })).await;
    let users = join_all(["u1", "u2", "u3", "u4", "u5", "u6"].map(|name| team.server.add_user(name))).await;
    let responses = join_all(users.iter().flat_map(|user| [team.accept(user, &code), team.accept(user, &code)])).await;
    let accepted = json!({ "workspace": team.workspace, "channels": [team.general] });
    assert_eq!(responses.iter().filter(|response| response.json() == accepted).count(), 6, "{responses:?}");
    assert_eq!(responses.iter().filter(|response| response.status == 404).count(), 6);
    for room in [team.workspace, team.general] {
        assert_eq!(team.server.node.head(room).await, Ok(4), "the creation, and one event per new member");
    }
}

#[tokio::test]
async fn accepting_again_completes_a_join_but_does_not_undo_a_removal() {
    let team = Team::new(SignUpPolicy::Open).await;
    let code = team.link(&team.owner, json!({ "uses": 1, "channels": [team.general] })).await;
    let (user, auth) = (team.server.add_user("meg").await, &team.server.auth);
    auth.invitations.use_link(&auth.invitations.link_by_code(code.as_str().unwrap()).await.unwrap(), user.id).await.unwrap();
    assert_eq!(team.accept(&user, &code).await.json()["channels"], json!([team.general]));
    team.server.ok(&user, "POST", &format!("/v1/rooms/{}/leave", team.general), json!({})).await;
    assert_eq!(team.accept(&user, &code).await.json()["channels"], json!([]));
    team.change_member("DELETE", &user, json!({})).await;
    assert_eq!(team.accept(&user, &code).await.code(), "forbidden");
    assert_eq!(team.role(team.workspace, user.id).await, None);
    assert_eq!(team.accept(&user, &team.link(&team.owner, json!({})).await).await.status, 200);
}

#[tokio::test]
async fn an_existing_member_gains_the_role_and_channels_once() {
    let team = Team::new(SignUpPolicy::Open).await;
    let (member, private) = (team.member("meg", "member").await, team.private_channel().await);
    let code = team.link(&team.owner, json!({ "role": "moderator", "channels": [private] })).await;
    assert_eq!(team.accept(&member, &code).await.json()["channels"], json!([private]));
    assert_eq!(team.role(team.workspace, member.id).await, Some(Role::Moderator));
    team.change_member("PUT", &member, json!({ "role": "member" })).await;
    assert_eq!(team.accept(&member, &code).await.status, 200);
    assert_eq!(team.role(team.workspace, member.id).await, Some(Role::Member));
    assert_eq!(team.list().await[0]["uses"], 1);
}

#[tokio::test]
async fn a_link_never_lowers_a_role_and_counts_a_use_only_if_it_adds_something() {
    let team = Team::new(SignUpPolicy::Open).await;
    let moderator = team.member("mo", "moderator").await;
    assert_eq!(team.accept(&moderator, &team.link(&team.owner, json!({ "role": "guest" })).await).await.status, 200);
    assert_eq!(team.list().await[0]["uses"], 0);
    let code = team.link(&team.owner, json!({ "role": "guest", "channels": [team.general] })).await;
    assert_eq!(team.accept(&moderator, &code).await.json()["channels"], json!([team.general]));
    assert_eq!(team.role(team.workspace, moderator.id).await, Some(Role::Moderator));
    team.change_member("DELETE", &moderator, json!({})).await;
    assert_eq!(team.accept(&moderator, &code).await.code(), "forbidden");
}

#[tokio::test]
async fn a_link_stops_working_once_revoked_or_its_creator_loses_permission() {
    let team = Team::new(SignUpPolicy::Open).await;
    let outsider = team.server.add_user("outsider").await;
    for cause in ["demoted", "removed", "disabled", "revoked"] {
        let creator = team.member(cause, "moderator").await;
        let code = team.link(&creator, json!({})).await;
        let revoke = format!("{}/{}", team.path(), team.list().await[0]["id"].as_str().unwrap());
        match cause {
            "demoted" => team.change_member("PUT", &creator, json!({ "role": "member" })).await,
            "removed" => team.change_member("DELETE", &creator, json!({})).await,
            "disabled" => team.server.auth.sign_in.set_disabled(cause, true).await.unwrap(),
            _ => drop(team.server.ok(&team.owner, "DELETE", &revoke, json!({})).await),
        }
        assert_eq!(team.sign_up("new", &code).await.code(), "forbidden", "{cause}");
        assert_eq!(team.accept(&outsider, &code).await.code(), "not_found", "{cause}");
        assert_eq!(team.list().await, json!([]), "{cause}");
    }
}

#[tokio::test]
async fn an_archived_workspace_suspends_links_and_an_archived_channel_is_skipped() {
    let team = Team::new(SignUpPolicy::Open).await;
    let (user, private) = (team.server.add_user("meg").await, team.private_channel().await);
    let code = team.link(&team.owner, json!({ "channels": [private, team.general] })).await;
    let settings = json!({ "name": "private", "workspace": team.workspace, "archived": true });
    team.server.ok(&team.owner, "PATCH", &format!("/v1/rooms/{private}"), settings).await;
    assert_eq!(team.accept(&user, &code).await.json()["channels"], json!([team.general]));
    for (archived, status) in [(true, 409), (false, 200)] {
        team.server
            .ok(&team.owner, "PATCH", &format!("/v1/rooms/{}", team.workspace), json!({ "name": "Acme", "archived": archived }))
            .await;
        assert_eq!(team.preview(&code).await.status, status);
    }
}

#[tokio::test]
async fn a_link_cannot_grant_more_than_its_creator_may() {
    let team = Team::new(SignUpPolicy::Open).await;
    let (moderator, member) = (team.member("mo", "moderator").await, team.member("meg", "member").await);
    let group = team.server.create_room(&team.owner, "group", json!({}), &[]).await;
    for (creator, body, error) in [
        (&member, json!({}), "forbidden"),
        (&moderator, json!({ "role": "moderator" }), "forbidden"),
        (&moderator, json!({ "channels": [team.private_channel().await] }), "bad_request"),
        (&team.owner, json!({ "role": "owner" }), "bad_request"),
        (&team.owner, json!({ "channels": [group] }), "bad_request"),
        (&team.owner, json!({ "channels": [Uuid::now_v7()] }), "bad_request"),
        (&team.owner, json!({ "uses": 0 }), "bad_request"),
        (&team.owner, json!({ "days": 366 }), "bad_request"),
    ] {
        assert_eq!(team.server.request_as(creator, "POST", &team.path(), Some(&body)).await.code(), error, "{body}");
    }
    let code = team.link(&moderator, json!({ "channels": [team.general] })).await;
    for wrong in ["", "hw_", "hw_é", &code.as_str().unwrap()[..63]] {
        assert_eq!(team.preview(&json!(wrong)).await.code(), "not_found");
    }
    assert_eq!(team.accept(&team.server.add_user("new").await, &code).await.json()["channels"], json!([team.general]));
}

#[tokio::test]
async fn only_workspace_members_preview_public_channels() {
    let team = Team::new(SignUpPolicy::Open).await;
    let (member, guest) = (team.member("meg", "member").await, team.member("gus", "guest").await);
    let (outsider, private) = (team.server.add_user("outsider").await, team.private_channel().await);
    let path = |room| format!("/v1/rooms/{room}/preview");
    let preview = team.server.get(&member, &path(team.general)).await;
    assert_eq!(json!([preview["settings"]["name"], preview["members"], preview["joined"]]), json!(["general", 1, false]));
    assert_eq!(team.server.get(&team.owner, &path(private)).await["joined"], true);
    for (user, room) in [(&member, private), (&member, team.workspace), (&guest, team.general), (&outsider, team.general)] {
        assert_eq!(team.server.request_as(user, "GET", &path(room), None).await.code(), "not_found");
    }
}

#[tokio::test]
async fn a_link_used_before_an_upgrade_does_not_undo_a_removal() {
    let team = Team::new(SignUpPolicy::Open).await;
    let (code, user) = (team.link(&team.owner, json!({})).await, team.server.add_user("meg").await);
    let link = team.server.auth.invitations.link_by_code(code.as_str().unwrap()).await.unwrap();
    // The request that release 0.2.0 makes for the link.
    let (token, key) = (format!("Bearer {}", team.owner.access), format!("invite {} {}", link.id, user.id));
    let headers = [("authorization", token.as_str()), ("idempotency-key", key.as_str())];
    let path = format!("/v1/rooms/{}/members/{}", team.workspace, user.id);
    assert_eq!(team.server.request("PUT", &path, &headers, Some(&json!({}))).await.status, 200);
    team.change_member("DELETE", &user, json!({})).await;
    assert_eq!(team.accept(&user, &code).await.code(), "forbidden");
}
