//! Creates rooms and changes their settings, members and access policy as the system principal.

use std::collections::HashSet;

use schema::access::RoomAccess;
use schema::client::RoomCommand;
use schema::error::RequestError;
use schema::event::SettingsUpdate;
use schema::record::RoomAppData;
use schema::rest::{AddMember, BatchResults, ChangeMembers, EnsureRoom, RoomAccessSettings, ServerRoom, UpdateRoom};
use schema::{ErrorCode, Role, RoomId, RoomKind, UserId};
use uuid::Uuid;

use super::app_data::AppData;
use super::batch::{self, Item};
use super::direct;
use super::labels::normalize_labels;
use crate::integrations::validate;
use crate::moderation::room_types::{self, RoomTypes};
use crate::tenants::{Tenants, prepare_room, room_id_in};
use crate::workspaces::deliberate_cmid;
use crate::{Host, derive_cmid};

#[derive(Clone)]
pub struct ServerRooms {
    pub(super) host: Host,
    data: AppData,
}

impl ServerRooms {
    pub fn new(host: Host, data: AppData) -> Self {
        Self { host, data }
    }

    pub async fn get(&self, room: RoomId) -> Result<ServerRoom, RequestError> {
        let view = self.host.room(room).await?.ok_or(ErrorCode::NotFound)?;
        if self.host.is_deleted(room).await? {
            return Err(RequestError::new(ErrorCode::NotFound, "this room was deleted, and its id cannot be used again"));
        }
        let data = self.data.room(room).await?;
        Ok(ServerRoom {
            id: room,
            external_id: data.external_id,
            kind: view.kind,
            settings: (*view.settings).clone(),
            members: view.members,
            head: view.head,
            custom: data.custom.unwrap_or_default(),
            created: false,
            room_type: data.room_type,
            labels: data.labels,
        })
    }

    /// With a `tenant`, the external id is unique within that workspace, and the room belongs to it.
    pub async fn ensure(&self, tenant: Option<RoomId>, request: EnsureRoom) -> Result<ServerRoom, RequestError> {
        let (room, tenant) = match (request.kind, &request.external_id) {
            (Some(RoomKind::Direct), _) => direct::identify(&self.host, tenant, &request).await?,
            (_, Some(external_id)) => {
                validate::line("external_id", external_id, 1..=512)?;
                (room_id_in(tenant, external_id), tenant)
            }
            (_, None) => return Err(RequestError::new(ErrorCode::BadRequest, "missing field `external_id`; only a direct room has none")),
        };
        let EnsureRoom { external_id, kind, settings, owner, members, custom, room_type, labels } = request;
        let external_id = external_id.as_deref();
        let labels = normalize_labels(labels)?;
        let mut created = false;
        if self.host.room(room).await?.is_none() {
            let kind = kind.unwrap_or(RoomKind::Group);
            if let Some(name) = &room_type {
                room_types::require_usable(&self.host, tenant.or(settings.workspace), name).await?;
            }
            prepare_room(&self.host, tenant, room, kind).await?;
            // Stored first, so that the webhook for the room's first event can name it, and the room is never without its type.
            self.data.initialize_room(room, external_id, |data| data.room_type.clone_from(&room_type)).await?;
            let command = RoomCommand::Create { kind, settings, members };
            let cmid = derive_cmid(&[Uuid::now_v7().as_bytes()]);
            match self.host.submit(owner.unwrap_or(UserId::SYSTEM), room, cmid, command).await {
                Ok(_) => created = true,
                Err(refusal) if refusal.code == ErrorCode::IdConflict => {}
                Err(rejected) => return Err(rejected),
            }
            self.host.read_barrier(room).await?;
        }
        // A deleted room must not get its data back.
        self.get(room).await?;
        // Also for an existing room, so that a retry completes an interrupted request.
        let first = |data: &mut RoomAppData| {
            data.custom = Some(custom.clone().unwrap_or_default());
            if data.labels.is_empty() {
                data.labels.clone_from(&labels);
            }
        };
        self.data.initialize_room(room, external_id, first).await?;
        Ok(ServerRoom { created, ..self.get(room).await? })
    }

