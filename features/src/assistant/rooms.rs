//! Per-room settings. The assistant is on if a moderator has enabled it and its account is a member.

use schema::authz::Action;
use schema::client::RoomCommand;
use schema::error::RequestError;
use schema::record::AssistantRoom;
use schema::rest::{AssistantState, RoomAssistant, UpdateRoomAssistant};
use schema::{ErrorCode, Role, RoomId, RoomKind, UserId};
use serde_json::{Value, json};
use uuid::Uuid;

use super::Assistant;
use crate::integrations::validate;
use crate::platform::lifecycle::{BoxFuture, PersonalData, RoomData};
use crate::platform::rows;
use crate::{Host, derive_cmid};

const INSTRUCTIONS_CHARS_MAX: usize = 4_000;
const CHANGED_SIGNAL: &str = "assistant.settings";

pub(super) struct Status {
    pub state: AssistantState,
    pub settings: AssistantRoom,
    pub head: u64,
    workspace: Option<RoomId>,
}

impl Status {
    pub(crate) fn require_supported(&self) -> Result<(), RequestError> {
        let detail = match self.state {
            AssistantState::On | AssistantState::Off => return Ok(()),
            AssistantState::Encrypted => "the assistant is unavailable in end-to-end encrypted rooms",
            AssistantState::Unsupported => "the assistant works only in channels, groups and direct messages to it",
        };
        Err(RequestError::new(ErrorCode::Forbidden, detail))
    }
}

/// Whether the room is the user's direct room with the assistant.
pub(super) fn is_private_chat(room: RoomId, user: UserId) -> bool {
    room.is_direct() && room == RoomId::direct(user, UserId::ASSISTANT)
}

impl Assistant {
    pub async fn room_settings(&self, user: UserId, room: RoomId) -> Result<RoomAssistant, RequestError> {
        let can_manage = self.authorize_manager(user, room).await.is_ok();
        if !can_manage {
            self.host.authorize(user, room, Action::Read).await?;
        }
        let status = self.status(room).await?;
        Ok(RoomAssistant { state: status.state, instructions: status.settings.instructions, can_manage })
    }

    pub async fn update_room(&self, user: UserId, room: RoomId, update: UpdateRoomAssistant) -> Result<RoomAssistant, RequestError> {
        self.authorize_manager(user, room).await?;
        let status = self.status(room).await?;
        status.require_supported()?;
        let length = update.instructions.as_ref().map_or(0, |text| text.chars().count());
        let too_long = format!("field `instructions`: must have at most {INSTRUCTIONS_CHARS_MAX} characters");
        validate::require(length <= INSTRUCTIONS_CHARS_MAX, too_long)?;
        let enabled_at = match update.enabled {
            Some(true) if status.state == AssistantState::Off => Some(Some(self.join(user, room, status.workspace).await?)),
            Some(false) => {
                self.leave(user, room).await?;
                Some(None)
            }
            Some(true) | None => None,
        };
        let change = |row: &mut AssistantRoom| {
            row.enabled_at = enabled_at.unwrap_or(row.enabled_at);
            if let Some(text) = update.instructions.as_deref().map(str::trim).filter(|text| *text != row.instructions) {
                (row.instructions, row.author) = (text.to_owned(), Some(user));
            }
        };
        rows::edit(&self.host, empty(room), change).await?;
        self.host.signal_room(room, CHANGED_SIGNAL, "");
        self.room_settings(user, room).await
    }

    pub(super) async fn authorize_manager(&self, user: UserId, room: RoomId) -> Result<(), RequestError> {
        self.host.permit(user, room, Action::ManageAssistant).await
    }

    pub(super) async fn status(&self, room: RoomId) -> Result<Status, RequestError> {
        let (settings, is_member, is_disabled) = tokio::try_join!(self.stored_settings(room), self.is_member(room), self.is_disabled())?;
        let Some(view) = self.host.room(room).await? else {
            return Ok(Status { state: AssistantState::Unsupported, settings, head: 0, workspace: None });
        };
        let state = match view.kind {
            _ if view.encrypted_since.is_some() => AssistantState::Encrypted,
            RoomKind::Workspace => AssistantState::Unsupported,
            RoomKind::Direct if !is_member => AssistantState::Unsupported,
            kind if is_member && !is_disabled && (kind == RoomKind::Direct || settings.enabled_at.is_some()) => AssistantState::On,
            _ => AssistantState::Off,
        };
        Ok(Status { state, settings, head: view.head, workspace: view.settings.workspace })
    }

