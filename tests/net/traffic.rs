//! The clients of the service cases. Each node has one resident client, which is in every room and stays connected. Visitors are in ten
//! rooms each and connect anew in every round.

use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use futures_util::future::try_join_all;
use loadtest::audit::{self, AuditTarget};
use loadtest::client::{Api, Client, Core, Outcome, Settings, Start, Target};
use loadtest::cluster::LocalCluster;
use loadtest::history::{Clock, Recorder};
use loadtest::users::TestUser;
use schema::client::RoomCommand;
use schema::{Event, EventBody, RoomId};
use tokio::sync::oneshot;

/// Bounds every wait. The cases print their times and do not assert them.
pub const TIMEOUT: Duration = Duration::from_secs(60);
/// With this many, a given node of three owns none in one run of 3,000.
const ROOMS: usize = 20;
const VISITORS: usize = 12;

pub struct Traffic {
    targets: Vec<Target>,
    /// One resident per node, followed by the visitors.
    users: Vec<TestUser>,
    residents: Vec<Client>,
    rooms: Vec<RoomId>,
    next_number: Cell<u64>,
    /// Each acknowledged post with its seq.
    acknowledged: RefCell<Vec<(Post, u64)>>,
}

pub struct Post {
    room: RoomId,
    node: usize,
    /// Rises with each post, and is the message's text.
    number: u64,
}

/// Posts with the receivers of their outcomes.
pub type Unconfirmed = Vec<(Post, oneshot::Receiver<Outcome>)>;

/// When the last post of a round was acknowledged, and when its last visitor was connected.
pub struct Round {
    pub served: Instant,
    pub connected: Instant,
}

impl Traffic {
    /// Creates the users and rooms, and completes one round through all nodes.
    pub async fn start(cluster: &LocalCluster) -> Result<Self> {
        let targets: Vec<_> = cluster.addresses().await?.into_iter().map(Target::new).collect();
        let nodes = targets.len();
        let users = cluster.nodes()[0].create_users("user", (nodes + VISITORS) as u32, &|_| {}).await?;
        let residents: Vec<_> = users.iter().zip(&targets).map(|(user, target)| connect(user, *target)).collect();
        let mut rooms = Vec::new();
        for room in 0..ROOMS {
            let members = (1..users.len()).filter(|user| *user < nodes || user % 2 == room % 2);
            let members = members.map(|user| users[user].tokens.user).collect();
            rooms.push(within("a new room", residents[0].create_group("room", members)).await?);
        }
        let traffic = Self { targets, users, residents, rooms, next_number: Cell::new(0), acknowledged: RefCell::default() };
        traffic.round(&Vec::from_iter(0..nodes)).await.context("before the fault")?;
        Ok(traffic)
    }

    /// Posts to every room through each of `nodes`, while every visitor connects to one of them.
    pub async fn round(&self, nodes: &[usize]) -> Result<Round> {
        let posts = async {
            let submitted = try_join_all(nodes.iter().map(|node| self.post_without_waiting(*node))).await?;
            for (post, outcome) in submitted.into_iter().flatten() {
                self.record(post, outcome.await?)?;
            }
            anyhow::Ok(Instant::now())
        };
        let visits = async {
            self.visit(nodes, Core::is_ready).await?;
            anyhow::Ok(Instant::now())
        };
        let (served, connected) = tokio::join!(within("every room to take a post", posts), within("every user to connect", visits));
        Ok(Round { served: served?, connected: connected? })
    }

    /// Submits one post per room through `node`.
    pub async fn post_without_waiting(&self, node: usize) -> Result<Unconfirmed> {
        let mut posts = Vec::new();
        for room in &self.rooms {
            let number = self.next_number.replace(self.next_number.get() + 1);
            let command = RoomCommand::Post { text: number.to_string(), reply: None, origin: None };
            posts.push((Post { room: *room, node, number }, self.residents[node].submit(*room, command).await?));
        }
        Ok(posts)
    }

    fn record(&self, post: Post, outcome: Outcome) -> Result<()> {
        let Outcome::Committed { seq: Some(seq) } = outcome else { bail!("a post through node {} ended as {outcome:?}", post.node) };
        self.acknowledged.borrow_mut().push((post, seq));
        Ok(())
    }

