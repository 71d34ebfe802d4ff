//! Authorisation on running nodes: every request against every role, and the workspace cascade.

mod cascade;
mod leaks;
mod matrix;

use std::time::{Duration, Instant};

use loadtest::client::{Api, Error, Received, Socket, Target};
use loadtest::process::{Process, quiet_keys};
use schema::wire::Format;
use schema::{DeviceId, RoomId, UserId};
use serde_json::{Value, json};
use uuid::Uuid;

/// Only ends a test that hangs.
const TIMEOUT: Duration = Duration::from_secs(120);

async fn start_node(folder: &tempfile::TempDir) -> Process {
    Process::start(env!("CARGO_BIN_EXE_hubbub").as_ref(), folder.path(), &quiet_keys(), None).await.unwrap()
}

pub async fn eventually(what: &str, mut condition: impl AsyncFnMut() -> bool) {
    let deadline = Instant::now() + TIMEOUT;
    while !condition().await {
        assert!(Instant::now() < deadline, "timed out waiting until {what}");
        tokio::time::sleep(Duration::from_millis(20)).await; // poll
    }
}

#[derive(Clone)]
pub struct User {
    pub id: UserId,
    pub api: Api,
}

impl User {
    async fn sign_up(target: Target, name: &str) -> Self {
        let tokens = Api::anonymous(target).sign_up(name, "a long password", DeviceId(Uuid::now_v7())).await.unwrap();
        Self { id: tokens.user, api: Api::signed_in(target, &tokens.access) }
    }

    /// `request` is a method and a path. The error is the problem's code.
    async fn call(&self, request: &str, body: Value) -> Result<Value, String> {
        let (method, path) = request.split_once(' ').unwrap();
        match self.api.call(method.parse().unwrap(), path, (!body.is_null()).then(|| body.to_string().into())).await {
            Ok(value) => Ok(value),
            // A success without a body.
            Err(Error::Response { .. }) => Ok(Value::Null),
            Err(Error::Problem(problem)) => Err(problem.code),
            Err(error) => panic!("{request}: {error}"),
        }
    }

    async fn ok(&self, request: &str, body: Value) -> Value {
        self.call(request, body).await.unwrap_or_else(|code| panic!("{request}: {code}"))
    }

    async fn create(&self, kind: &str, settings: Value, members: &[&User]) -> RoomId {
        let (room, members) = (RoomId(Uuid::now_v7()), members.iter().map(|member| member.id).collect::<Vec<_>>());
        self.ok("POST /v1/rooms", json!({ "room": room, "kind": kind, "settings": settings, "members": members })).await;
        room
    }

    async fn set_role(&self, room: RoomId, user: &User, role: &str) {
        self.ok(&format!("PUT /v1/rooms/{room}/members/{}", user.id), json!({ "role": role })).await;
    }

    async fn post(&self, room: RoomId) -> Result<Value, String> {
        self.call(&format!("POST /v1/rooms/{room}/messages"), json!({ "text": "hello" })).await
    }

    pub async fn is_locked_out(&self, room: RoomId) -> bool {
        self.call(&format!("GET /v1/rooms/{room}/messages"), Value::Null).await.is_err_and(|code| code == "not_found")
    }

    /// Without a token, the socket is left unauthenticated.
    async fn connect(&self) -> Connection {
        let mut connection = Connection(Socket::open(self.api.target, Format::Json).await.unwrap());
        if let Some(token) = &self.api.access {
            connection.send(json!({ "hello": { "token": token, "device": Uuid::now_v7() } }));
            connection.until(|frame| frame.get("ready").is_some()).await.unwrap();
        }
        connection
    }
}

struct Connection(Socket);

impl Connection {
    fn send(&mut self, frame: Value) {
        self.0.push(&serde_json::from_value(frame).unwrap());
    }

    /// The first frame that matches. `None` if the socket is closed first.
    async fn until(&mut self, mut matches: impl FnMut(&Value) -> bool) -> Option<Value> {
        loop {
            match tokio::time::timeout(TIMEOUT, self.0.receive()).await.expect("no frame arrived").ok()? {
                Some(Received::Event(event)) if matches(&json!(event)) => return Some(json!(event)),
                Some(Received::Closed(_)) => return None,
                _ => {}
            }
        }
    }
}