    pub(super) async fn stored_settings(&self, room: RoomId) -> Result<AssistantRoom, RequestError> {
        Ok(rows::get::<AssistantRoom>(&self.host, AssistantRoom::key_of(room)).await?.unwrap_or_default())
    }

    pub(super) async fn is_member(&self, room: RoomId) -> Result<bool, RequestError> {
        Ok(self.host.role(room, UserId::ASSISTANT).await?.is_some())
    }

    /// Returns the seq of the invitation. A channel's moderator need not be allowed to add users to its workspace.
    async fn join(&self, user: UserId, room: RoomId, workspace: Option<RoomId>) -> Result<u64, RequestError> {
        if self.is_disabled().await? {
            return Err(RequestError::new(ErrorCode::Forbidden, "an administrator has disabled the assistant's account"));
        }
        if let Some(workspace) = workspace
            && !self.is_member(workspace).await?
        {
            let cmid = derive_cmid(&[Uuid::now_v7().as_bytes()]);
            let addition = RoomCommand::Role { user: UserId::ASSISTANT, role: Role::Guest };
            self.host.submit_for(user, Action::Invite { role: Role::Guest }, workspace, cmid, addition).await?;
        }
        self.submit(user, room, RoomCommand::Invite { user: UserId::ASSISTANT }).await
    }

    async fn leave(&self, user: UserId, room: RoomId) -> Result<(), RequestError> {
        validate::require(!room.is_direct(), "field `enabled`: the assistant is always on in direct messages to it")?;
        if self.is_member(room).await? {
            self.submit(user, room, RoomCommand::Kick { user: UserId::ASSISTANT }).await?;
        }
        Ok(())
    }

    async fn submit(&self, user: UserId, room: RoomId, command: RoomCommand) -> Result<u64, RequestError> {
        Ok(self.host.submit_new(user, room, command).await?.seq)
    }

    /// Any removal turns the assistant off, so that an ordinary member cannot turn it on again by inviting it.
    pub(super) async fn handle_removal(&self, room: RoomId, seq: u64) -> Result<(), RequestError> {
        rows::edit(&self.host, empty(room), |row| row.enabled_at = row.enabled_at.filter(|at| *at > seq)).await?;
        self.host.signal_room(room, CHANGED_SIGNAL, "");
        Ok(())
    }
}

fn empty(room: RoomId) -> AssistantRoom {
    AssistantRoom { room, ..AssistantRoom::default() }
}

/// The instructions of a user's direct room with the assistant, and those that the user wrote for other rooms.
pub struct PersonalInstructions(pub Host);

impl RoomData for PersonalInstructions {
    fn purge(&self, room: RoomId) -> BoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async move { Ok(self.0.records().delete(AssistantRoom::key_of(room)).await?) })
    }

    fn erase_author(&self, room: RoomId, user: UserId) -> BoxFuture<'_, anyhow::Result<()>> {
        let clear = move |row: &mut AssistantRoom| {
            if row.author.take_if(|author| *author == user).is_some() {
                row.instructions.clear();
            }
        };
        Box::pin(async move { Ok(rows::edit(&self.0, empty(room), clear).await.map(drop)?) })
    }
}

impl PersonalData for PersonalInstructions {
    fn name(&self) -> &'static str {
        "assistant"
    }

    fn export(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<Value>> {
        Box::pin(async move {
            let stored = rows::get::<AssistantRoom>(&self.0, AssistantRoom::key_of(RoomId::direct(user, UserId::ASSISTANT))).await?;
            Ok(stored.map_or(Value::Null, |row| json!({ "instructions": row.instructions })))
        })
    }

    fn erase(&self, user: UserId) -> BoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async move { Ok(self.0.records().delete(AssistantRoom::key_of(RoomId::direct(user, UserId::ASSISTANT))).await?) })
    }
}
