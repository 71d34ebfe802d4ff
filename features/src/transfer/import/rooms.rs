//! Creates workspaces and rooms and adds their members. What already exists keeps its settings.

use anyhow::Context as _;
use schema::client::RoomCommand;
use schema::limits::{NAME_CHARS_MAX, TOPIC_CHARS_MAX};
use schema::{Role, RoomId, RoomKind, RoomSettings, UserId};

use super::ids;
use super::run::Run;
use super::target::Target;
use super::workspace_choice::workspace_id;
use crate::transfer::model::Room;

impl Run<'_> {
    pub(crate) async fn open_workspace(&mut self, mut room: Room) -> anyhow::Result<()> {
        if let Some(name) = &self.options.workspace {
            (room.key, room.name) = (name.clone(), name.clone());
        }
        let id = workspace_id(&self.cx.host, self.options, &room.key).await?;
        let mut workspace = match self.workspace.take() {
            Some(open) if open.id == id => open,
            _ => Target::open(self.cx, id, self.options.dry_run).await?,
        };
        if workspace.members.is_empty() {
            self.check_workspace_name(id, &label(&room.name, NAME_CHARS_MAX)).await?;
        }
        self.authors.workspace.clone_from(&room.key);
        let members = self.members_of(&room).await?;
        if workspace.members.is_empty() {
            let owner = match self.owner {
                Some(owner) => owner,
                None => self.authors.importer().await?,
            };
            self.create(&mut workspace, owner, &room, Vec::new()).await?;
        } else if let Some(user) = self.owner.filter(|owner| workspace.role(*owner) != Some(Role::Owner)) {
            workspace.change(UserId::SYSTEM, RoomCommand::Role { user, role: Role::Owner }).await?;
        }
        workspace.add_members(&members).await?;
        self.workspace = Some(workspace);
        Ok(())
    }

    /// `None` if the room was deleted or has no one to belong to.
    pub async fn open_room(&mut self, room: &Room) -> anyhow::Result<Option<Target>> {
        let mut members = self.members_of(room).await?;
        let id = match (room.kind, &members[..]) {
            (RoomKind::Channel, _) => ids::channel(&self.authors.workspace, &room.key),
            (RoomKind::Group, [_, ..]) => ids::group(self.authors.namespace.as_deref().unwrap_or_default(), &room.key),
            (_, [(one, _), (other, _)]) => RoomId::direct(*one, *other),
            (_, [(one, _)]) if room.members.as_ref().is_some_and(|listed| listed.len() == 1) => RoomId::direct(*one, *one),
            _ => return Ok(None),
        };
        let mut target = Target::open(self.cx, id, self.options.dry_run).await?;
        if target.is_deleted {
            return Ok(None);
        }
        self.authors.released_authors = std::mem::take(&mut target.released.authors);
        if room.kind == RoomKind::Channel {
            members = self.admit_to_workspace(members).await?;
            // Somebody must be able to decide later whether to open a channel of unknown visibility.
            members.extend(self.owner.filter(|_| room.public || room.is_visibility_unknown).map(|owner| (owner, Role::Owner)));
        }
        if target.head == 0 {
            let others = members.iter().filter(|_| room.kind == RoomKind::Direct).map(|(user, _)| *user).collect();
            self.create(&mut target, self.creator(room, &members)?, room, others).await?;
        } else if room.kind == RoomKind::Channel
            && self.options.public
            && (room.public || room.is_visibility_unknown)
            && self.cx.host.room(id).await?.is_some_and(|view| !view.settings.public)
        {
            let reason = "existing channel that stays private; to open it, set `public` with PATCH /v1/server/rooms/ID";
            self.report.warn(reason, &format!("{} ({id})", room.name));
        }
        if room.kind != RoomKind::Direct && !self.cx.host.room(id).await?.is_some_and(|view| view.settings.archived) {
            target.add_members(&members).await?;
        }
        Ok(Some(target))
    }

    /// Adds channel members to the workspace. Returns them without those who were removed from it.
    pub(crate) async fn admit_to_workspace(&mut self, mut members: Vec<(UserId, Role)>) -> anyhow::Result<Vec<(UserId, Role)>> {
        let workspace = self.workspace.as_mut().context("the export has a channel without a workspace")?;
        let joining: Vec<_> = members.iter().map(|&(user, role)| (user, role.min(Role::Member))).collect();
        workspace.add_members(&joining).await?;
        members.retain(|(user, _)| workspace.role(*user).is_some());
        Ok(members)
    }

    /// The highest-ranking member. The workspace's owner steps in only for a channel that has none, so private channels stay private.
    fn creator(&self, room: &Room, members: &[(UserId, Role)]) -> anyhow::Result<UserId> {
        let workspace = self.workspace.as_ref().filter(|_| room.kind == RoomKind::Channel);
        let able = members.iter().filter(|(user, _)| workspace.is_none_or(|workspace| workspace.role(*user) > Some(Role::Guest)));
        let workspace_owner = || workspace?.members.iter().filter(|(_, role)| **role == Some(Role::Owner)).map(|(user, _)| *user).min();
        able.max_by_key(|(_, role)| *role)
            .map(|(user, _)| *user)
            .or(self.owner)
            .or_else(workspace_owner)
            .context("the workspace has no owner")
    }

    async fn create(&mut self, target: &mut Target, creator: UserId, room: &Room, members: Vec<UserId>) -> anyhow::Result<()> {
        let listed = room.members.iter().flatten().map(|(key, _)| self.authors.display(key)).collect::<Vec<_>>();
        let name = match room.kind {
            RoomKind::Direct => String::new(),
            RoomKind::Group if room.name.is_empty() => listed.join(", "),
            _ => room.name.clone(),
        };
        let workspace = self.workspace.as_ref().filter(|_| room.kind == RoomKind::Channel).map(|workspace| workspace.id);
        let was_public = room.public || (room.is_visibility_unknown && self.options.public);
        let public = workspace.is_some() && was_public && !self.options.private;
        let name = label(&name, NAME_CHARS_MAX);
        let topic = label(&room.topic, TOPIC_CHARS_MAX);
        if room.topic.chars().count() > TOPIC_CHARS_MAX {
            self.report.skip("end of a long topic", &room.topic);
        }
        let settings = RoomSettings { name, topic, workspace, public, archived: false };
        for user in members.iter().filter(|_| !self.options.dry_run) {
            crate::moderation::waive_request(&self.cx.host, *user, target.id).await?;
        }
        let created = target.change(creator, RoomCommand::Create { kind: room.kind, settings, members }).await;
        // A concurrent import may have created it first.
        if target.head == 0 {
            created.with_context(|| format!("cannot create {:?}", room.name))?;
            target.members.insert(creator, Some(Role::Owner));
        }
        Ok(())
    }

    async fn members_of(&mut self, room: &Room) -> anyhow::Result<Vec<(UserId, Role)>> {
        let mut members = Vec::new();
        for (key, role) in room.members.as_deref().unwrap_or_default() {
            members.extend(self.authors.account(key).await?.map(|user| (user, *role)));
        }
        Ok(members)
    }
}

/// One line without control or direction characters, cut to the limit.
fn label(text: &str, chars_max: usize) -> String {
    let is_unprintable =
        |c: char| c.is_control() || matches!(c, '\u{200e}' | '\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    let line: String = text.replace(is_unprintable, " ").chars().take(chars_max).collect();
    line.trim().to_owned()
}
