//! Checks a user who creates a room or adds users to one. The room asks, so the rules hold for every transport.
//!
//! Invariant: a user can add a tenant's user only to that tenant's rooms.

use schema::error::{Reason, RequestError};
use schema::record::{InviteLink, TenancyKind, User};
use schema::{ErrorCode, InviteId, RoomId, RoomKind, UserId};

use super::{Contacts, Permission, Tenants, assign};
use crate::platform::batches::in_batches;
use crate::platform::rows;

const READS_AT_ONCE: usize = 32;

pub(crate) struct Entry<'a> {
    pub sender: UserId,
    pub room: RoomId,
    /// A channel's workspace.
    pub workspace: Option<RoomId>,
    /// Without the sender.
    pub users: &'a [UserId],
    /// The kind of the room, if the sender creates it.
    pub creates: Option<RoomKind>,
}

impl Tenants {
    /// Returns the refusal, if any. A new room with a tenant's user is assigned to that tenant.
    pub(crate) async fn screen(&self, entry: Entry<'_>) -> Result<Option<RequestError>, RequestError> {
        let Entry { sender, room, workspace, creates, .. } = entry;
        let users: Vec<UserId> = entry.users.iter().copied().filter(|user| *user != UserId::ASSISTANT).collect();
        let own = self.of_user(sender).await?;
        let creates_second_workspace = own.is_some() && creates == Some(RoomKind::Workspace);
        if creates_second_workspace || creates.is_some() && !self.permits(sender, Permission::CreateRooms).await? {
            return Ok(Some(Permission::CreateRooms.refusal()));
        }
        if !users.is_empty() && creates != Some(RoomKind::Direct) && !self.permits(sender, Permission::Invite).await? {
            return Ok(Some(Permission::Invite.refusal()));
        }

        let reads: Vec<_> = users.iter().map(|user| self.of_user(*user)).collect();
        let mut tenants: Vec<RoomId> = in_batches(READS_AT_ONCE, reads).await?.into_iter().flatten().collect();
        tenants.extend(own.filter(|_| creates.is_some()));
        let tenant = match creates {
            _ if tenants.is_empty() => None,
            // The room's creation may not be committed yet.
            None => match workspace.or(self.creator_of(room).await?) {
                None => self.of_room(room).await?,
                known => known,
            },
            Some(RoomKind::Workspace) => None,
            Some(_) => workspace.or(tenants.first().copied()),
        };
        if tenants.iter().any(|other| Some(*other) != tenant) || !self.are_contacts(&entry, users).await? {
            // One text for every cause, so that it does not reveal who belongs to a tenant.
            let advice = "they are not among your contacts; ask an administrator, or the application that manages your account";
            return Ok(Some(RequestError::forbidden(Reason::NotAContact, format!("{}: {advice}", Reason::NotAContact.message()))));
        }
        if let Some(tenant) = tenant.filter(|_| creates.is_some()) {
            match assign(&self.host, TenancyKind::Room, room.0, tenant).await {
                Err(error) if error.code == ErrorCode::Forbidden => return Ok(Some(error)),
                assigned => assigned?,
            }
        }
        Ok(None)
    }

    async fn are_contacts(&self, entry: &Entry<'_>, users: Vec<UserId>) -> Result<bool, RequestError> {
        let strangers = self.strangers(entry.sender, users).await?;
        if strangers.is_empty() || rows::get::<User>(&self.host, User::key_of(entry.sender)).await?.is_some_and(|user| user.admin) {
            return Ok(true);
        }
        // A stranger who uses an invitation link is added on behalf of its creator.
        let links = rows::list::<InviteLink>(&self.host, InviteLink::key_of(entry.room, InviteId::default())).await?;
        Ok(strangers.iter().all(|user| links.iter().any(|link| link.created_by == entry.sender && link.used_by.contains(user))))
    }

    /// Those of `users` who are no contacts of `sender`.
    async fn strangers(&self, sender: UserId, users: Vec<UserId>) -> Result<Vec<UserId>, RequestError> {
        let mut strangers = Vec::new();
        if users.is_empty() {
            return Ok(strangers);
        }
        let is_confined = self.is_confined(sender).await?;
        let users = match self.policy.contacts {
            _ if is_confined => users,
            Contacts::Auto => self.unlisted(&users).await?,
            Contacts::All | Contacts::Workspace => Vec::new(),
        };
        if users.is_empty() {
            return Ok(strangers);
        }
        for user in self.outside(&self.workspaces_of(sender).await?, users).await? {
            if !self.serves(sender, user).await? && !self.serves(user, sender).await? {
                strangers.push(user);
            }
        }
        if !is_confined {
            let visible = self.visible(sender, &strangers).await?;
            strangers.retain(|user| !visible.contains(user));
        }
        Ok(strangers)
    }
}
