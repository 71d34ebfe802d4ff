//! Runs `matrix.txt`. A route or socket request that is missing from it fails the test.

use loadtest::client::Api;
use loadtest::process::Process;
use schema::routes::CORE_ROUTES;
use schema::{ClientEvent, RoomId, UserId};
use serde_json::{Value, json};
use uuid::Uuid;

use super::{User, start_node};

/// Requests without a response: the name, the fields, and the frame that other members receive.
const UNANSWERED: [(&str, &str, &str); 3] = [
    ("signal", r#"{"room": "{room}", "kind": "k", "data": "d"}"#, "signal"),
    ("typing", r#"{"room": "{room}", "on": true}"#, "typing"),
    ("delivered", r#"{"room": "{room}", "seq": 4}"#, "read"),
];

struct Case {
    expected: String,
    scope: &'static str,
    method: &'static str,
    path: &'static str,
    body: String,
}

fn cases() -> impl Iterator<Item = Case> {
    include_str!("matrix.txt").lines().filter(|line| !line.is_empty() && !line.starts_with('#')).map(|line| {
        let words: Vec<&str> = line.split_whitespace().collect();
        Case { expected: words[..3].concat(), scope: words[3], method: words[4], path: words[5], body: words[6..].join(" ") }
    })
}

struct Team {
    /// In the order of the matrix's columns.
    roles: Vec<User>,
    author: User,
    colleague: User,
    workspace: RoomId,
    room: RoomId,
}

impl Team {
    async fn sign_up(node: &Process) -> Self {
        let target = node.target();
        let admin = User::sign_up(target, "first").await;
        let promoted = node.command(&["user", "promote", "first"]).output().unwrap();
        assert!(promoted.status.success(), "{promoted:?}");
        let mut roles = vec![User { id: UserId::default(), api: Api::anonymous(target) }, User::sign_up(target, "outsider").await, admin];
        for number in 0..8 {
            roles.push(User::sign_up(target, &format!("user{number}")).await);
        }
        let (author, colleague) = (User::sign_up(target, "author").await, User::sign_up(target, "colleague").await);
        let mut team = Self { roles, author, colleague, workspace: RoomId::default(), room: RoomId::default() };
        team.reset("workspace").await;
        team
    }

    /// Creates a new room of this kind.
    async fn reset(&mut self, scope: &str) {
        let [_, _, _, outer_guest, outer_member, manager, founder, guest, member, moderator, owner] = &self.roles[..] else {
            unreachable!()
        };
        if scope == "workspace" {
            let members = [outer_member, member, moderator, owner, &self.author, &self.colleague];
            self.workspace = founder.create("workspace", json!({ "name": "team" }), &members).await;
            self.room = self.workspace;
            for (user, role) in [(outer_guest, "guest"), (guest, "guest"), (manager, "moderator")] {
                founder.set_role(self.workspace, user, role).await;
            }
        } else if scope != "none" {
            let settings = json!({ "name": "channel", "workspace": self.workspace, "public": scope == "public" });
            // The guest is an ordinary member here: the workspace role must limit the channel role.
            self.room = owner.create("channel", settings, &[guest, member, &self.author]).await;
            self.author.post(self.room).await.unwrap();
            owner.set_role(self.room, moderator, "moderator").await;
        }
    }

    fn fill(&self, template: &str) -> String {
        let new = Uuid::now_v7();
        let known = [
            ("{room}", self.room.0),
            ("{workspace}", self.workspace.0),
            ("{user}", self.author.id.0),
            ("{colleague}", self.colleague.id.0),
        ];
        let ids = known.into_iter().chain([("{new}", new), ("{invite}", new), ("{login}", new)]);
        ids.fold(template.replace("{seq}", "2").replace("{emoji}", "x"), |text, (name, id)| text.replace(name, &id.to_string()))
    }

    async fn attempt(&self, user: &User, case: &Case) -> Result<(), String> {
        let mut body = if case.body.is_empty() { Value::Null } else { serde_json::from_str(&self.fill(&case.body)).unwrap() };
        if case.method != "WS" {
            return user.call(&format!("{} {}", case.method, self.fill(case.path)), body).await.map(drop);
        }
        let mut connection = user.connect().await;
        body["id"] = json!(7);
        connection.send(json!({ case.path: body }));
        let response = connection.until(|frame| frame.as_object().unwrap().values().any(|fields| fields["id"] == 7)).await;
        response.ok_or("unauthenticated")?["error"]["code"].as_str().map_or(Ok(()), |code| Err(code.to_owned()))
    }
}

fn letter(outcome: &Result<(), String>) -> String {
    match outcome.as_ref().map_err(String::as_str) {
        Ok(()) => "y".into(),
        Err(code @ ("unauthenticated" | "forbidden" | "not_found" | "bad_request" | "last_owner")) => code[..1].into(),
        Err(other) => format!("<{other}>"),
    }
}

async fn run(cases: impl Iterator<Item = Case>) {
    let folder = tempfile::tempdir().unwrap();
    let node = start_node(&folder).await;
    let (mut team, mut failures) = (Team::sign_up(&node).await, Vec::new());
    for case in cases {
        team.reset(case.scope).await;
        let mut outcomes = String::new();
        for user in team.roles.clone() {
            let outcome = team.attempt(&user, &case).await;
            outcomes += &letter(&outcome);
            if outcome.is_ok() && case.method != "GET" {
                team.reset(case.scope).await;
            }
        }
        if outcomes != case.expected {
            failures.push(format!("{} {} ({}): expected {}, got {outcomes}", case.method, case.path, case.scope, case.expected));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[tokio::test]
async fn every_route_against_every_role() {
    run(cases().filter(|case| case.method != "WS")).await;
}

#[tokio::test]
async fn every_socket_request_against_every_role() {
    run(cases().filter(|case| case.method == "WS")).await;
}

#[tokio::test]
async fn only_members_reach_a_room_with_unanswered_requests() {
    let folder = tempfile::tempdir().unwrap();
    let node = start_node(&folder).await;
    let mut team = Team::sign_up(&node).await;
    team.reset("public").await;
    // A receipt starts at its member's join, so the delivered message must follow the last join.
    team.author.post(team.room).await.unwrap();
    let (outsiders, members) = team.roles[1..].split_at(6);
    let mut observer = team.author.connect().await;
    for (request, fields, broadcast) in UNANSWERED {
        let names = |frame: &Value, user: &User| frame[broadcast].to_string().contains(&user.id.to_string());
        for user in outsiders.iter().chain(members) {
            let mut connection = user.connect().await;
            connection.send(json!({ request: serde_json::from_str::<Value>(&team.fill(fields)).unwrap() }));
            connection.send(json!({ "ping": { "id": 1 } }));
            connection.until(|frame| frame.get("pong").is_some()).await.unwrap();
            if members.iter().any(|member| member.id == user.id) {
                let received = observer.until(|frame| {
                    assert!(!outsiders.iter().any(|outsider| names(frame, outsider)), "{frame}");
                    // A typing notice names three users at most.
                    names(frame, user) || frame[broadcast]["count"] == members.len()
                });
                let received = tokio::time::timeout(std::time::Duration::from_secs(60), received).await;
                received.unwrap_or_else(|_| panic!("a member's `{request}` was not broadcast")).unwrap();
            }
        }
    }
}

#[tokio::test]
async fn only_members_get_anything_from_a_room_that_they_show() {
    let folder = tempfile::tempdir().unwrap();
    let node = start_node(&folder).await;
    let mut team = Team::sign_up(&node).await;
    team.reset("public").await;
    let mut connections = Vec::new();
    for user in &team.roles[1..] {
        let mut connection = user.connect().await;
        connection.send(json!({ "show": { "rooms": [team.room] } }));
        connection.send(json!({ "ping": { "id": 1 } }));
        connection.until(|frame| frame.get("pong").is_some()).await.unwrap();
        connections.push(connection);
    }
    let mut typist = team.author.connect().await;
    typist.send(json!({ "typing": { "room": team.room, "on": true } }));
    typist.send(json!({ "ping": { "id": 1 } }));
    typist.until(|frame| frame.get("pong").is_some()).await.unwrap();
    let (outsiders, members) = connections.split_at_mut(6);
    for member in members {
        member.until(|frame| frame.get("typing").is_some()).await.unwrap();
    }
    for outsider in outsiders {
        outsider.send(json!({ "ping": { "id": 2 } }));
        let pong = outsider.until(|frame| {
            assert!(!frame.to_string().contains(&team.room.to_string()), "{frame}");
            frame.get("pong").is_some()
        });
        pong.await.unwrap();
    }
}

#[test]
fn the_matrix_lists_every_route_and_socket_request() {
    let is_listed = |method: &str, path: &str| {
        cases().any(|case| case.method.eq_ignore_ascii_case(method) && case.path.split('?').next() == Some(path))
    };
    let unlisted: Vec<&str> = CORE_ROUTES.iter().filter(|route| !is_listed(route.method, route.path)).map(|route| route.name).collect();
    assert!(unlisted.is_empty(), "add these routes to tests/access/matrix.txt: {unlisted:?}");

    // The decoder's error lists the requests that exist.
    let error = serde_json::from_value::<ClientEvent>(json!({ "?": {} })).unwrap_err().to_string();
    let requests: Vec<&str> = error.split('`').skip(3).step_by(2).collect();
    assert_eq!(requests[..2], ["hello", "post"]);
    // `show` has its own test. A `heartbeat` names nothing and gets no response.
    for request in requests[1..].iter().filter(|request| !["show", "heartbeat"].contains(*request)) {
        assert!(
            is_listed("WS", request) || UNANSWERED.iter().any(|(name, ..)| name == request),
            "add {request} to tests/access/matrix.txt"
        );
    }
}
