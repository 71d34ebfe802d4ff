//! Writes the lines of the released batch API, whose ids follow from the import's name and the line number.

use std::collections::HashSet;

use schema::client::RoomCommand;
use schema::{RoomId, RoomKind, RoomSettings, UserId};

use crate::platform::host::{Host, Rejected};
use crate::transfer::import::ids;
use crate::transfer::import::target::Target;

/// Posts to a public channel of a workspace. Both have ids that follow from their names.
pub struct BatchWriter {
    host: Host,
    owner: UserId,
    workspace: Target,
    channel: Target,
    members: HashSet<UserId>,
}

impl BatchWriter {
    pub fn workspace_id(workspace: &str) -> RoomId {
        ids::workspace(workspace)
    }

    pub fn channel_id(workspace: &str, channel: &str) -> RoomId {
        ids::channel(workspace, channel)
    }

    /// Creates the rooms if they are missing. `after` is a seq of the channel up to which it has none of the lines to come.
    pub async fn open(host: Host, owner: UserId, workspace_name: &str, channel_name: &str, after: u64) -> anyhow::Result<Self> {
        let id = ids::workspace(workspace_name);
        let mut workspace = Target::resume(&host, id, host.room(id).await?.map_or(0, |view| view.head)).await?;
        let mut channel = Target::resume(&host, ids::channel(workspace_name, channel_name), after).await?;
        let named = |name: &str| RoomSettings { name: name.to_owned(), ..RoomSettings::default() };
        let rooms = [
            (&mut workspace, RoomKind::Workspace, named(workspace_name)),
            (&mut channel, RoomKind::Channel, RoomSettings { workspace: Some(id), public: true, ..named(channel_name) }),
        ];
        for (room, kind, settings) in rooms {
            if host.role(room.id, owner).await?.is_none() {
                room.change(owner, RoomCommand::Create { kind, settings, members: Vec::new() }).await?;
            }
        }
        Ok(Self { host, owner, workspace, channel, members: HashSet::from([owner]) })
    }

    /// Makes the user a member of the workspace and the channel. An existing member keeps their role.
    pub async fn add_member(&mut self, user: UserId) -> anyhow::Result<()> {
        if self.members.insert(user) {
            for room in [&mut self.workspace, &mut self.channel] {
                if self.host.role(room.id, user).await?.is_none() {
                    crate::moderation::waive_request(&self.host, user, room.id).await?;
                    room.change(self.owner, RoomCommand::Invite { user }).await?;
                }
            }
        }
        Ok(())
    }

    /// Posts numbered lines in order. Returns the seq of the last one, or the first line that the channel refused.
    pub async fn post(&mut self, import: &str, lines: Vec<(u64, UserId, RoomCommand)>) -> anyhow::Result<Result<u64, (u64, Rejected)>> {
        let numbers: Vec<u64> = lines.iter().map(|(number, ..)| *number).collect();
        let commands = lines.into_iter().map(|(number, user, act)| (user, ids::released_line(import, number), act)).collect();
        let mut seq = 0;
        for (number, result) in numbers.into_iter().zip(self.channel.submit(commands).await?) {
            match result {
                Ok(()) => seq = self.channel.seq(ids::released_line(import, number))?,
                Err(rejected) => return Ok(Err((number, rejected))),
            }
        }
        Ok(Ok(seq))
    }
}
