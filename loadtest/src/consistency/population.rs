//! The checked users, their rooms and the nodes that they can reach. All futures that use them run in one task.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context, Result};
use bytes::Bytes;
use hyper::Method;
use schema::rest::Committed;
use schema::wire::{from_json, to_json};
use schema::{RoomId, UserId};
use serde_json::{Value, json};
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep, timeout};
use uuid::Uuid;

use super::device::Device;
use super::expected::{Expected, Position};
use crate::client::{Api, Error, JSON, Target, is_temporary};
use crate::plan::Random;
use crate::run;
use crate::users::{TestUser, create_rooms};

pub const USERS: usize = 24;
const ROOMS: usize = 5;
/// A user's first connections are never closed by the client. The others are tabs that it opens during the run.
pub(crate) const PERMANENT_DEVICES: usize = 2;
pub const DEVICES: usize = 4;
/// After this long without a response, a request has an unknown outcome and is retried.
pub const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(3);
pub const RETRY_DELAY: Duration = Duration::from_millis(250);
/// The random streams of the load are numbered by its users, so these start far above them.
const FIRST_STREAM: u64 = 1 << 48;

pub struct Login {
    pub id: UserId,
    pub name: String,
    /// The tokens, and when they were issued.
    current: Mutex<(TestUser, Instant)>,
}

impl Login {
    fn new(user: TestUser) -> Self {
        Self { id: user.tokens.user, name: user.name.clone(), current: Mutex::new((user, Instant::now())) }
    }

    /// Renews the tokens at half their lifetime, which leaves time to outlast a fault.
    pub async fn credentials(&self, target: Target) -> TestUser {
        let (user, issued_at) = &mut *self.current.lock().await;
        if issued_at.elapsed().as_secs() > u64::from(user.tokens.expires_in_s / 2)
            && let Some(refresh) = user.tokens.refresh.clone()
            && let Ok(Ok(tokens)) = timeout(ATTEMPT_TIMEOUT, Api::anonymous(target).refresh_as(&refresh, Some(user.device))).await
        {
            user.tokens = tokens;
            *issued_at = Instant::now();
        }
        user.clone()
    }
}

pub struct User {
    pub login: Login,
    pub expected: RefCell<Expected>,
    pub devices: [Device; DEVICES],
}

pub struct Population {
    /// Owns the rooms, and makes all posts and membership changes.
    host: Login,
    pub users: Vec<User>,
    /// Nobody leaves the first room, because users see each other's status only while they share one.
    pub rooms: Vec<RoomId>,
    /// Each room's newest acknowledged message.
    pub newest: RefCell<BTreeMap<RoomId, Position>>,
    pub nodes: RefCell<Vec<SocketAddr>>,
    /// The number of acknowledged changes and posts.
    pub changes: Cell<u64>,
    seed: u64,
}

impl Population {
    pub async fn create(options: &run::Options, seed: u64) -> Result<Self> {
        let node = options.nodes.first().context("the consistency check requires a node started by the harness")?;
        let mut accounts = node.create_users("check-", USERS as u32 + 1, &|_| {}).await?;
        let mut random = Random::of(seed, FIRST_STREAM);
        let mut choose_members = |room| {
            let members = (0..USERS).filter(|_| room == 0 || random.unit() < 0.6);
            std::iter::once(USERS).chain(members).collect()
        };
        let members: Vec<Vec<usize>> = (0..ROOMS).map(&mut choose_members).collect();
        let created = create_rooms(Target::new(options.addresses[0]), None, &accounts, &members, &|_| {}).await?;
        let rooms: Vec<_> = created.into_iter().map(|(room, _)| room).collect();
        let host = Login::new(accounts.remove(USERS));
        let users = accounts.into_iter().enumerate().map(|(index, account)| {
            let mut expected = Expected::default();
            rooms.iter().zip(&members).for_each(|(room, members)| expected.room(*room).set_member(1, members.contains(&index)));
            User { login: Login::new(account), expected: RefCell::new(expected), devices: std::array::from_fn(|_| Device::new()) }
        });
        let users = users.collect();
        let nodes = RefCell::new(options.addresses.clone());
        Ok(Self { host, users, rooms, newest: RefCell::default(), nodes, changes: Cell::new(0), seed })
    }

    pub fn random(&self, user: usize) -> Random {
        Random::of(self.seed, FIRST_STREAM + 1 + user as u64)
    }

    /// Any number selects a node, and consecutive numbers select different ones.
    pub fn node(&self, number: usize) -> Target {
        let nodes = self.nodes.borrow();
        Target::new(nodes[number % nodes.len()])
    }

    /// The users whose status this user's connections watch: the user and the next one.
    pub fn watched_by(&self, user: usize) -> Vec<UserId> {
        vec![self.users[user].login.id, self.users[(user + 1) % USERS].login.id]
    }

    /// Repeats a request on one node after the other until its outcome is known. Returns the node that answered.
    pub async fn call(
        &self,
        login: &Login,
        first_node: usize,
        method: Method,
        path: &str,
        body: Option<Value>,
    ) -> (Target, Result<Bytes, Error>) {
        // The key keeps an attempt that a paused node executes late from undoing a later change.
        let key = (method != Method::GET).then(Uuid::now_v7);
        let body = body.map(|body| (JSON, to_json(&body)));
        let mut node = first_node;
        loop {
            let target = self.node(node);
            let api = Api::signed_in(target, &login.credentials(target).await.tokens.access);
            match timeout(ATTEMPT_TIMEOUT, api.send(method.clone(), path, body.clone(), key)).await {
                Ok(result) if !result.as_ref().is_err_and(is_temporary) => return (target, result),
                _ => sleep(RETRY_DELAY).await,
            }
            node += 1;
        }
    }

    async fn append(&self, node: usize, method: Method, path: &str, body: Option<Value>) -> Result<Position> {
        let (target, response) = self.call(&self.host, node, method.clone(), path, body).await;
        let response = response.with_context(|| format!("{} refused {method} {path}", target.node))?;
        let committed: Committed = from_json(&response).map_err(|error| Error::Response { path: path.to_owned(), reason: error.0 })?;
        self.changes.update(|count| count + 1);
        Ok(Position { seq: committed.seq, ordinal: committed.ordinal })
    }

    pub async fn post(&self, node: usize, room: RoomId) -> Result<Position> {
        let posted = self.append(node, Method::POST, &format!("/v1/rooms/{room}/messages"), Some(json!({ "text": "probe" }))).await?;
        self.newest.borrow_mut().entry(room).and_modify(|newest| *newest = posted.max(*newest)).or_insert(posted);
        Ok(posted)
    }

    pub(crate) async fn set_member(&self, node: usize, room: RoomId, user: &User, is_member: bool) -> Result<()> {
        let path = format!("/v1/rooms/{room}/members/{}", user.login.id);
        let method = if is_member { Method::PUT } else { Method::DELETE };
        let changed = self.append(node, method, &path, is_member.then(|| json!({}))).await?;
        user.expected.borrow_mut().room(room).set_member(changed.seq, is_member);
        Ok(())
    }
}
