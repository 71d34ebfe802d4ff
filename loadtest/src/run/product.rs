//! The actions that use the REST API: threads, uploads, search, the inbox, the server API and open rooms. Each is timed until its result
//! has been read back. Their messages carry markers, so the ledger checks their delivery like that of any post.

use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::rc::Rc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use bytes::Bytes;
use hyper::Method;
use schema::client::Subscribe;
use schema::wire::{Format, from_json, to_json};
use schema::{ClientEvent, ErrorCode, RoomId, ServerEvent};
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};
use uuid::Uuid;

use super::job::Job;
use super::text::Marker;
use super::user::{Shared, Timing, User};
use crate::client::{Api, Error, JSON, Retries, Socket, Target};
use crate::measure::ActionKind;
use crate::report::ViolationKind;

const IN_FLIGHT_MAX: u64 = 10_000;
/// The size of the text that accompanies a file.
const CAPTION_BYTES: u32 = 128;
/// How long an acknowledged message may take to become visible. It is shorter than the wait for responses after the last phase.
const VISIBLE_TIMEOUT: Duration = Duration::from_secs(20);
/// Concurrent REST posts have no order, so each is the only message of its own sender. These senders are numbered above all users.
const FIRST_SENDER: u32 = 10_000_000;
/// An anchor is replaced after this many events, so that its thread fits one page and a search without an index reaches it.
const ANCHOR_EVENTS_MAX: u64 = 100;

/// What the REST actions of one worker share.
pub(crate) struct ProductActions {
    shared: Rc<Shared>,
    api_key: Option<String>,
    next_sender: Cell<u32>,
    workers: u32,
    /// For each room, a recent message that is never edited. It is the root of replies and the target of searches.
    anchors: RefCell<HashMap<u32, Posted>>,
    /// Keyed by the number of actions that started earlier.
    in_flight: RefCell<HashMap<u64, (ActionKind, Timing)>>,
    started: Cell<u64>,
}

#[derive(Clone, Copy)]
struct Posted {
    seq: u64,
    sender: u32,
}

impl ProductActions {
    pub fn new(job: &Job, shared: Rc<Shared>) -> Rc<Self> {
        let api_key = job.settings.api_key.clone();
        let next_sender = Cell::new(FIRST_SENDER + job.worker);
        let anchors = RefCell::default();
        Rc::new(Self { shared, api_key, next_sender, workers: job.workers, anchors, in_flight: RefCell::default(), started: Cell::new(0) })
    }

    pub fn in_flight(&self) -> u64 {
        self.in_flight.borrow().len() as u64
    }
    pub fn unanswered(&self) -> Vec<(ActionKind, Timing)> {
        self.in_flight.borrow().values().copied().collect()
    }

    /// Performs the action in a new task. Any failure is a violation.
    pub fn start(self: &Rc<Self>, user: &User, kind: ActionKind, room: u32, bytes: u32, timing: Timing) {
        let all = Rc::clone(self);
        let account = user.account;
        let target = user.target.clone();
        self.shared.accounting.borrow_mut().tally.record_start(kind);
        let number = self.started.replace(self.started.get() + 1);
        self.in_flight.borrow_mut().insert(number, (kind, timing));
        tokio::task::spawn_local(async move {
            let shared = &*all.shared;
            let id = shared.accounting.borrow().ledger.id(room);
            let result = Action { all: &all, shared, account, target, kind, room, id, bytes, timing }.perform().await;
            all.in_flight.borrow_mut().remove(&number);
            let mut accounting = shared.accounting.borrow_mut();
            let now_us = shared.clock.now_us().max(timing.actual_us);
            match result {
                Ok(()) => accounting.tally.record_done(kind, now_us - timing.intended_us, now_us - timing.actual_us),
                Err(error) => {
                    accounting.tally.of_mut(kind).refused += 1;
                    accounting.ledger.violations.add(ViolationKind::Wrong, id, None, format!("`{}` failed: {error:#}", kind.text()));
                }
            }
        });
    }
}

struct Action<'a> {
    all: &'a ProductActions,
    shared: &'a Shared,
    account: u32,
    target: Cell<Target>,
    kind: ActionKind,
    room: u32,
    id: RoomId,
    bytes: u32,
    timing: Timing,
}

