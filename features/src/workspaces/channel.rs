//! Brings one channel in line with its workspace, by ordinary commands of the system principal.

use std::iter::Sum;
use std::sync::Arc;

use futures_util::future::join_all;
use schema::client::RoomCommand;
use schema::error::RequestError;
use schema::{Cmid, Event, EventBody, RoomId, RoomKind, RoomSettings, UserId};

use uuid::Uuid;

use crate::Host;

/// Members that are looked up and removed together.
const PAGE: usize = 64;
/// Fewer users are looked up without first reading the channel's size.
const BULK_USERS_MIN: usize = 8;

/// Starts the request id of a change of settings that the system user makes for the server API.
const DELIBERATE: &[u8; 6] = b"server";

/// A new request id for a change of settings by the system user that the cascade must not take for its own and undo.
pub(crate) fn deliberate_cmid() -> Cmid {
    let mut bytes = Uuid::new_v4().into_bytes();
    bytes[..DELIBERATE.len()].copy_from_slice(DELIBERATE);
    Cmid(Uuid::new_v8(bytes))
}

/// What may be inconsistent.
#[derive(Default)]
pub struct Check {
    pub users: Vec<UserId>,
    pub all_members: bool,
    archive: bool,
}

impl Check {
    pub fn everything() -> Self {
        Self { users: Vec::new(), all_members: true, archive: true }
    }

    /// A removal matters in a workspace. An addition matters in a channel, because it can race with that removal.
    pub fn after(kind: RoomKind, events: &[Arc<Event>]) -> Self {
        let mut check = Self::default();
        for event in events {
            match &event.body {
                EventBody::Created { .. } | EventBody::RoomDeleted { .. } => return Self::everything(),
                EventBody::Member { user, role, .. } if role.is_some() == (kind == RoomKind::Channel) => check.users.push(*user),
                EventBody::Settings(_) => check.archive = true,
                _ => {}
            }
        }
        check
    }

    pub fn is_empty(&self) -> bool {
        self.users.is_empty() && !self.all_members && !self.archive
    }
}

#[derive(Default)]
pub struct Changes {
    pub removed: usize,
    pub archive_changes: usize,
}

impl Sum for Changes {
    fn sum<I: Iterator<Item = Self>>(all: I) -> Self {
        all.fold(Self::default(), |a, b| Self { removed: a.removed + b.removed, archive_changes: a.archive_changes + b.archive_changes })
    }
}

pub(crate) struct Reconciler<'a> {
    pub host: &'a Host,
    pub workspace: RoomId,
    pub channel: RoomId,
}

impl Reconciler<'_> {
    pub async fn run(&self, check: &Check) -> anyhow::Result<Changes> {
        if check.all_members && self.host.is_deleted(self.workspace).await? {
            self.submit(RoomCommand::DeleteRoom).await?;
        }
        // After a bulk removal from the workspace, looking for each user in each channel would cost their product.
        let has_fewer_members = check.users.len() >= BULK_USERS_MIN
            && self.host.room(self.channel).await?.is_some_and(|view| (view.members as usize) < check.users.len());
        let mut removed = if check.all_members || has_fewer_members { self.check_all_members().await? } else { 0 };
        let named: &[UserId] = if has_fewer_members { &[] } else { &check.users };
        for users in named.chunks(PAGE) {
            let members = self.filter(users, self.channel, true).await?;
            removed += self.remove(&self.outsiders(&members).await?).await?;
        }
        Ok(Changes { removed, archive_changes: usize::from(check.archive && self.follow_archive().await?) })
    }

    pub async fn check_all_members(&self) -> anyhow::Result<usize> {
        let is_deleted = self.host.is_deleted(self.channel).await?;
        let mut after = None;
        let mut removed = 0;
        loop {
            let members: Vec<UserId> =
                self.host.members_unchecked(self.channel, after, PAGE).await?.into_iter().map(|(user, _)| user).collect();
            after = members.last().copied().filter(|_| members.len() == PAGE);
            let unwanted = if is_deleted { members } else { self.outsiders(&members).await? };
            removed += self.remove(&unwanted).await?;
            if after.is_none() {
                return Ok(removed);
            }
        }
    }

    /// The users who are not in the workspace. A stale read must not remove a user who has just joined, so absence is confirmed.
    async fn outsiders(&self, users: &[UserId]) -> Result<Vec<UserId>, store::Error> {
        let absent = self.filter(users, self.workspace, false).await?;
        if !absent.is_empty() {
            self.host.read_barrier(self.workspace).await?;
        }
        self.filter(&absent, self.workspace, false).await
    }

    async fn filter(&self, users: &[UserId], room: RoomId, are_members: bool) -> Result<Vec<UserId>, store::Error> {
        if users.is_empty() {
            return Ok(Vec::new());
        }
        let roles = self.host.roles(room, users).await?;
        Ok(users.iter().zip(roles).filter(|(_, role)| role.is_some() == are_members).map(|(user, _)| *user).collect())
    }

    async fn remove(&self, users: &[UserId]) -> Result<usize, RequestError> {
        let kicks: Vec<_> = users.iter().map(|user| self.submit(RoomCommand::Kick { user: *user })).collect();
        join_all(kicks).await.into_iter().map(|outcome| outcome.map(usize::from)).sum()
    }

    /// Un-archiving a workspace restores only the channels that were archived with it.
    async fn follow_archive(&self) -> anyhow::Result<bool> {
        let (Some(workspace), Some(channel)) = (self.host.room(self.workspace).await?, self.host.room(self.channel).await?) else {
            return Ok(false);
        };
        let archived = workspace.settings.archived;
        if channel.settings.archived == archived || !archived && !self.wrote_settings().await? {
            return Ok(false);
        }
        Ok(self.submit(RoomCommand::Settings { settings: RoomSettings { archived, ..(*channel.settings).clone() } }).await?)
    }

    /// Whether the channel's current settings come from the cascade.
    async fn wrote_settings(&self) -> anyhow::Result<bool> {
        let request = self.host.settings_request(self.channel).await?;
        Ok(request.is_some_and(|(author, cmid)| author == UserId::SYSTEM && !cmid.as_bytes().starts_with(DELIBERATE)))
    }

    async fn submit(&self, command: RoomCommand) -> Result<bool, RequestError> {
        self.host.submit_if_present(self.channel, command).await
    }
}
