//! Collects the facts for actions that append no event, and decides them.

use schema::access::RoomAccess;
use schema::authz::{self, Action, Cause, Context, Denial, Denials, Facts, PostingMode, Principal, Restrictions, Right, decide};
use schema::error::RequestError;
use schema::future::boxed;
use schema::{ErrorCode, Role, RoomId, RoomKind, UserId};
use store::code_of;

use super::{Reader, View};
use crate::restrictions::{Concealed, LOADS_MAX, RestrictionSource, Subject};

fn failure(error: store::Error) -> RequestError {
    code_of(error).into()
}

impl Reader {
    pub(crate) async fn permit(&self, user: UserId, room: RoomId, action: Action) -> Result<(), RequestError> {
        boxed(async move {
            let role = self.role(room, user).await.map_err(failure)?;
            if let Some(role) = role
                && matches!(action, Action::Read | Action::Export | Action::Report | Action::Signal)
                && self.is_hidden(user, room, role).await.map_err(failure)?
            {
                return Err(ErrorCode::NotFound.into());
            }
            if matches!(action, Action::Read | Action::Export | Action::Report) {
                return decide(Principal::of(user), action, &Facts::of(Context::member(role))).map_err(RequestError::from);
            }
            let view = self.cached_view(room).await.map_err(failure)?.ok_or(ErrorCode::NotFound)?;
            let deleted = view.kind != RoomKind::Direct && self.is_deleted(room).await.map_err(failure)?;
            // Boxed, so that the callers' futures stay small.
            Box::pin(self.decide(user, room, &view, Context { deleted, ..Context::room(view.kind, &view.settings, role) }, action)).await
        })
        .await
    }

    /// Decides whether the user could join the channel if it were not archived.
    pub async fn permit_browsing(&self, user: UserId, room: RoomId) -> Result<(), RequestError> {
        match self.permit(user, room, Action::Join).await {
            Err(error) if error.code == ErrorCode::Archived => {}
            decision => return decision,
        }
        // That refusal comes after the check of the workspace role, but before the check of bans.
        let view = self.cached_view(room).await.map_err(failure)?.ok_or(ErrorCode::NotFound)?;
        Box::pin(self.decide(user, room, &view, Context::room(view.kind, &view.settings, Some(Role::Guest)), Action::View)).await
    }

    /// `has_joined` means that the user was a member at some time. If the room has never lost a member, that proves the membership.
    pub(crate) async fn may_signal(&self, user: UserId, room: RoomId, view: &View, has_joined: bool) -> bool {
        let subject = subject(user, room, view, Action::Signal);
        let Ok((restrictions, denials)) = load(self.restrictions.get().as_deref(), &subject).await else { return false };
        let needs_current_role = restrictions.posting == PostingMode::AnnouncementOnly || denials.denies_any_role(Right::Post);
        // The reads are boxed, because every typing notice allocates a future of this size.
        let role = if needs_current_role {
            Box::pin(self.cache.current_role(room, view, user, self.role(room, user))).await
        } else if has_joined && view.removed == Some(0) {
            Ok(Some(Role::Guest))
        } else {
            Box::pin(self.cache.role(room, view, user, self.role(room, user))).await
        };
        let Ok(role @ Some(_)) = role else { return false };
        let context = Context::room(view.kind, &view.settings, role);
        self.decide_under(&subject, view, context, (restrictions, denials)).await.is_ok()
    }

    /// Whether a cached role shows that the user is not a member. It reads nothing.
    pub(crate) fn is_known_outsider(&self, user: UserId, room: RoomId, view: &View) -> bool {
        self.cache.cached_role(room, view, user) == Some(None)
    }

    /// Decides whether a signed-in user may view an open room. It reads nothing but cached sanctions.
    pub(crate) async fn permit_viewer(&self, user: UserId, room: RoomId, view: &View, access: RoomAccess) -> Result<(), RequestError> {
        self.decide_for_viewer(user, room, view, access, Action::View).await
    }

    /// Decides an action of a signed-in viewer whom `access` admits.
    pub async fn decide_for_viewer(
        &self,
        user: UserId,
        room: RoomId,
        view: &View,
        access: RoomAccess,
        action: Action,
    ) -> Result<(), RequestError> {
        let subject = Subject { user, room, workspace: view.settings.workspace, action, peer: None, added: &[], cmid: None };
        let source = self.restrictions.get();
        let (restrictions, denials) = load(source.as_deref(), &subject).await?;
        let facts = Facts { restrictions, ..Facts::of(Context::room(view.kind, &view.settings, None)) };
        let decision = authz::decide_for_viewer(action, access, &facts).unwrap_or(Err(Denial::NotFound));
        denials.apply(Principal::User, action, &facts.room, decision).map_err(|cause| explain(source.as_deref(), &subject, cause))
    }