    /// Connects every visitor to one of `nodes` until `condition` holds for it.
    async fn visit(&self, nodes: &[usize], condition: impl Fn(&Core) -> bool + Clone + Send + 'static) -> Result<()> {
        let visitors = self.users[self.residents.len()..].iter().zip(nodes.iter().cycle());
        let visitors: Vec<_> = visitors.map(|(user, node)| connect(user, self.targets[*node])).collect();
        try_join_all(visitors.iter().map(|visitor| visitor.wait_until(condition.clone()))).await?;
        try_join_all(visitors.into_iter().map(Client::end)).await?;
        Ok(())
    }

    /// Checks the history through each of the `ready` nodes, and what the clients received. Returns the number of acknowledged posts.
    pub async fn verify(&self, ready: &[usize], unconfirmed: Unconfirmed) -> Result<usize> {
        for (post, mut outcome) in unconfirmed {
            if let Ok(outcome @ Outcome::Committed { .. }) = outcome.try_recv() {
                self.record(post, outcome)?;
            }
        }
        let mut heads = HashMap::new();
        for node in ready {
            let reader = Api::signed_in(self.targets[*node], &self.users[*node].tokens.access);
            for room in &self.rooms {
                let events = within("a room's history", audit::read(&AuditTarget { room: *room, reader: reader.clone() })).await?;
                self.check_history(*room, &events).with_context(|| format!("room {room} through node {node}"))?;
                heads.insert(*room, events.len() as u64);
            }
        }
        let complete_rooms = move |core: &Core| heads.iter().filter(|(room, head)| core.last_seq(**room) >= **head).count();
        for (node, resident) in self.residents.iter().enumerate() {
            let complete_rooms = complete_rooms.clone();
            let may_be_away = !ready.contains(&node);
            let is_served = resident.wait_until(move |core| complete_rooms(core) == ROOMS || (may_be_away && !core.is_ready()));
            // A client stops when a node with a wrong clock rejects its tokens.
            let is_served = async { is_served.await.or_else(|stopped| if may_be_away { Ok(()) } else { Err(stopped) }) };
            within(&format!("the client of node {node} to get its messages or be sent away"), is_served).await?;
        }
        within("every user to get ten rooms", self.visit(ready, move |core| complete_rooms(core) == ROOMS / 2)).await?;
        Ok(self.acknowledged.borrow().len())
    }

    /// Every acknowledged post must be at its seq, no post may occur twice, and each sender's posts must be in the order of sending.
    fn check_history(&self, room: RoomId, events: &[Event]) -> Result<()> {
        let mut seq_by_number = HashMap::new();
        let mut last_by_user = HashMap::new();
        for event in events {
            let EventBody::Message(message) = &event.body else { continue };
            let number: u64 = message.text.parse()?;
            ensure!(seq_by_number.insert(number, event.seq).is_none(), "post {number} is duplicated");
            ensure!(last_by_user.insert(event.user, number) < Some(number), "post {number} is out of order");
        }
        for (post, seq) in self.acknowledged.borrow().iter().filter(|(post, _)| post.room == room) {
            let found = seq_by_number.get(&post.number);
            ensure!(found == Some(seq), "post {} was acknowledged at seq {seq}, but is at {found:?}", post.number);
        }
        Ok(())
    }
}

fn connect(user: &TestUser, target: Target) -> Client {
    let settings = Settings { start: Start::Head, ..user.settings(target) };
    Client::start(settings, Clock::start(), Recorder::disabled())
}

/// Fails if `future` does, or takes longer than [`TIMEOUT`].
pub async fn within<T, E: Into<anyhow::Error>>(what: &str, future: impl Future<Output = Result<T, E>>) -> Result<T> {
    let result = tokio::time::timeout(TIMEOUT, future).await.with_context(|| format!("waited {} s for {what}", TIMEOUT.as_secs()))?;
    result.map_err(Into::<anyhow::Error>::into).with_context(|| format!("while waiting for {what}"))
}
