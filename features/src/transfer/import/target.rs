//! A room that receives imported events.
//!
//! History is the only record of what was imported: an event keeps its id even when it is erased. Commands name the head up to which
//! their ids are known to be absent, and the room checks the rest, so concurrent imports add nothing twice either.

use std::collections::{HashMap, HashSet};
use std::path::PathBuf;
use std::time::Duration;

use schema::client::{RequestHeader, RoomCommand};
use schema::error::RequestError;
use schema::{Cmid, ErrorCode, Event, EventBody, Role, RoomId, UserId};

use super::earlier_messages::Released;
use super::index::Index;
use crate::platform::host::{Host, reference_to, resolve_references};
use crate::transfer::context::Context;

/// Commands in flight. The room always remembers this many events, so it detects a duplicate without reading history.
pub const BATCH: usize = 128;
pub const PAGE_EVENTS: u64 = 1_000;
const RETRY_DELAY: Duration = Duration::from_millis(200);
const RETRIES_MAX: u32 = 300;

pub type Command = (UserId, Cmid, RoomCommand);

pub struct Target {
    pub id: RoomId,
    pub head: u64,
    pub is_deleted: bool,
    /// Everyone who has ever been a member, with their current role.
    pub members: HashMap<UserId, Option<Role>>,
    pub released: Released,
    pub live: Live,
    /// The time of the newest message.
    pub latest_at: u64,
    pub events: Index,
    /// Whether `submit` returns after the first refusal, without results for the later commands.
    pub(super) stops_at_refusal: bool,
    host: Host,
    dry_run: bool,
    /// Whether `events` also has the ids that stand for idempotency keys.
    indexes_keys: bool,
    /// Stays set if moving `events` to a file fails or is cancelled, which loses them.
    is_spilling: bool,
    /// Cleared once the room has refused a post with a reference to an earlier one of its batch.
    sends_references: bool,
    scratch_dir: Option<PathBuf>,
}

/// What has happened in the room apart from imported and silent messages.
#[derive(Default)]
pub struct Live {
    pub last_message: u64,
    last_author: UserId,
    /// The newest message that `last_author` did not write.
    last_by_others: u64,
    /// The roots of threads with a live reply.
    pub threads: HashSet<u64>,
    /// The messages that a user has edited or deleted.
    pub changed: HashSet<u64>,
    pub has_settings_change: bool,
}

impl Live {
    /// The newest message that can be unread for `user`, or 0.
    pub(crate) fn last_message_for(&self, user: UserId) -> u64 {
        if user == self.last_author { self.last_by_others } else { self.last_message }
    }

    fn note_message(&mut self, event: &Event) {
        // A cancelled `catch_up` observes some events twice.
        if event.seq > self.last_message {
            self.last_by_others = self.last_message_for(event.user);
            self.last_author = event.user;
            self.last_message = event.seq;
        }
    }
}

impl Target {
    pub async fn open(cx: &Context, id: RoomId, dry_run: bool) -> anyhow::Result<Self> {
        let mut target = Self { dry_run, scratch_dir: Some(cx.scratch_dir.clone()), ..Self::new(&cx.host, id) };
        target.catch_up().await?;
        Ok(target)
    }

    /// For the batches of the server API. It has read nothing until `catch_up`.
    pub(super) fn for_batches(cx: &Context, id: RoomId) -> Self {
        Self { indexes_keys: true, scratch_dir: Some(cx.scratch_dir.clone()), ..Self::new(&cx.host, id) }
    }

    fn new(host: &Host, id: RoomId) -> Self {
        let (members, released, live, events) = Default::default();
        Self {
            id,
            head: 0,
            is_deleted: false,
            members,
            released,
            host: host.clone(),
            dry_run: false,
            stops_at_refusal: false,
            indexes_keys: false,
            is_spilling: false,
            sends_references: true,
            events,
            live,
            latest_at: 0,
            scratch_dir: None,
        }
    }

    /// 0 if the room has no such event.
    pub fn seq(&mut self, cmid: Cmid) -> anyhow::Result<u64> {
        Ok(self.events.entry(cmid)?.seq.into())
    }

    pub(crate) async fn limit_memory(&mut self) -> anyhow::Result<()> {
        let Some(scratch_dir) = &self.scratch_dir else { return Ok(()) };
        anyhow::ensure!(self.is_intact(), "the index of the room's events is incomplete");
        self.is_spilling = true;
        self.events.limit_memory(scratch_dir).await?;
        self.is_spilling = false;
        Ok(())
    }

    /// Whether the target can still be used after a call that failed or was cancelled.
    pub(super) fn is_intact(&self) -> bool {
        !self.is_spilling
    }

    pub fn role(&self, user: UserId) -> Option<Role> {
        self.members.get(&user).copied().flatten()
    }

    /// Runs a command that changes the room itself.
    pub async fn change(&mut self, user: UserId, command: RoomCommand) -> anyhow::Result<()> {
        self.submit(vec![(user, setup_id(), command)]).await?.into_iter().try_for_each(|result| Ok(result?))
    }

    /// Adds those who have never been members, so that a rerun does not undo a removal.
    pub async fn add_members(&mut self, members: &[(UserId, Role)]) -> anyhow::Result<()> {
        let mut commands = Vec::new();
        let mut added = Vec::new();
        for &(user, role) in members {
            self.members.entry(user).or_insert_with(|| {
                added.push(user);
                commands.push((UserId::SYSTEM, setup_id(), RoomCommand::Role { user, role }));
                Some(role)
            });
        }
        for (user, result) in added.into_iter().zip(self.submit(commands).await?) {
            match result {
                // The user is banned.
                Err(refusal) if refusal.code == ErrorCode::Forbidden => _ = self.members.insert(user, None),
                result => result?,
            }
        }
        Ok(())
    }

