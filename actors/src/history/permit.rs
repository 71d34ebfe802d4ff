//! Collects the facts for actions that append no event, and decides them.

use schema::access::RoomAccess;
use schema::authz::{self, Action, Context, Denial, Facts, Impact, Principal, Restrictions, decide};
use schema::server::Refusal;
use schema::{ErrorCode, RoomId, RoomKind, UserId};

use super::{Reader, View};
use crate::error::code_of;
use crate::restrictions::{Concealed, Explanation, LOADS_MAX, RestrictionSource, Subject};

fn refusal(code: ErrorCode) -> Refusal {
    Refusal::new(0, code)
}

fn failure(error: store::Error) -> Refusal {
    refusal(code_of(error))
}

impl Reader {
    pub(crate) async fn permit(&self, user: UserId, room: RoomId, action: Action) -> Result<(), Refusal> {
        let role = self.role(room, user).await.map_err(failure)?;
        if matches!(action, Action::Read | Action::Export | Action::Report) {
            return decide(Principal::of(user), action, &Facts::of(Context::member(role))).map_err(|denial| refusal(denial.code()));
        }
        let view = self.cached_view(room).await.map_err(failure)?.ok_or_else(|| refusal(ErrorCode::NotFound))?;
        let deleted = view.kind != RoomKind::Direct && self.is_deleted(room).await.map_err(failure)?;
        // Boxed, so that the callers' futures stay small.
        Box::pin(self.decide(user, room, &view, Context { deleted, ..Context::room(view.kind, &view.settings, role) }, action)).await
    }

    /// Answers from memory. The cached role can be out of date, but every member may signal.
    pub(crate) async fn may_signal(&self, user: UserId, room: RoomId, view: &View) -> bool {
        let Ok(role) = self.cache.role(room, view, user, self.role(room, user)).await else { return false };
        self.decide(user, room, view, Context::room(view.kind, &view.settings, role), Action::Signal).await.is_ok()
    }

    /// Decides whether a signed-in user may view an open room. It reads nothing but cached sanctions.
    pub(crate) async fn permit_viewer(&self, user: UserId, room: RoomId, view: &View, access: RoomAccess) -> Result<(), Refusal> {
        let action = Action::View;
        let subject = Subject { user, room, workspace: view.settings.workspace, action, peer: None, added: &[], cmid: None };
        let Some(source) = self.restrictions.get() else { return Ok(()) };
        let restrictions = load(&*source, &subject).await.map_err(refusal)?;
        let facts = Facts { restrictions, ..Facts::of(Context::room(view.kind, &view.settings, None)) };
        let decision = authz::decide_for_viewer(action, access, &facts).unwrap_or(Err(Denial::NotFound));
        decision.map_err(|denial| explain(Some(&*source), &subject, denial))
    }

    /// Whether the user has not accepted the room, so that it must neither notify them nor see their receipts. True after a failure.
    pub(crate) async fn is_concealed_in(&self, user: UserId, room: RoomId) -> bool {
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

    async fn decide(&self, user: UserId, room: RoomId, view: &View, context: Context, action: Action) -> Result<(), Refusal> {
        let (principal, peer) = (Principal::of(user), view.peer(user).and_then(|other| authz::peer(user, other)));
        let workspace = if view.kind == RoomKind::Workspace { Some(room) } else { view.settings.workspace };
        let subject = Subject { user, room, workspace, action, peer, added: &[], cmid: None };
        let source = self.restrictions.get().filter(|_| action.impact() > Impact::Private);
        let restrictions = match &source {
            Some(source) => load(&**source, &subject).await.map_err(refusal)?,
            None => Restrictions::default(),
        };
        let mut facts = Facts { room: context, has_peer: peer.is_some(), restrictions };
        if let Some(workspace) = view.settings.workspace.filter(|_| facts.needs_workspace(action)) {
            facts.room.workspace = Some(self.workspace(workspace, user).await.map_err(failure)?.0);
        }
        decide(principal, action, &facts).map_err(|denial| explain(source.as_deref(), &subject, denial))
    }
}

fn explain(source: Option<&dyn RestrictionSource>, subject: &Subject<'_>, denial: Denial) -> Refusal {
    match source.filter(|_| denial.is_restriction()) {
        Some(source) => {
            let Explanation { message, retry_after_ms } = source.explain(subject, denial, true);
            Refusal { message, retry_after_ms, ..refusal(denial.code()) }
        }
        None => refusal(denial.code()),
    }
}

async fn load(source: &dyn RestrictionSource, subject: &Subject<'_>) -> Result<Restrictions, ErrorCode> {
    for _ in 0..LOADS_MAX {
        match source.restrictions(subject) {
            Ok(restrictions) => return Ok(restrictions),
            Err(load) => load.await?,
        }
    }
    Err(ErrorCode::Busy)
}
