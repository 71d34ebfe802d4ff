//! The workspace cascade: keeps each channel consistent with its workspace.
//!
//! A channel's members must belong to its workspace, an archived or deleted workspace's channels are archived or deleted, and a deleted
//! room has no members. An event only says what to check. Every change is decided from current state, so replaying an event is harmless.

mod channel;

use std::collections::BTreeSet;
use std::sync::Arc;

use futures_util::{StreamExt, stream};
use schema::record::{Channel, RoomListEntry};
use schema::{Event, EventBody, RoomId, RoomKind, UserId};
use store::{Range, RecordsExt, Write};

pub(crate) use self::channel::deliberate_cmid;
use self::channel::{Changes, Check, Reconciler};
use crate::Host;
use crate::feed::Consumer;
use crate::platform::rows;

const PAGE: usize = 1_000;
/// Channels of one workspace that are reconciled at the same time.
const CONCURRENCY: usize = 16;

pub struct Cascade {
    host: Host,
}

impl Consumer for Cascade {
    fn name(&self) -> &'static str {
        "workspaces"
    }

    /// It removes a workspace's former members from its channels.
    fn is_urgent(&self) -> bool {
        true
    }

    fn wants(&self, event: &Event) -> bool {
        match &event.body {
            EventBody::Created { kind, .. } => *kind == RoomKind::Channel,
            body => matches!(body, EventBody::Member { .. } | EventBody::Settings(_) | EventBody::RoomDeleted { .. }),
        }
    }

    /// Checks the room's whole state instead of its history. This is the one-time repair of data from before the cascade.
    async fn bootstrap(&self, room: RoomId, head: u64) -> anyhow::Result<u64> {
        if !room.is_direct() {
            let Changes { removed, archive_changes } = self.reconcile(room, None).await?;
            if removed + archive_changes > 0 {
                tracing::info!(%room, members_removed = removed, archive_changes, "repaired channel access to match the workspace");
            }
        }
        Ok(head)
    }

    async fn handle(&self, room: RoomId, events: &[Arc<Event>]) -> anyhow::Result<()> {
        self.reconcile(room, Some(events)).await.map(drop)
    }
}

impl Cascade {
    pub fn new(host: Host) -> Self {
        Self { host }
    }

    /// Without `events`, everything is checked.
    async fn reconcile(&self, room: RoomId, events: Option<&[Arc<Event>]>) -> anyhow::Result<Changes> {
        let Some(view) = self.host.room(room).await? else { return Ok(Changes::default()) };
        let check = events.map_or_else(Check::everything, |events| Check::after(view.kind, events));
        let has_new_settings = events.into_iter().flatten().any(|event| !matches!(event.body, EventBody::Member { .. }));
        match (view.kind, view.settings.workspace) {
            _ if check.is_empty() => Ok(Changes::default()),
            (RoomKind::Workspace, _) => {
                let changes = self.reconcile_workspace(room, &check).await?;
                Ok([changes, self.empty_if_deleted(room, &check).await?].into_iter().sum())
            }
            (RoomKind::Group, _) => self.empty_if_deleted(room, &check).await,
            (_, Some(workspace)) => {
                if check.all_members {
                    self.register(workspace, room).await?;
                }
                if has_new_settings {
                    crate::search::channel_changed(&self.host, workspace, room);
                }
                self.host.read_barrier(workspace).await?;
                Reconciler { host: &self.host, workspace, channel: room }.run(&check).await
            }
            _ => Ok(Changes::default()),
        }
    }

    async fn empty_if_deleted(&self, room: RoomId, check: &Check) -> anyhow::Result<Changes> {
        if !check.all_members || !self.host.is_deleted(room).await? {
            return Ok(Changes::default());
        }
        let removed = Reconciler { host: &self.host, workspace: room, channel: room }.check_all_members().await?;
        Ok(Changes { removed, archive_changes: 0 })
    }

    /// Writes a new channel's row ahead of the projection, and before the workspace is read. A concurrent removal from the workspace
    /// then either finds the channel, or is seen by that read.
    async fn register(&self, workspace: RoomId, room: RoomId) -> Result<(), store::Error> {
        let first = self.host.event_unchecked(room, 1).await?;
        let Some(EventBody::Created { settings, .. }) = first.as_ref().map(|event| &event.body) else { return Ok(()) };
        self.host.records().put_many(vec![Write::put(&Channel { workspace, room, settings: settings.clone(), seq: 1 }, 1)]).await
    }

    /// A channel that fails does not hold up the others.
    async fn reconcile_workspace(&self, workspace: RoomId, check: &Check) -> anyhow::Result<Changes> {
        let channels = self.channels(workspace, &check.users).await?;
        let reconcile = |channel: RoomId| async move {
            self.host.read_barrier(channel).await?;
            Reconciler { host: &self.host, workspace, channel }.run(check).await
        };
        let results: Vec<anyhow::Result<Changes>> = stream::iter(channels).map(reconcile).buffer_unordered(CONCURRENCY).collect().await;
        results.into_iter().sum()
    }

    /// All channels of the workspace. Those in the users' room lists come first; the lists can lag, so the rest is checked too.
    async fn channels(&self, workspace: RoomId, users: &[UserId]) -> Result<Vec<RoomId>, store::Error> {
        let stored = rows::list_all::<Channel>(&self.host, Range::all(Channel::key_of(workspace, RoomId::default()), PAGE)).await?;
        let mut channels: Vec<RoomId> = stored.into_iter().map(|row| row.room).collect();
        let records = self.host.records();
        let mut joined = BTreeSet::new();
        for user in users {
            let rooms = records.list::<RoomListEntry>(Range::all(RoomListEntry::key_of(*user, RoomId::default()), PAGE)).await?;
            joined.extend(rooms.iter().map(|(row, _)| row.room));
        }
        channels.sort_by_key(|channel| !joined.contains(channel));
        Ok(channels)
    }
}