impl Action<'_> {
    async fn perform(&self) -> Result<()> {
        ensure!(self.all.in_flight() <= IN_FLIGHT_MAX, "{IN_FLIGHT_MAX} actions are already in flight");
        let id = self.id;
        match self.kind {
            ActionKind::Thread => {
                let root = self.anchor().await?.seq;
                let Posted { seq, .. } = self.post(json!({ "thread": { "root": root } })).await?;
                let found = self.find(&format!("/v1/rooms/{id}/threads/{root}?limit=50"), "events", |event| event["seq"] == seq).await;
                found.with_context(|| format!("reply {seq} in thread {root}"))
            }
            ActionKind::Search => {
                let Posted { seq, sender } = self.anchor().await?;
                let path = format!("/v1/search?type=messages&q={sender}%20in:{id}");
                self.find(&path, "messages", |hit| hit["message"]["seq"] == seq).await.with_context(|| format!("message {seq}"))
            }
            ActionKind::Inbox => {
                let seq = self.last_message();
                let id = id.to_string();
                let found = self.find("/v1/inbox?limit=20", "rooms", |room| room["room"] == id && room["head"].as_u64() >= Some(seq)).await;
                found.with_context(|| format!("the room at seq {seq}"))
            }
            ActionKind::ServerPost => {
                let user = self.shared.accounts.get(self.account).tokens.user;
                self.post_to("/v1/server/messages", json!({ "room": id, "user": user })).await.map(drop)
            }
            ActionKind::Upload => self.upload().await,
            ActionKind::View => self.view().await,
            other => bail!("`{}` is not a REST action", other.text()),
        }
    }

    async fn upload(&self) -> Result<()> {
        let mut content = vec![0; self.bytes as usize];
        // The leading zeros keep the server from taking the file for an image.
        rand::fill(&mut content[16..]);
        let content = Bytes::from(content);
        let path = format!("/v1/rooms/{}/files?name=load.bin", self.id);
        let file: Value = from_json(&self.send(Method::POST, &path, Some(("application/octet-stream", content.clone()))).await?)?;
        let Posted { seq, .. } = self.post(json!({ "attachments": [file["attachment"]] })).await?;
        let downloaded = self.send(Method::GET, file["url"].as_str().context("the file has no `url`")?, None).await?;
        ensure!(downloaded == content, "the file of message {seq} differs from the upload");
        Ok(())
    }

    /// Subscribes without an account, then posts as the member. The viewer must get every event up to that post, in order.
    async fn view(&self) -> Result<()> {
        let token = self.call(Method::POST, &format!("/v1/server/rooms/{}/viewer-tokens", self.id), Some(json!({}))).await?;
        let subscribe =
            Subscribe { id: 1, room: Some(self.id), name: None, token: token["token"].as_str().map(str::to_owned), after: None };
        let mut retries = Retries::default();
        loop {
            let Err(error) = self.view_once(subscribe.clone()).await else { return Ok(()) };
            self.wait_to_retry(error.downcast()?, &mut retries).await?;
        }
    }

    async fn view_once(&self, subscribe: Subscribe) -> Result<()> {
        let mut socket = Socket::open(self.target.get(), Format::Json).await?;
        socket.push(&ClientEvent::Subscribe(subscribe));
        let mut received = 0;
        let mut posted = u64::MAX;
        while received < posted {
            let events = match timeout(VISIBLE_TIMEOUT, socket.next_event()).await.context("the viewer did not get the post")?? {
                ServerEvent::Subscribed(subscribed) => {
                    (received, posted) = (subscribed.head, self.post(json!({})).await?.seq);
                    continue;
                }
                // The socket reports the range of `reaction_totals` as a gap.
                ServerEvent::Gap(reactions) => {
                    ensure!(reactions.from <= received + 1, "the viewer got totals from seq {} after {received}", reactions.from);
                    received = received.max(reactions.to);
                    continue;
                }
                ServerEvent::Event(event) => vec![event],
                ServerEvent::Events(batch) => batch.events,
                ServerEvent::Behind(_) => return Err(Error::Lost(std::io::Error::other("the viewer fell behind")).into()),
                ServerEvent::Error(refusal) if !refusal.code.is_temporary() => bail!("cannot subscribe: {}", refusal.message),
                _ => continue,
            };
            for event in events {
                ensure!(event.seq == received + 1, "the viewer got seq {} after {received}", event.seq);
                received = event.seq;
                self.shared.accounting.borrow_mut().ledger.record(self.room, &event, None);
            }
        }
        socket.close();
        Ok(())
    }

    fn last_message(&self) -> u64 {
        self.shared.accounting.borrow().ledger.last_message(self.room).unwrap_or(0)
    }

    async fn anchor(&self) -> Result<Posted> {
        let known = self.all.anchors.borrow().get(&self.room).copied();
        if let Some(anchor) = known.filter(|anchor| self.last_message() < anchor.seq + ANCHOR_EVENTS_MAX) {
            return Ok(anchor);
        }
        let anchor = self.post(json!({})).await?;
        self.all.anchors.borrow_mut().insert(self.room, anchor);
        Ok(anchor)
    }

    async fn post(&self, body: Value) -> Result<Posted> {
        self.post_to(&format!("/v1/rooms/{}/messages", self.id), body).await
    }

    async fn post_to(&self, path: &str, mut body: Value) -> Result<Posted> {
        let sender = self.all.next_sender.replace(self.all.next_sender.get() + self.all.workers);
        // Delivery latency includes the generator's lag, but not the action's earlier requests.
        let lag_us = self.timing.actual_us - self.timing.intended_us;
        let marker = Marker { room: self.room, sender, number: 1, intended_us: self.shared.clock.now_us() - lag_us, lag_us };
        let text_bytes = if self.kind == ActionKind::Upload { CAPTION_BYTES } else { self.bytes };
        body["text"] = marker.prose(text_bytes as usize).into();
        self.shared.accounting.borrow_mut().counts.submitted += 1;
        let seq = self.call(Method::POST, path, Some(body)).await?["seq"].as_u64().context("the response has no `seq`")?;
        let mut accounting = self.shared.accounting.borrow_mut();
        accounting.counts.acked += 1;
        accounting.ledger.record_ack(self.room, sender, 1, Some(seq));
        Ok(Posted { seq, sender })
    }

    /// Reads the pages of a list until it has a matching item. Projections are asynchronous, so it starts again after the last page.
    async fn find(&self, path: &str, list: &str, matches: impl Fn(&Value) -> bool) -> Result<()> {
        let started = Instant::now();
        let mut cursor = String::new();
        let mut retries = Retries::default();
        loop {
            let page = self.call(Method::GET, &format!("{path}{cursor}"), None).await?;
            if page[list].as_array().with_context(|| format!("the response has no `{list}`"))?.iter().any(&matches) {
                return Ok(());
            }
            cursor = page["cursor"].as_str().map_or_else(String::new, |cursor| format!("&cursor={cursor}"));
            if cursor.is_empty() {
                ensure!(started.elapsed() < VISIBLE_TIMEOUT, "not found within {} s", VISIBLE_TIMEOUT.as_secs());
                sleep(retries.next_delay()).await;
            }
        }
    }

    async fn call(&self, method: Method, path: &str, body: Option<Value>) -> Result<Value> {
        Ok(from_json(&self.send(method, path, body.map(|body| (JSON, to_json(&body)))).await?)?)
    }

    /// Sends a request with the API key or the user's token, as the route requires, and retries it under one idempotency key.
    async fn send(&self, method: Method, path: &str, body: Option<(&str, Bytes)>) -> Result<Bytes> {
        let key = Uuid::now_v7();
        let mut retries = Retries::default();
        loop {
            let attempt = async {
                let api = match self.all.api_key.as_ref().filter(|_| path.starts_with("/v1/server/")) {
                    Some(api_key) => Api::signed_in(self.target.get(), api_key),
                    None => self.shared.accounts.api(self.account, self.target.get()).await?,
                };
                api.send(method.clone(), path, body.clone(), Some(key)).await
            };
            match attempt.await {
                Ok(response) => return Ok(response),
                Err(error) if error.has_code(ErrorCode::TokenExpired) => {
                    self.shared.accounts.renew(self.account, self.target.get()).await?
                }
                Err(error) => self.wait_to_retry(error, &mut retries).await?,
            }
        }
    }

    async fn wait_to_retry(&self, error: Error, retries: &mut Retries) -> Result<()> {
        let is_refusal = matches!(error, Error::Problem(_) | Error::Status { status: 429, .. });
        retries.wait(error).await?;
        let mut accounting = self.shared.accounting.borrow_mut();
        let stats = accounting.tally.of_mut(self.kind);
        stats.deferred += 1;
        stats.disconnected += u64::from(!is_refusal);
        self.target.update(|target| self.shared.targets.next(target));
        Ok(())
    }
}
