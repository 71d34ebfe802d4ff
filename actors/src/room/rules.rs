//! Pure. Turns a command into an event or a refusal. `schema::authz` decides who may do what, and `validate` checks the fields.

use schema::authz::{self, Action, Cause, Context, Denial, Denials, Principal, Restrictions, Workspace};
use schema::client::RoomCommand;
use schema::error::RequestError;
use schema::event::{Member, Message};
use schema::level::Capability;
use schema::record::EXPIRED_REASON;
use schema::{ErrorCode, EventBody, Role, RoomId, RoomKind, RoomSettings, UserId, limits, mention};

use super::core::{Fact, Facts, Need, RoomRequest};
use super::encryption;
use super::lookups::{is_silent_message, message_author, require_accounts, require_workspace_members, workspace};
use super::policy::Ruling;
use super::state::State;
use super::validate::{self, limit, require};
use crate::restrictions::{RestrictionSource, Subject};

/// Why a request cannot be admitted now.
pub enum Verdict {
    Refuse(RequestError),
    /// A fact must be fetched first.
    Need(Need),
    /// A restriction refuses it, or the restrictions must be loaded first.
    Review(Ruling),
}

impl From<RequestError> for Verdict {
    fn from(refused: RequestError) -> Self {
        Self::Refuse(refused)
    }
}

pub type Check<T> = Result<T, Verdict>;

/// The client claims a head above the room's: another room's head, or a forged one.
pub(crate) const AFTER_EXCEEDS_HEAD: &str = "field `after`: exceeds the room's head";

pub fn refuse<T>(reason: impl Into<RequestError>) -> Check<T> {
    Err(Verdict::Refuse(reason.into()))
}

/// What the rules consult besides the room.
#[derive(Clone, Copy)]
pub struct Rules<'a> {
    pub source: Option<&'a dyn RestrictionSource>,
    /// False if a refusal will be decided again, once the node has confirmed that it owns the room.
    pub is_final: bool,
}

impl Rules<'_> {
    pub fn evaluate(self, state: &State, request: &RoomRequest, facts: &Facts) -> Check<EventBody> {
        Evaluation { state, facts, request, user: request.user, rules: self }.event()
    }
}

/// Errors: the fact that must be fetched first.
pub fn is_moderator(state: &State, request: &RoomRequest, facts: &Facts) -> Result<bool, Need> {
    match (Evaluation { state, facts, request, user: request.user, rules: Rules { source: None, is_final: false } })
        .allow(Action::ReviewModeration)
    {
        Err(Verdict::Need(need)) => Err(need),
        decision => Ok(decision.is_ok()),
    }
}

/// Each rule authorises first, so that a non-member learns nothing from a refusal, not even whether the room exists.
struct Evaluation<'a> {
    state: &'a State,
    facts: &'a Facts,
    request: &'a RoomRequest,
    user: UserId,
    rules: Rules<'a>,
}