    /// Applies the room's type alone, to an action that the system performs for the user.
    ///
    /// Only a moderator of the room's scope can cause that from outside the room, so a non-member counts as a moderator.
    pub async fn decide_by_type(&self, user: UserId, room: RoomId, action: Action) -> Result<(), RequestError> {
        let Some(right) = Right::of(action) else { return Ok(()) };
        let view = self.cached_view(room).await.map_err(failure)?.ok_or(ErrorCode::NotFound)?;
        let workspace = if view.kind == RoomKind::Workspace { Some(room) } else { view.settings.workspace };
        let subject = Subject { user, room, workspace, action, peer: None, added: &[], cmid: None };
        let (_, denials) = load(self.restrictions.get().as_deref(), &subject).await?;
        let role = self.role(room, user).await.map_err(failure)?;
        let mut context = Context::room(view.kind, &view.settings, role.or(Some(Role::Moderator)));
        if let Some(workspace) = view.settings.workspace {
            let (access, _) = self.workspace(workspace, user).await.map_err(failure)?;
            // A server administrator need not be in the workspace.
            context.workspace = (role.is_some() || access.role >= Some(Role::Moderator)).then_some(access);
        }
        denials.apply(Principal::User, action, &context, Ok(())).map_err(|_| RequestError::denied_by_type(right))
    }

    /// Whether the user has not accepted the room, so that it must neither notify them nor see their receipts. True after a failure.
    pub async fn is_concealed_in(&self, user: UserId, room: RoomId) -> bool {
        let Some(source) = self.restrictions.get().filter(|source| source.conceals_rooms()) else { return false };
        for _ in 0..LOADS_MAX {
            if let Some(load) = source.load_concealed(&[user])
                && load.await.is_err()
            {
                break;
            }
            if let Some(concealed) = source.concealed(user, user) {
                return !matches!(concealed, Concealed::Rooms(rooms) if !rooms.contains(&room));
            }
        }
        true
    }

    async fn decide(&self, user: UserId, room: RoomId, view: &View, context: Context, action: Action) -> Result<(), RequestError> {
        let subject = subject(user, room, view, action);
        let constraints = load(self.restrictions.get().as_deref(), &subject).await?;
        self.decide_under(&subject, view, context, constraints).await
    }

    async fn decide_under(
        &self,
        subject: &Subject<'_>,
        view: &View,
        context: Context,
        (restrictions, denials): (Restrictions, Denials),
    ) -> Result<(), RequestError> {
        let Subject { user, room, action, peer, .. } = *subject;
        let principal = Principal::of(user);
        let mut facts = Facts { room: context, has_peer: peer.is_some(), restrictions };
        if let Some(workspace) =
            view.settings.workspace.filter(|_| facts.needs_workspace(action) || denials.needs_workspace(action, &context))
        {
            let mut access = self.workspace(workspace, user).await.map_err(failure)?.0;
            if context.role.is_none() {
                access.role = self.browsing_role(user, workspace, access.role).await.map_err(failure)?;
            }
            facts.room.workspace = Some(access);
        }
        if view.kind == RoomKind::Workspace {
            facts.room.role = self.browsing_role(user, room, context.role).await.map_err(failure)?;
        }
        denials
            .apply(principal, action, &facts.room, decide(principal, action, &facts))
            .map_err(|cause| explain(self.restrictions.get().as_deref(), subject, cause))
    }
}

fn subject(user: UserId, room: RoomId, view: &View, action: Action) -> Subject<'static> {
    let peer = view.peer(user).and_then(|other| authz::peer(user, other));
    let workspace = if view.kind == RoomKind::Workspace { Some(room) } else { view.settings.workspace };
    Subject { user, room, workspace, action, peer, added: &[], cmid: None }
}

fn explain(source: Option<&dyn RestrictionSource>, subject: &Subject<'_>, cause: Cause) -> RequestError {
    let denial = match cause {
        Cause::Denial(denial) => denial,
        Cause::RoomType(right) => return RequestError::denied_by_type(right),
    };
    match source.filter(|_| denial.is_restriction()) {
        Some(source) => source.refuse(subject, denial, true),
        None => denial.code().into(),
    }
}

async fn load(source: Option<&dyn RestrictionSource>, subject: &Subject<'_>) -> Result<(Restrictions, Denials), ErrorCode> {
    let Some(source) = source else { return Ok((Restrictions::default(), Denials::default())) };
    for _ in 0..LOADS_MAX {
        match source.constraints(subject) {
            Ok(constraints) => return Ok(constraints),
            Err(load) => load.await?,
        }
    }
    Err(ErrorCode::Busy)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use store::SimStore;

    use super::*;
    use crate::{Config, Node};

    /// The store has no member row, so every decision that reads it is a refusal.
    #[tokio::test]
    async fn having_joined_permits_a_signal_only_in_a_room_that_never_lost_a_member() {
        let store = Arc::new(SimStore::default());
        let node = Node::start(Config { slots: 4, ..Config::default() }, store.clone(), store, Vec::new()).await.unwrap();
        let (user, room) = (UserId::from_bytes([1; 16]), RoomId::from_bytes([2; 16]));
        for (removed, has_joined, expected) in [(Some(0), true, true), (Some(0), false, false), (Some(3), true, false), (None, true, false)]
        {
            let (kind, settings) = (RoomKind::Group, Arc::default());
            let view =
                View { kind, pair: None, settings, members: 2, head: 5, ordinal: 0, at: 0, removed, online: 0, encrypted_since: None };
            assert_eq!(node.reader().may_signal(user, room, &view, has_joined).await, expected, "{removed:?}, {has_joined}");
        }
    }
}