    /// Changes the room's settings and its type. A refused request changes neither.
    pub async fn change(&self, room: RoomId, request: UpdateRoom, types: &RoomTypes) -> Result<ServerRoom, RequestError> {
        let UpdateRoom { name, topic, public, archived, room_type } = request;
        let room_type = room_type.map(|name| (!name.is_empty()).then_some(name));
        if let Some(Some(name)) = &room_type {
            self.get(room).await?;
            let tenant = Tenants::new(self.host.clone()).of_room(room).await?;
            room_types::require_usable(&self.host, tenant, name).await?;
        }
        self.update_settings(room, SettingsUpdate { name, topic, public, archived }).await?;
        if let Some(name) = room_type {
            types.assign(room, name).await?;
        }
        self.get(room).await
    }

    /// Adds no event if the room already has these settings.
    pub async fn update_settings(&self, room: RoomId, update: SettingsUpdate) -> Result<ServerRoom, RequestError> {
        self.host.read_barrier(room).await?;
        let current = self.get(room).await?;
        let settings = update.apply(&current.settings);
        if settings == current.settings {
            return Ok(current);
        }
        // A room does not consult its workspace for the system principal.
        if let Some(workspace) = settings.workspace
            && self.host.room(workspace).await?.is_some_and(|view| view.settings.archived)
        {
            return Err(RequestError::new(ErrorCode::Archived, "the channel's workspace is archived; restore that first"));
        }
        self.host.submit(UserId::SYSTEM, room, deliberate_cmid(), RoomCommand::UpdateSettings(Box::new(update))).await?;
        self.host.read_barrier(room).await?;
        self.get(room).await
    }

    pub async fn access(&self, room: RoomId) -> Result<RoomAccess, RequestError> {
        self.get(room).await?;
        Ok(self.host.room_access(room).await?)
    }

    pub async fn access_settings(&self, room: RoomId) -> Result<RoomAccessSettings, RequestError> {
        self.get(room).await?;
        let (access, settings) = self.host.access_settings(room).await?;
        Ok(RoomAccessSettings::new(access, settings.unwrap_or_default()))
    }

    /// Adds no event if the room already has these settings, so a backend can call it at every start.
    pub async fn set_access_settings(&self, room: RoomId, wanted: RoomAccessSettings) -> Result<(), RequestError> {
        self.host.read_barrier(room).await?;
        self.get(room).await?;
        let (access, settings) = self.host.access_settings(room).await?;
        // Saving a room that an earlier release opened is how its owner consents to what viewers get since then.
        let needs_consent = access.is_open() && settings.is_none();
        if needs_consent || RoomAccessSettings::new(access, settings.unwrap_or_default()) != wanted {
            self.host.save_access(room, wanted.access(), wanted.settings()).await?;
        }
        Ok(())
    }

    /// Skips changes that are already in effect, so a repeated request adds no events.
    pub async fn change_members(&self, room: RoomId, request: ChangeMembers) -> Result<BatchResults, RequestError> {
        let ChangeMembers { add, remove } = request;
        let users: Vec<UserId> = add.iter().map(|member| member.user).chain(remove.iter().copied()).collect();
        batch::check_size(users.len())?;
        validate::require(users.iter().collect::<HashSet<_>>().len() == users.len(), "`add` and `remove` must name each user only once")?;
        self.host.read_barrier(room).await?;
        self.get(room).await?;
        let mut roles = Vec::with_capacity(users.len());
        for page in users.chunks(schema::limits::PAGE_MAX) {
            roles.extend(self.host.roles(room, page).await?);
        }
        Ok(batch::run(&self.host, member_changes(room, &add, &remove, &roles)).await)
    }
}

/// `roles` has the current role of each user in `add`, then in `remove`.
fn member_changes(room: RoomId, add: &[AddMember], remove: &[UserId], roles: &[Option<Role>]) -> Vec<Item> {
    let additions = add.iter().zip(roles).map(|(&AddMember { user, role }, current)| match role {
        Some(role) => (*current != Some(role)).then_some(RoomCommand::Role { user, role }),
        None => current.is_none().then_some(RoomCommand::Invite { user }),
    });
    let removals = remove.iter().zip(&roles[add.len()..]).map(|(&user, current)| current.map(|_| RoomCommand::Kick { user }));
    let submit = |command| Item::Submit { user: UserId::SYSTEM, room, cmid: None, command };
    additions.chain(removals).map(|command| command.map_or(Item::Unchanged, submit)).collect()
}
