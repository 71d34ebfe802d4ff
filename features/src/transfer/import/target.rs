//! A room that receives imported events.
//!
//! History is the only record of what was imported: an event keeps its id even when it is erased. Commands name the head up to which
//! their ids are known to be absent, and the room checks the rest, so concurrent imports add nothing twice either.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use schema::client::{RequestHeader, RoomCommand};
use schema::{Cmid, ErrorCode, Event, EventBody, Role, RoomId, UserId};
use uuid::Uuid;

use super::released::Released;
use crate::platform::host::{Host, Rejected};

/// Commands in flight. The room always remembers this many events, so it detects a duplicate without reading history.
pub const BATCH: usize = 128;
const PAGE_EVENTS: u64 = 1_000;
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
    host: Host,
    dry_run: bool,
    is_resumed: bool,
    /// By the end of the id. About 30 bytes per event, and no peak from rehashing.
    events: BTreeMap<[u8; 12], Known>,
}

#[derive(Clone, Copy, Default)]
pub struct Known {
    /// 0 until the room has the event.
    pub seq: u32,
    /// How often this run has met the id.
    pub met: u32,
}

impl Target {
    pub async fn open(host: &Host, id: RoomId, dry_run: bool) -> anyhow::Result<Self> {
        let mut target = Self { dry_run, ..Self::new(host, id) };
        target.catch_up().await?;
        Ok(target)
    }

    /// Reads only the events after `head`, so `members` is incomplete. The target recognises ids of any form, and `submit` stops at the
    /// first refusal.
    pub async fn resume(host: &Host, id: RoomId, head: u64) -> anyhow::Result<Self> {
        let mut target = Self { head, is_resumed: true, ..Self::new(host, id) };
        target.catch_up().await?;
        Ok(target)
    }

    fn new(host: &Host, id: RoomId) -> Self {
        let (members, released, events) = Default::default();
        Self { id, head: 0, is_deleted: false, members, released, host: host.clone(), dry_run: false, is_resumed: false, events }
    }

    pub fn known(&mut self, cmid: Cmid) -> &mut Known {
        self.events.entry(*cmid.as_bytes().last_chunk().expect("an id has 16 bytes")).or_default()
    }

    pub fn role(&self, user: UserId) -> Option<Role> {
        self.members.get(&user).copied().flatten()
    }

    /// Runs a command that changes the room itself.
    pub async fn change(&mut self, user: UserId, act: RoomCommand) -> anyhow::Result<()> {
        self.submit(vec![(user, Cmid(Uuid::now_v7()), act)]).await?.into_iter().try_for_each(|result| Ok(result?))
    }

    /// Adds those who have never been members, so that a rerun does not undo a removal.
    pub async fn add_members(&mut self, members: &[(UserId, Role)]) -> anyhow::Result<()> {
        let (mut commands, mut added) = (Vec::new(), Vec::new());
        for &(user, role) in members {
            self.members.entry(user).or_insert_with(|| {
                added.push(user);
                commands.push((UserId::SYSTEM, Cmid(Uuid::now_v7()), RoomCommand::Role { user, role }));
                Some(role)
            });
        }
        for (user, result) in added.into_iter().zip(self.submit(commands).await?) {
            match result {
                // The user is banned.
                Err(Rejected(refusal)) if refusal.code == ErrorCode::Forbidden => _ = self.members.insert(user, None),
                result => result?,
            }
        }
        Ok(())
    }

    /// Returns each command's result. Posts keep their order. Temporary refusals are retried for a minute.
    pub async fn submit(&mut self, commands: Vec<Command>) -> anyhow::Result<Vec<Result<(), Rejected>>> {
        if self.dry_run {
            commands.iter().for_each(|(_, cmid, _)| self.known(*cmid).seq = 1);
            return Ok(commands.iter().map(|_| Ok(())).collect());
        }
        let (mut results, mut retries) = (Vec::with_capacity(commands.len()), 0);
        while results.len() < commands.len() && !(self.is_resumed && matches!(results.last(), Some(Err(_)))) {
            if self.known(commands[results.len()].1).seq > 0 {
                results.push(Ok(()));
                continue;
            }
            let batch = self.next_batch(&commands[results.len()..]);
            for result in self.host.submit_ordered(batch).await {
                let Err(refusal) = result else {
                    results.push(Ok(()));
                    continue;
                };
                if refusal.code.is_temporary() {
                    retries += 1;
                    anyhow::ensure!(retries < RETRIES_MAX, Rejected(refusal));
                    tokio::time::sleep(RETRY_DELAY).await;
                } else {
                    results.push(Err(Rejected(refusal)));
                }
                break;
            }
            self.catch_up().await?;
        }
        Ok(results)
    }

    fn next_batch(&mut self, commands: &[Command]) -> Vec<(UserId, RequestHeader, RoomCommand)> {
        let (mut batch, mut prev) = (Vec::new(), None);
        for (user, cmid, act) in commands.iter().take(BATCH) {
            if self.known(*cmid).seq > 0 {
                break;
            }
            batch.push((*user, RequestHeader { id: 0, room: self.id, cmid: *cmid, after: self.head, prev }, act.clone()));
            prev = act.text().map(|_| *cmid);
        }
        batch
    }

    pub async fn catch_up(&mut self) -> anyhow::Result<()> {
        let (host, id) = (self.host.clone(), self.id);
        store::retry_unknown(|| host.read_barrier(id)).await?;
        let head = store::retry_unknown(|| host.room(id)).await?.map_or(0, |view| view.head);
        while self.head < head {
            let (from, to) = (self.head + 1, head.min(self.head + PAGE_EVENTS));
            for event in store::retry_unknown(|| host.events(id, from, to)).await? {
                self.observe(&event)?;
            }
            self.head = to;
        }
        Ok(())
    }

    fn observe(&mut self, event: &Event) -> anyhow::Result<()> {
        if self.is_resumed || event.cmid.is_imported() {
            self.known(event.cmid).seq = event.seq.try_into()?;
        }
        match &event.body {
            EventBody::Created { members, .. } => self.members.extend(members.iter().map(|member| (member.user, Some(member.role)))),
            EventBody::Member { user, role, .. } => _ = self.members.insert(*user, *role),
            EventBody::RoomDeleted { .. } => self.is_deleted = true,
            _ => self.released.observe(event),
        }
        Ok(())
    }
}
