//! An open room on Hubbub with its publisher, a member who posts over a WebSocket.

use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use hyper::Method;
use schema::RoomId;
use schema::client::RoomCommand;
use schema::rest::{BatchResults, ServerRoom};
use serde_json::{Value, json};
use tokio::sync::oneshot;
use tokio::time::timeout;

use super::info::{Info, State};
use super::job::{Endpoint, Protocol};
use super::nodes::Nodes;
use super::report::Usage;
use super::{Broadcaster, Options};
use crate::client::{Client, Outcome, Settings, Start, Target};
use crate::history::{Clock, Recorder};
use crate::peers::text;

/// The server API's limit for one request.
const MEMBERS_PER_REQUEST: usize = 1_000;
const ACK_TIMEOUT: Duration = Duration::from_secs(60);

pub struct Room<'a> {
    nodes: &'a Nodes,
    id: RoomId,
    protocol: Protocol,
    /// The index of the node that owns the room at the start.
    owner: usize,
    /// The events that each node had committed before the room was opened.
    committed: Vec<u64>,
    /// What the owner had used when it was killed.
    killed: Option<Usage>,
    publisher: Client,
    pending: Vec<oneshot::Receiver<Outcome>>,
    seqs: Vec<u64>,
    info: Info,
}

impl<'a> Room<'a> {
    pub async fn create(nodes: &'a Nodes, name: &str, options: &Options) -> Result<Self> {
        let publisher = nodes.all[0].create_users("publisher", 1, &|_| {}).await?.remove(0);
        let request = json!({ "external_id": name, "owner": publisher.tokens.user, "settings": { "name": name } });
        let id = nodes.call::<ServerRoom>(Method::POST, "/v1/server/rooms", &request).await?.id;
        let access = json!({ "viewers": "anyone", "post": true, "react": true });
        let committed = nodes.committed().await?;
        nodes.call::<Value>(Method::PUT, &format!("/v1/server/rooms/{id}/access"), &access).await?;
        let owner = nodes.busiest_since(&committed).await?;
        let protocol = if options.members {
            add_members(nodes, id, options.viewers).await?
        } else {
            Protocol::Viewers { room: id, name: name.to_owned() }
        };
        // In a cluster the publisher's node is not the owner, so it survives the kill.
        let target = Target::new(nodes.addresses[(owner + 1) % nodes.addresses.len()]);
        let settings = Settings { start: Start::Head, ..publisher.settings(target) };
        let publisher = Client::start(settings, Clock::start(), Recorder::disabled());
        let info = Info::new(options, nodes, owner, id, name);
        Ok(Self { nodes, id, protocol, owner, committed, killed: None, publisher, pending: Vec::new(), seqs: Vec::new(), info })
    }
}

async fn add_members(nodes: &Nodes, room: RoomId, count: u32) -> Result<Protocol> {
    let users = nodes.all[0].create_users("member", count, &|_| {}).await?;
    for chunk in users.chunks(MEMBERS_PER_REQUEST) {
        let add: Vec<_> = chunk.iter().map(|user| json!({ "user": user.tokens.user })).collect();
        let added: BatchResults = nodes.call(Method::POST, &format!("/v1/server/rooms/{room}/members"), &json!({ "add": add })).await?;
        ensure!(added.failed == 0, "{} of {} members could not be added", added.failed, chunk.len());
    }
    Ok(Protocol::Members { room, logins: users.into_iter().map(|user| (user.tokens.access, user.device)).collect() })
}

impl Broadcaster for Room<'_> {
    fn endpoint(&self) -> Endpoint {
        Endpoint { nodes: self.nodes.addresses.clone(), protocol: self.protocol.clone() }
    }

    async fn publish(&mut self, number: u64) -> Result<()> {
        let mut text = String::new();
        text::write(&mut text, 0, number);
        self.pending.push(self.publisher.submit(self.id, RoomCommand::Post { text, reply: None, origin: None }).await?);
        Ok(())
    }

    async fn acknowledged(&mut self) -> Result<Vec<u64>> {
        for response in std::mem::take(&mut self.pending) {
            let number = self.seqs.len() + 1;
            let outcome = timeout(ACK_TIMEOUT, response).await.with_context(|| format!("post {number} was not acknowledged"))?;
            match outcome.context("the publisher stopped")? {
                Outcome::Landed { seq } => self.seqs.push(seq.with_context(|| format!("post {number} was acknowledged without a seq"))?),
                Outcome::Refused(refusal) => bail!("post {number} was refused: {}", refusal.message),
            }
        }
        Ok(self.seqs.clone())
    }

    async fn usage(&self) -> Result<Usage> {
        let mut sum = Usage { cpu_us: self.nodes.store_cpu_us().await?, ..Usage::default() };
        for index in 0..self.nodes.all.len() {
            sum += match self.killed.filter(|_| index == self.owner) {
                Some(usage) => usage,
                None => self.nodes.usage_of(index).await?,
            };
        }
        Ok(sum)
    }

    async fn enter(&mut self, state: State) -> Result<()> {
        if state == State::Killed {
            ensure!(self.nodes.busiest_since(&self.committed).await? == self.owner, "the room moved to another node before the kill");
            self.killed = Some(self.nodes.usage_of(self.owner).await?);
            self.nodes.all[self.owner].process().await?.kill()?;
            eprintln!("hubbub: killed the room's owner, {}", self.nodes.addresses[self.owner]);
        }
        self.info.announce(state).await
    }
}
