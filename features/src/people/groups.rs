//! One unnamed group per set of users.
//!
//! The caller's room list finds an existing group, however it was created. A new group's id is derived from its users, so concurrent requests
//! address the same room, which accepts one creation. The derivation is keyed, so that no outsider can claim or probe that id.

use schema::client::RoomCommand;
use schema::error::RequestError;
use schema::rest::OpenedGroup;
use schema::{ErrorCode, RoomId, RoomKind, RoomSettings, UserId, limits};
use uuid::{Builder, Uuid, Version};

use crate::integrations::validate;
use crate::{Host, derive_cmid};

/// A group that is named or changes its members keeps its id, so a set of users has a sequence of ids. Random ones follow this many.
const DERIVED_IDS: u8 = 250;

#[derive(Clone)]
pub struct Groups {
    host: Host,
    secret: [u8; 32],
}

impl Groups {
    /// Every node must use the same secret.
    pub fn new(host: Host, secret: [u8; 32]) -> Self {
        Self { host, secret }
    }

    /// Errors: those of creating a group as the caller.
    pub async fn open(&self, caller: UserId, mut users: Vec<UserId>) -> Result<OpenedGroup, RequestError> {
        if users.len() > limits::CREATE_MEMBERS_MAX {
            return Err(RequestError::new(ErrorCode::TooLong, "field `members`: exceeds `create_members_max`"));
        }
        users.push(caller);
        users.sort_unstable();
        users.dedup();
        validate::require(users.len() >= 3, "field `members`: a group needs two other users; use a direct room for one")?;
        if let Some(room) = self.find(caller, &users).await? {
            return Ok(OpenedGroup { room, created: false });
        }
        for index in 0..=DERIVED_IDS {
            let room = if index < DERIVED_IDS { self.derive_id(&users, index) } else { RoomId(Uuid::now_v7()) };
            let created = self.host.room(room).await?.is_none() && self.create(caller, room, &users).await?;
            if created || self.is_group_of(room, &users).await? {
                return Ok(OpenedGroup { room, created });
            }
        }
        Err(ErrorCode::Internal.into())
    }

    /// The most recently active match. Rooms of the server API and of imports count too.
    async fn find(&self, caller: UserId, users: &[UserId]) -> Result<Option<RoomId>, RequestError> {
        let mut rooms = self.host.room_states(caller, RoomKind::Group).await?;
        rooms.retain(|state| is_unnamed_group(state.kind, &state.settings) && state.members as usize == users.len());
        rooms.sort_by_key(|state| std::cmp::Reverse(state.at));
        for state in rooms {
            if self.is_group_of(state.room, users).await? {
                return Ok(Some(state.room));
            }
        }
        Ok(None)
    }

    /// `users` must be distinct. A wrong match would show messages to the wrong users, so the reads must be current.
    async fn is_group_of(&self, room: RoomId, users: &[UserId]) -> Result<bool, RequestError> {
        self.host.read_barrier(room).await?;
        let are_members = self.host.are_members(room, users).await?;
        let Some(view) = self.host.room(room).await? else { return Ok(false) };
        Ok(!are_members.contains(&false)
            && view.members as usize == users.len()
            && is_unnamed_group(view.kind, &view.settings)
            && !self.host.is_deleted(room).await?
            && !self.host.room_access(room).await?.is_open())
    }

    /// Returns `false` if the room exists.
    async fn create(&self, caller: UserId, room: RoomId, users: &[UserId]) -> Result<bool, RequestError> {
        let members = users.iter().copied().filter(|user| *user != caller).collect();
        let command = RoomCommand::Create { kind: RoomKind::Group, settings: RoomSettings::default(), members };
        match self.host.submit_new(caller, room, command).await {
            Ok(_) => Ok(true),
            Err(rejected) if rejected.code == ErrorCode::IdConflict => Ok(false),
            Err(rejected) => Err(rejected),
        }
    }

    /// It has the version of a client's ids, because rooms with other ids are exempt from message requests and room limits.
    fn derive_id(&self, users: &[UserId], index: u8) -> RoomId {
        let users: Vec<u8> = users.iter().flat_map(|user| *user.as_bytes()).collect();
        let hash = derive_cmid(&[&self.secret, &users, &[index]]);
        RoomId(Builder::from_bytes(*hash.as_bytes()).with_version(Version::SortRand).into_uuid())
    }
}

fn is_unnamed_group(kind: RoomKind, settings: &RoomSettings) -> bool {
    kind == RoomKind::Group && settings.name.is_empty() && !settings.archived
}