    /// Returns each command's result. Posts keep their order, and may name earlier ones by `reference_to`. Temporary refusals are retried for a minute.
    pub async fn submit(&mut self, commands: Vec<Command>) -> anyhow::Result<Vec<Result<(), RequestError>>> {
        if self.dry_run {
            for (_, cmid, _) in &commands {
                self.events.entry(*cmid)?.seq = u32::MAX;
            }
            return Ok(commands.iter().map(|_| Ok(())).collect());
        }
        let mut results = Vec::with_capacity(commands.len());
        let mut retries = 0;
        while results.len() < commands.len() && !(self.stops_at_refusal && matches!(results.last(), Some(Err(_)))) {
            if self.seq(commands[results.len()].1)? > 0 {
                results.push(Ok(()));
                continue;
            }
            let (done, rest) = commands.split_at(results.len());
            let batch = self.next_batch(done, rest)?;
            let mut is_current = true;
            for (index, result) in self.host.submit_ordered(batch).await.into_iter().enumerate() {
                let refusal = match result {
                    Ok(committed) => {
                        is_current = is_current && self.advance(&commands[results.len()], committed.seq)?;
                        results.push(Ok(()));
                        continue;
                    }
                    Err(error) => error,
                };
                is_current = false;
                if refusal.code.is_temporary() {
                    retries += 1;
                    anyhow::ensure!(retries < RETRIES_MAX, refusal);
                    tokio::time::sleep(RETRY_DELAY).await;
                } else if index > 0 && !resolve_references(&mut rest[index].2.clone(), |_| None) {
                    // The post starts the next batch, with the seq of its target.
                    self.sends_references = false;
                } else {
                    results.push(Err(refusal));
                }
                break;
            }
            if !is_current {
                self.catch_up().await?;
            }
        }
        Ok(results)
    }

    /// Records a message or annotation that directly follows the head, which saves reading it back. Returns false for any other event.
    fn advance(&mut self, (_, cmid, command): &Command, seq: u64) -> anyhow::Result<bool> {
        use RoomCommand::{ImportEdit, ImportReaction, Post, PostMessage};
        let is_next = seq == self.head + 1 && matches!(command, Post { .. } | PostMessage(_) | ImportEdit { .. } | ImportReaction { .. });
        if is_next {
            (self.events.entry(*cmid)?.seq, self.head) = (seq.try_into()?, seq);
        }
        Ok(is_next)
    }

    fn next_batch(&mut self, done: &[Command], rest: &[Command]) -> anyhow::Result<Vec<(UserId, RequestHeader, RoomCommand)>> {
        let mut batch = Vec::new();
        let mut prev = None;
        for (user, cmid, command) in rest.iter().take(BATCH) {
            if self.seq(*cmid)? > 0 {
                break;
            }
            let mut resolved = command.clone();
            let is_resolved = resolve_references(&mut resolved, |reference| {
                let (_, target, _) = done.iter().rfind(|(_, other, _)| reference_to(*other) == reference)?;
                self.seq(*target).ok().filter(|seq| *seq > 0)
            });
            if !(is_resolved || self.sends_references || batch.is_empty()) {
                break;
            }
            batch.push((*user, RequestHeader { id: 0, room: self.id, cmid: *cmid, after: self.head, prev }, resolved));
            prev = command.text().map(|_| *cmid);
        }
        Ok(batch)
    }

    pub async fn catch_up(&mut self) -> anyhow::Result<()> {
        let host = self.host.clone();
        let id = self.id;
        store::retry_unknown(|| host.read_barrier(id)).await?;
        let head = store::retry_unknown(|| host.room(id)).await?.map_or(0, |view| view.head);
        while self.head < head {
            let from = self.head + 1;
            let to = head.min(self.head + PAGE_EVENTS);
            for event in store::retry_unknown(|| host.events_unchecked(id, from, to)).await? {
                self.observe(&event)?;
            }
            self.head = to;
            self.limit_memory().await?;
        }
        Ok(())
    }

    fn observe(&mut self, event: &Event) -> anyhow::Result<()> {
        let is_key = self.indexes_keys && event.cmid.0.get_version_num() == 8;
        if is_key || event.cmid.is_imported() {
            self.events.entry(event.cmid)?.seq = event.seq.try_into()?;
        }
        match &event.body {
            EventBody::Created { members, .. } => self.members.extend(members.iter().map(|member| (member.user, Some(member.role)))),
            EventBody::Member { user, role, .. } => _ = self.members.insert(*user, *role),
            EventBody::RoomDeleted { .. } => self.is_deleted = true,
            EventBody::Settings(_) => self.live.has_settings_change = true,
            EventBody::Edit { .. } if event.is_imported_edit() => {}
            EventBody::Edit { target, .. } | EventBody::EncryptedEdit { target, .. } | EventBody::Delete { target, .. } => {
                _ = self.live.changed.insert(*target)
            }
            EventBody::Message(message) => {
                self.latest_at = self.latest_at.max(event.sent_at());
                if message.origin.is_none() && !message.silent {
                    self.live.note_message(event);
                    self.live.threads.extend(message.thread.map(|thread| thread.root));
                }
                self.released.observe(event);
            }
            _ => self.released.observe(event),
        }
        Ok(())
    }
}

/// For an event that sets a room up. Clients show no line for it.
fn setup_id() -> Cmid {
    Cmid::imported(rand::random())
}
