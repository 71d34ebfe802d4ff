//! Applies sanctions and content rules to what users publish besides messages: room names, profiles and streamed text.

use schema::authz::{Action, Denial};
use schema::error::RequestError;
use schema::{Cmid, ErrorCode, RoomId, RoomKind, RoomSettings, UserId};

use super::enforce::{Check, Enforcer};
use super::rules::Post;
use super::{Moderation, SERVER};
use crate::now_ms;
use crate::platform::host::access::{Candidate, RestrictionSource, Ruling, Subject};

const LOADS_MAX: usize = 32;

impl Enforcer {
    /// Checks the room's name and topic where `new` changes them.
    pub(super) fn check_names(&self, candidate: &Candidate<'_>, new: &RoomSettings, flags: bool, now: u64) -> Check {
        let Candidate { event, room, is_provisional, .. } = *candidate;
        let workspace = if room.kind == Some(RoomKind::Workspace) { Some(event.room) } else { new.workspace };
        let action = if room.kind.is_some() { Action::ChangeSettings } else { Action::CreateRoom };
        let scopes =
            self.scopes_of(&Subject { room: event.room, workspace, action, ..outside_rooms(event.user) }, now).map_err(Ruling::Wait)?;
        let texts = [(&new.name, &room.settings.name), (&new.topic, &room.settings.topic)];
        for (text, _) in texts.into_iter().filter(|(new, old)| new != old) {
            self.check_rules(&Post::other(event.room, event.user, event.cmid, text), &scopes, is_provisional, flags.then_some(event.seq))?;
        }
        Ok(())
    }
}

impl Moderation {
    /// Checks a change of a profile against the server and the user's tenant. Other workspaces have no say, because anybody can create one.
    ///
    /// Without `is_accountable`, it ignores sanctions and imposes none.
    pub async fn check_profile(&self, user: UserId, texts: &[String], is_accountable: bool) -> Result<(), RequestError> {
        let enforcer = &self.enforcer;
        let check = || {
            let subject = outside_rooms(user);
            if let Some(kind) = enforcer.restrictions(&subject).map_err(Ruling::Wait)?.sanction.filter(|_| is_accountable) {
                return Err(Ruling::Deny(enforcer.refuse(&subject, Denial::Sanctioned(kind), true)));
            }
            let scopes = enforcer.scopes_of(&subject, now_ms()).map_err(Ruling::Wait)?;
            let mut posts = texts.iter().map(|text| Post::other(SERVER, user, Cmid::default(), text));
            posts.try_for_each(|post| enforcer.check_rules(&post, &scopes, !is_accountable, Some(0)))
        };
        settle(check).await?
    }

    /// Whether no content rule would refuse the text. It has no side effects.
    pub(crate) async fn allows_text(&self, user: UserId, room: RoomId, text: &str) -> Result<bool, RequestError> {
        let workspace = self.tenants.of_room(room).await?;
        let post = Post::other(room, user, Cmid::default(), text);
        let check = || self.enforcer.check_rules(&post, &self.enforcer.scopes(workspace, now_ms()).map_err(Ruling::Wait)?, true, None);
        Ok(settle(check).await?.is_ok())
    }
}

/// Has the scopes and sanctions of creating a group.
fn outside_rooms(user: UserId) -> Subject<'static> {
    Subject { user, room: SERVER, workspace: None, action: Action::CreateRoom, peer: None, added: &[], cmid: None }
}

/// Repeats the check, as a room does, until it needs nothing loaded.
async fn settle(check: impl Fn() -> Check) -> Result<Result<(), RequestError>, ErrorCode> {
    for _ in 0..LOADS_MAX {
        match check() {
            Err(Ruling::Wait(load)) => load.await?,
            Err(Ruling::Deny(refusal)) => return Ok(Err(refusal)),
            _ => return Ok(Ok(())),
        }
    }
    Err(ErrorCode::Unavailable)
}
