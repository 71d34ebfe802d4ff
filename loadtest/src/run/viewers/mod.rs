//! A worker's standing viewers. They run on their own thread with the counting client, so that they do not delay the users' schedule.

mod history;
mod outbox;
mod pool;
mod requests;
mod thread;
mod viewer;

use std::sync::{Arc, mpsc};
use std::time::Duration;

use anyhow::{Context, Result};
use parking_lot::Mutex;
use schema::RoomId;
use schema::rest::Page;
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep};

pub use history::Message;
pub(crate) use requests::CENTRIFUGO_CONNECT;
use thread::{Call, Status, ViewerThread};

use super::job::{Job, Outcome};
use super::targets::Targets;
use crate::client::{Api, Retries};

const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Dropping it closes the viewers' connections.
#[derive(Default)]
pub struct Viewers {
    /// The number that connects before the first phase.
    pub initial: usize,
    pub status: Arc<Mutex<Status>>,
    /// `None` if the run has no viewers.
    calls: Option<mpsc::Sender<Call>>,
    /// For each viewed room, the seq up to which its history has been read.
    read: Vec<u64>,
}

impl Viewers {
    pub fn start(job: &Job, targets: &Targets) -> Result<Self> {
        if job.audience.rooms.is_empty() {
            return Ok(Self::default());
        }
        let thread = ViewerThread::new(job, targets)?;
        let (sender, calls) = mpsc::channel();
        let read = job.audience.rooms.iter().map(|room| job.rooms.get(room.number).map_or(0, |(_, head)| *head)).collect();
        let viewers = Self { initial: thread.online, status: Arc::clone(&thread.status), calls: Some(sender), read };
        std::thread::spawn(move || thread.run(&calls));
        Ok(viewers)
    }

    /// Runs `call` on the viewers' thread without waiting for it.
    pub fn send(&self, call: impl FnOnce(&mut ViewerThread) + Send + 'static) {
        if let Some(calls) = &self.calls {
            // `verify` reports a thread that has ended.
            calls.send(Box::new(call)).ok();
        }
    }

    /// Waits until every viewer has reached `heads` and has exactly the messages of its room's history, for as long as more arrive.
    pub async fn verify(&mut self, job: &Job, targets: &Targets, heads: &[u64]) -> Result<Outcome> {
        let mut outcome = Outcome::default();
        let mut progress_at = Instant::now();
        while self.calls.is_some() {
            for index in 0..self.read.len() {
                self.read_history(job, targets, index, heads).await?;
            }
            let (sender, checked) = oneshot::channel();
            self.send(move |thread| drop(sender.send(thread.check())));
            let earlier = std::mem::replace(&mut outcome, checked.await.context("the viewers' thread has failed")?);
            if outcome.delivered > earlier.delivered || outcome.receivers > earlier.receivers {
                progress_at = Instant::now();
            }
            if outcome.violations.total() == 0 || progress_at.elapsed() > Duration::from_micros(job.converge_us) {
                break;
            }
            sleep(POLL_INTERVAL).await;
        }
        Ok(outcome)
    }

    /// Passes a room's new messages to the thread. The users' audit compares the same history with what was acknowledged.
    async fn read_history(&mut self, job: &Job, targets: &Targets, index: usize, heads: &[u64]) -> Result<()> {
        let room = &job.audience.rooms[index];
        let required = heads.get(room.number).copied().unwrap_or(0);
        let after = &mut self.read[index];
        let mut messages = Vec::new();
        if let Some(id) = room.protocol.room() {
            loop {
                let Page { events, head, .. } = fetch_page(job, targets, id, *after).await?;
                for event in &events {
                    messages.extend(Message::of(event)?);
                    *after = event.seq;
                }
                if events.is_empty() || *after >= head {
                    break;
                }
            }
        } else {
            messages.extend((*after + 1..=required).map(|seq| Message { seq, id: seq, marker: None }));
            *after = required;
        }
        let head = required.max(*after);
        self.send(move |thread| {
            messages.iter().for_each(|message| thread.histories[index].push(message));
            thread.histories[index].head = head;
        });
        Ok(())
    }
}

async fn fetch_page(job: &Job, targets: &Targets, room: RoomId, after: u64) -> Result<Page> {
    let key = job.settings.api_key.as_deref().context("viewers need an API key")?;
    let mut target = targets.node(job.targets.nodes[0]);
    let mut retries = Retries::default();
    let path = format!("/v1/server/rooms/{room}/messages?after={after}&limit={}", schema::limits::PAGE_MAX);
    loop {
        match Api::signed_in(target, key).read_page(&path).await {
            Ok(page) => return Ok(page),
            Err(error) => retries.wait(error).await.with_context(|| format!("cannot read room {room}"))?,
        }
        target = targets.next(target);
    }
}