impl Evaluation<'_> {
    fn event(&self) -> Check<EventBody> {
        let Self { state, facts, request, user: sender, .. } = *self;
        match &request.command {
            RoomCommand::Create { kind, settings, members } => self.create(*kind, settings, members),
            RoomCommand::Post { text, reply, origin } => {
                self.post(Message { text: text.clone(), reply: *reply, origin: origin.clone(), ..Default::default() })
            }
            RoomCommand::PostMessage(message) => self.post((**message).clone()),
            RoomCommand::Edit { target, text } => {
                self.allow(Action::EditMessage { own: true })?;
                encryption::check(state, None)?;
                self.typed_text(text)?;
                self.allow_edit_of(*target)?;
                Ok(self.edit(*target, text))
            }
            RoomCommand::EditCustom { target, custom } => {
                self.allow(Action::EditMessage { own: true })?;
                encryption::check(state, None)?;
                self.allow_edit_of(*target)?;
                Ok(EventBody::EditCustom { target: *target, custom: custom.clone() })
            }
            RoomCommand::EditEncrypted { target, encrypted } => {
                self.allow(Action::EditMessage { own: true })?;
                self.allow(Action::EditMessage { own: message_author(state, facts, *target)? == sender })?;
                encryption::check(state, Some(encrypted))?;
                Ok(EventBody::EncryptedEdit { target: *target, encrypted: encrypted.clone() })
            }
            RoomCommand::EnableEncryption => {
                self.allow(Action::EnableEncryption)?;
                // A user has only one direct room with the assistant, and would lose its use for good.
                let is_assistant_chat = state.kind == Some(RoomKind::Direct) && state.members.role(UserId::ASSISTANT).is_some();
                require(!is_assistant_chat, "direct messages to the assistant cannot be end-to-end encrypted")?;
                require(!state.access.is_open(), "an open room cannot be end-to-end encrypted; close it to viewers first")?;
                Ok(encryption::enable(state, sender))
            }
            RoomCommand::AnnounceDevices { user } => {
                self.allow(Action::AnnounceDevices)?;
                Ok(encryption::announce(state, sender, *user)?)
            }
            RoomCommand::Delete { target, reason } => {
                let may_own = state.members.role(sender).is_some() || self.is_viewer();
                // By role alone: until the author is known, the room's type could deny the wrong right.
                Evaluation { rules: Rules { source: None, ..self.rules }, ..*self }.allow(Action::DeleteMessage { own: may_own })?;
                limit(reason.as_ref().map_or(0, String::len), limits::REASON_BYTES_MAX, "field `reason`: exceeds `reason_bytes_max`")?;
                self.allow(Action::DeleteMessage { own: message_author(state, facts, *target)? == sender && may_own })?;
                // Released clients may send a reason with any deletion, so it is dropped instead of refused.
                let keeps_reason = reason.is_some() && self.is_allowed(Action::GiveReason)?;
                Ok(EventBody::Delete { target: *target, reason: reason.clone().filter(|_| keeps_reason) })
            }
            RoomCommand::ExpireMessage { target, as_of } => {
                self.require_system()?;
                // The recent events must show every deletion since `as_of`. Otherwise the target is read as for any deletion.
                let is_known = *target <= *as_of && *as_of <= state.head && state.recent_first().is_some_and(|first| first <= as_of + 1);
                if !is_known || state.is_deleted(*target) {
                    message_author(state, facts, *target)?;
                }
                Ok(EventBody::Delete { target: *target, reason: Some(EXPIRED_REASON.to_owned()) })
            }
            RoomCommand::DropHistory { through, ordinal } => {
                self.require_system()?;
                require(*through <= state.head && *ordinal <= state.ordinal, "the floor must not exceed the room's head")?;
                if *through <= state.floor {
                    return refuse(RequestError::new(ErrorCode::OutOfOrder, "the floor has risen; read it again"));
                }
                Ok(EventBody::HistoryDropped { after: state.floor, through: *through, ordinal: *ordinal })
            }
            RoomCommand::React { target, emoji, on } => self.react(*target, emoji, *on),
            RoomCommand::ImportEdit { target, text, as_of } => self.import_edit(*target, text, *as_of),
            RoomCommand::ImportReaction { target, emoji, on } => {
                self.require_import_target(*target)?;
                validate::emoji(emoji)?;
                Ok(EventBody::React { target: *target, emoji: emoji.clone(), on: *on })
            }
            RoomCommand::Pin { target, on } => {
                self.allow(Action::Pin)?;
                message_author(state, facts, *target)?;
                Ok(EventBody::Pin { target: *target, on: *on })
            }
            RoomCommand::Join => {
                // For a member the event repeats the role, so that the response is an ordinary one.
                let role = state.members.role(sender);
                self.allow(if role.is_some() { Action::Rejoin } else { Action::Join })?;
                Ok(member_event(state, sender, role.or(Some(Role::Member))))
            }
            RoomCommand::Leave => {
                self.allow(Action::Leave)?;
                require_another_owner(state, sender)?;
                Ok(member_event(state, sender, None))
            }
            RoomCommand::Invite { user } => self.invite(*user, Role::Member),
            RoomCommand::Kick { user } => {
                // The right is checked first, so that the refusal does not tell a customer who is in a hidden workspace.
                let target = state.members.role(*user);
                self.allow(Action::Remove { target: target.unwrap_or(Role::Guest) })?;
                if target.is_none() {
                    return refuse(ErrorCode::NotFound);
                }
                Ok(member_event(state, *user, None))
            }
            RoomCommand::Role { user, role } => self.set_role(*user, *role),
            RoomCommand::Settings { settings } => self.change_settings(settings),
            RoomCommand::UpdateSettings(update) => self.change_settings(&update.apply(&state.settings)),
            RoomCommand::SetAccess(access) => {
                self.allow(Action::SetAccess)?;
                validate::access(*access, state.encrypted_since.is_some())?;
                Ok(EventBody::AccessChanged(*access))
            }
            RoomCommand::DeleteRoom => {
                self.allow(Action::DeleteRoom)?;
                Ok(EventBody::RoomDeleted { workspace: state.settings.workspace.unwrap_or(request.header.room) })
            }
        }
    }

    fn import_edit(&self, target: u64, text: &str, as_of: u64) -> Check<EventBody> {
        self.require_system()?;
        self.require_import_target(target)?;
        encryption::check(self.state, None)?;
        validate::text(text)?;
        require(!self.state.may_have_edit(target, as_of), "the message may have changed; run the import again")?;
        Ok(self.edit(target, text))
    }

    fn edit(&self, target: u64, text: &str) -> EventBody {
        let silent = self.state.supports(Capability::SafeDefaults) && is_silent_message(self.state, self.facts, target);
        EventBody::Edit { target, text: text.to_owned(), silent }
    }

    fn require_import_target(&self, target: u64) -> Check<()> {
        if self.state.room_deleted { refuse(ErrorCode::NotFound) } else { message_author(self.state, self.facts, target).map(drop) }
    }

    fn require_system(&self) -> Check<()> {
        if self.user == UserId::SYSTEM { self.kind().map(drop) } else { refuse(ErrorCode::NotFound) }
    }

    fn allow(&self, action: Action) -> Check<()> {
        self.require(action, self.context()?, &[])
    }

    /// The system user edits for the server API, which has an author's rights over every message.
    fn allow_edit_of(&self, target: u64) -> Check<()> {
        let author = message_author(self.state, self.facts, target)?;
        self.allow(Action::EditMessage { own: author == self.user || self.user == UserId::SYSTEM })
    }

    /// Whether the sender is a non-member whom the room admits as a signed-in viewer.
    fn is_viewer(&self) -> bool {
        self.state.access.admits_signed_in() && self.user != UserId::SYSTEM && self.state.members.role(self.user).is_none()
    }

    /// Errors: what must be fetched first.
    fn is_allowed(&self, action: Action) -> Check<bool> {
        Ok(self.decide(&self.subject(action, &[]), self.context()?)?.is_ok())
    }

    fn context(&self) -> Check<Context> {
        let state = self.state;
        Ok(Context { deleted: state.room_deleted, ..Context::room(self.kind()?, &state.settings, state.members.role(self.user)) })
    }

    fn subject<'a>(&self, action: Action, added: &'a [UserId]) -> Subject<'a> {
        let state = self.state;
        let user = self.user;
        let room = self.request.header.room;
        let workspace = match &self.request.command {
            RoomCommand::Create { settings, .. } => settings.workspace,
            _ if state.kind == Some(RoomKind::Workspace) => Some(room),
            _ => state.settings.workspace,
        };
        let is_direct = state.kind == Some(RoomKind::Direct);
        let peer = if is_direct { state.members.iter().find_map(|(other, _)| authz::peer(user, other)) } else { None };
        Subject { user, room, workspace, action, peer, added, cmid: Some(self.request.header.cmid) }
    }

    fn require(&self, action: Action, context: Context, added: &[UserId]) -> Check<()> {
        let subject = self.subject(action, added);
        match (self.decide(&subject, context)?, self.rules.source) {
            (Ok(()), _) => Ok(()),
            (Err(Cause::RoomType(right)), _) => Err(Verdict::Review(Ruling::Deny(RequestError::denied_by_type(right)))),
            (Err(Cause::Denial(denial)), Some(source)) if denial.is_restriction() => {
                Err(Verdict::Review(Ruling::Deny(source.refuse(&subject, denial, self.rules.is_final))))
            }
            (Err(Cause::Denial(denial)), _) => refuse(denial.code()),
        }
    }

    /// The outer error is what must be fetched first.
    fn decide(&self, subject: &Subject<'_>, room: Context) -> Check<Result<(), Cause>> {
        let principal = Principal::of(self.user);
        let action = subject.action;
        let (restrictions, denials) = match self.rules.source {
            Some(source) => source.constraints(subject).map_err(|load| Verdict::Review(Ruling::Wait(load)))?,
            None => (Restrictions::default(), Denials::default()),
        };
        let mut facts = authz::Facts { room, has_peer: subject.peer.is_some(), restrictions };
        let is_viewer = self.is_viewer();
        if is_viewer && let Some(decision) = authz::decide_for_viewer(action, self.state.access, &facts) {
            return Ok(denials.apply(principal, action, &room, decision));
        }
        let needs_workspace = || facts.needs_workspace(action) || denials.needs_workspace(action, &room);
        if let Some(id) = self.state.settings.workspace.filter(|_| principal.is_user() && needs_workspace()) {
            facts.room.workspace = Some(self.workspace(id)?.0);
        }
        let decision = match authz::decide(principal, action, &facts) {
            // A viewer knows that the room exists.
            Err(Denial::NotFound) if is_viewer && !room.deleted => Err(Denial::Role),
            decision => decision,
        };
        Ok(denials.apply(principal, action, &facts.room, decision))
    }

    /// The sender's role in the channel's workspace, and whether that really is a workspace. Outside the channel, a customer is a guest.
    ///
    /// The membership comes from the room's state, because a read would miss a removal that is not committed yet.
    fn workspace(&self, id: RoomId) -> Check<(Workspace, bool)> {
        let (mut access, is_workspace) = workspace(self.facts, id, self.user)?;
        if let Some(source) = self.rules.source
            && access.role == Some(Role::Member)
            && self.state.members.role(self.user).is_none()
            && source.is_customer(self.user).map_err(|load| Verdict::Review(Ruling::Wait(load)))?
        {
            access.role = Some(Role::Guest);
        }
        Ok((access, is_workspace))
    }

    fn kind(&self) -> Check<RoomKind> {
        self.state.kind.map_or_else(|| refuse(ErrorCode::NotFound), Ok)
    }

    fn post(&self, message: Message) -> Check<EventBody> {
        // Only the importer and API keys set `origin`. Its authors may have left the room, and the room may be archived.
        if message.origin.is_none() || self.state.room_deleted || self.kind()? == RoomKind::Workspace {
            self.allow(Action::Post)?;
        }
        if !encryption::is_call_record(self.user, &message) {
            encryption::check(self.state, message.encrypted.as_deref())?;
        }
        if message.silent && message.thread.is_some() {
            return refuse(RequestError::bad_request("field `silent`: not possible for a thread reply"));
        }
        match message.origin {
            _ if message.text.is_empty() && message.is_custom_only() => {}
            None => self.typed_text(&message.text)?,
            // An imported message may have consisted of a file.
            Some(_) if message.text.is_empty() => {}
            Some(_) => validate::text(&message.text)?,
        }
        if message.reply.is_some_and(|target| target > self.state.head) {
            return refuse(ErrorCode::NotFound);
        }
        if message.thread.is_some_and(|thread| thread.root == 0 || thread.root > self.state.head) {
            return refuse(ErrorCode::NotFound);
        }
        if !message.attachments.is_empty() && message.origin.is_none() {
            if self.is_viewer() {
                return refuse(RequestError::new(ErrorCode::Forbidden, "field `attachments`: only members can attach files"));
            }
            // The files may have been uploaded before the room's type denied that.
            self.allow(Action::Upload)?;
        }
        validate::attachments(&message.attachments)?;
        Ok(EventBody::Message(message))
    }

    fn typed_text(&self, text: &str) -> Check<()> {
        validate::text(text)?;
        if mention::mentions_all(text) && !self.is_allowed(Action::MentionAll)? {
            return refuse(RequestError::new(
                ErrorCode::Forbidden,
                "field `text`: your role does not allow @here or @channel in this room",
            ));
        }
        Ok(())
    }

    fn react(&self, target: u64, emoji: &str, on: bool) -> Check<EventBody> {
        let mut context = self.context()?;
        let is_text = schema::emoji::is_text(emoji);
        // Removing a reaction that was never added would publish its text, so only an existing one is withdrawn.
        let exists = !on && (is_text || context.role.is_none()) && self.reactions(target)?.contains(&(emoji.to_owned(), true));
        // A former member can still withdraw a reaction.
        context.role = context.role.or(exists.then_some(Role::Guest));
        // An erasure also reaches archived rooms.
        context.archived &= on || !self.request.header.cmid.is_erasure();
        self.require(if on || is_text && !exists { Action::React } else { Action::RemoveReaction }, context, &[])?;
        validate::emoji(emoji)?;
        if !self.state.is_reaction_target(target) {
            message_author(self.state, self.facts, target)?;
        }
        if is_text && !exists {
            let others = self.reactions(target)?.iter().filter(|(other, _)| other != emoji && schema::emoji::is_text(other)).count();
            limit(others + 1, limits::TEXT_REACTIONS_MAX, "field `emoji`: you have used too many custom reactions on this message")?;
        }
        Ok(EventBody::React { target, emoji: emoji.to_owned(), on })
    }

    fn reactions(&self, target: u64) -> Check<&[(String, bool)]> {
        let known = self.facts.iter().find_map(|fact| if let Fact::Reactions(reactions) = fact { Some(&reactions[..]) } else { None });
        known.ok_or(Verdict::Need(Need::Reactions { target, user: self.user }))
    }

    /// A user who is already a member keeps their role.
    fn invite(&self, user: UserId, role: Role) -> Check<EventBody> {
        let current = self.state.members.role(user);
        self.require(Action::Invite { role }, self.context()?, current.is_none().then_some(user).as_slice())?;
        match (current, self.state.settings.workspace) {
            (Some(_), _) => {}
            (None, Some(workspace)) => require_workspace_members(self.facts, workspace, vec![user])?,
            (None, None) => require_accounts(self.facts, &[user], "field `user`: no such user")?,
        }
        Ok(member_event(self.state, user, current.or(Some(role))))
    }

    fn set_role(&self, user: UserId, to: Role) -> Check<EventBody> {
        let recovers = user == self.user && to == Role::Owner && self.is_allowed(Action::Recover)?;
        match self.state.members.role(user) {
            _ if recovers => {}
            Some(from) => self.allow(Action::ChangeRole { from, to })?,
            None => return self.invite(user, to),
        }
        if to < Role::Owner {
            require_another_owner(self.state, user)?;
        }
        Ok(member_event(self.state, user, Some(to)))
    }

    fn change_settings(&self, settings: &RoomSettings) -> Check<EventBody> {
        let current = &self.state.settings;
        let archives = settings.archived != current.archived || current.archived && settings == current;
        self.allow(if archives { Action::Archive } else { Action::ChangeSettings })?;
        // One request can also change the other settings, which the room's type may deny separately.
        if archives && *settings != (RoomSettings { archived: settings.archived, ..current.clone() }) {
            self.require(Action::ChangeSettings, Context { archived: false, ..self.context()? }, &[])?;
        }
        if settings.workspace != current.workspace {
            return refuse(RequestError::new(ErrorCode::Forbidden, "field `settings.workspace`: must repeat the room's current value"));
        }
        // The cascade only toggles `archived`. Any other difference is a user's concurrent change, which it must not overwrite.
        let is_cascade = self.user == UserId::SYSTEM && matches!(self.request.command, RoomCommand::Settings { .. });
        if is_cascade && *settings != (RoomSettings { archived: !current.archived, ..current.clone() }) {
            return refuse(RequestError::new(ErrorCode::OutOfOrder, "the settings have changed; read them again"));
        }
        validate::settings(self.kind()?, settings)?;
        Ok(EventBody::Settings(settings.clone()))
    }

    fn create(&self, kind: RoomKind, settings: &RoomSettings, others: &[UserId]) -> Check<EventBody> {
        let Self { state, facts, request, .. } = *self;
        // Checked first, so that the response does not reveal whether the two users have a direct room.
        require(kind == RoomKind::Direct || !request.header.room.is_direct(), "field `room`: this id is reserved for a direct room")?;
        if state.kind.is_some() {
            return refuse(ErrorCode::IdConflict);
        }
        limit(others.len(), limits::CREATE_MEMBERS_MAX, "field `members`: exceeds `create_members_max`")?;
        validate::settings(kind, settings)?;
        // A room that the server API creates without an owner, or for a pair of users, has only the listed members.
        let has_owner = request.user != UserId::SYSTEM || kind == RoomKind::Direct && others.len() < 2;
        let mut members = Vec::from_iter(has_owner.then_some(Member { user: request.user, role: Role::Owner }));
        for user in others {
            if !members.iter().any(|m| m.user == *user) {
                let role = if kind == RoomKind::Direct { Role::Owner } else { Role::Member };
                members.push(Member { user: *user, role });
            }
        }
        if kind == RoomKind::Direct {
            require(members.len() <= 2, "field `members`: a direct room has one other member")?;
            require(is_direct(request.header.room, &members), "field `room`: the id of a direct room is derived from its two users")?;
            require(settings.name.is_empty(), "field `settings.name`: a direct room has no name")?;
        }
        if let Some(id) = settings.workspace {
            let (Workspace { role, archived }, is_workspace) = self.workspace(id)?;
            self.require(Action::CreateChannel, Context { archived, ..Context::member(role) }, others)?;
            require(is_workspace, "field `settings.workspace`: this room is not a workspace")?;
            require_workspace_members(facts, id, members.iter().map(|member| member.user).collect())?;
        } else {
            self.require(Action::CreateRoom, Context::member(Some(Role::Owner)), others)?;
            require_accounts(facts, others, "field `members`: no such user")?;
        }
        Ok(EventBody::Created { kind, settings: settings.clone(), members })
    }
}

fn is_direct(room: RoomId, members: &[Member]) -> bool {
    let other = members.get(1).unwrap_or(&members[0]);
    room == RoomId::direct(members[0].user, other.user)
}

fn member_event(state: &State, user: UserId, role: Option<Role>) -> EventBody {
    let before = state.members.role(user).is_some();
    let members = state.members.count() + u32::from(role.is_some()) - u32::from(before);
    let previous = state.members.role_seq(user).filter(|_| role.is_some() && state.supports(Capability::SafeDefaults));
    EventBody::Member { user, role, members, previous }
}

fn require_another_owner(state: &State, user: UserId) -> Check<()> {
    let last = state.members.role(user) == Some(Role::Owner) && state.members.owners() == 1 && state.members.count() > 1;
    if last { refuse(ErrorCode::LastOwner) } else { Ok(()) }
}
