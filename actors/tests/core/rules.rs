//! Permission rules as tables: one line per command, with one outcome per role. The first column is a non-member.

use actors::room::core::Input;
use actors::room::{Core, Effect, Fact, Need, Outcome, RoomRequest, State};
use schema::client::{RequestHeader, RoomCommand};
use schema::event::Message;
use schema::{Cmid, Event, EventBody, Role, RoomId, RoomKind, RoomSettings, UserId};

use crate::core::room::user;

const WORKSPACE: RoomId = RoomId::from_bytes([7; 16]);
const ROOM: RoomId = RoomId::from_bytes([9; 16]);
const ROLES: [Option<Role>; 5] = [None, Some(Role::Guest), Some(Role::Member), Some(Role::Moderator), Some(Role::Owner)];
/// The requesting user. `GUEST` to `OWNER` are members with those roles.
const REQUESTER: u8 = 1;
const GUEST: u8 = 11;
const MEMBER: u8 = 12;
const MODERATOR: u8 = 13;
const OWNER: u8 = 14;
const OUTSIDER: u8 = 15;
const UNKNOWN_USER: u8 = 16;

fn settings(kind: RoomKind) -> RoomSettings {
    let channel = kind == RoomKind::Channel;
    RoomSettings { name: "n".into(), public: channel, workspace: channel.then_some(WORKSPACE), ..RoomSettings::default() }
}

/// Returns a room in which the requester wrote message 2 and a member wrote message 3.
fn state(kind: RoomKind, role: Option<Role>, archived: bool) -> State {
    let mut state = State::default();
    (state.kind, state.settings) = (Some(kind), RoomSettings { archived, ..settings(kind) });
    let others = [(GUEST, Role::Guest), (MEMBER, Role::Member), (MODERATOR, Role::Moderator), (OWNER, Role::Owner)];
    others.into_iter().for_each(|(n, role)| state.members.set(user(n), Some(role), 1));
    state.members.set(user(REQUESTER), role, 1);
    for (seq, author) in [(1, OWNER), (2, REQUESTER), (3, MEMBER)] {
        let body = EventBody::Message(Message { text: "old".into(), reply: None, origin: None, ..Default::default() });
        let event = Event { room: ROOM, seq, ordinal: seq, at: seq, user: user(author), cmid: Cmid::default(), body };
        state.push_event(event.into(), 3);
    }
    state
}

/// Returns the outcome for one role. In lookups, all users but `UNKNOWN_USER` exist, and all of those but `OUTSIDER` are in the workspace.
fn outcome(kind: RoomKind, role: Option<Role>, archived: bool, command: RoomCommand) -> &'static str {
    let mut core = Core::new(ROOM, state(kind, role, archived));
    let header = RequestHeader { id: 0, room: ROOM, cmid: Cmid::from_bytes([3; 16]), after: 3, prev: None };
    let mut effects = Vec::new();
    core.handle(Input::Request(RoomRequest { token: 1, user: user(REQUESTER), header, command }), 10, &mut effects);
    while let Some(Effect::Fetch { token, need }) = effects.first() {
        let fact = match need {
            Need::WorkspaceMembers { workspace, users } => {
                let are_members = !users.contains(&user(OUTSIDER)) && !users.contains(&user(UNKNOWN_USER));
                Fact::WorkspaceMembers { workspace: *workspace, users: users.clone(), are_members }
            }
            Need::Workspace { .. } => {
                Fact::Workspace { access: schema::authz::Workspace { role: Some(Role::Member), archived: false }, is_workspace: true }
            }
            Need::Accounts { users } => Fact::Accounts { users: users.clone(), known: !users.contains(&user(UNKNOWN_USER)) },
            // Message 3 has one text reaction by the requester, and message 2 has the maximum number.
            Need::Reactions { target: 3, .. } => Fact::Reactions(vec![("mine".into(), true)]),
            Need::Reactions { .. } => {
                Fact::Reactions((0..schema::limits::TEXT_REACTIONS_MAX).map(|n| (format!("word{n}"), false)).collect())
            }
            other => panic!("{other:?}"),
        };
        let token = *token;
        effects.clear();
        core.handle(Input::Fetched { token, fact }, 10, &mut effects);
    }
    match effects.first() {
        Some(Effect::Submit(_)) => "yes",
        Some(Effect::Respond { outcome: Outcome::Refused(refused), .. }) => refused.code.text(),
        other => panic!("{other:?}"),
    }
}

fn parse_command(words: &str, kind: RoomKind) -> RoomCommand {
    let post = |text: String| RoomCommand::Post { text, reply: None, origin: None };
    let user_named = |name: &str| -> UserId {
        let names = [("guest", GUEST), ("member", MEMBER), ("moderator", MODERATOR), ("owner", OWNER), ("self", REQUESTER)];
        let others = [("outside", OUTSIDER), ("nobody", UNKNOWN_USER)];
        user(names.into_iter().chain(others).find(|(n, _)| *n == name).expect("a name").1)
    };
    let (verb, rest) = words.split_once(' ').unwrap_or((words, ""));
    match (verb, rest) {
        ("post", "") => post("hi".into()),
        ("post", "nothing") => post(" ".into()),
        ("post", "too-much") => post("x".repeat(16 * 1024 + 1)),
        ("edit", target) => RoomCommand::Edit { target: if target == "own" { 2 } else { 3 }, text: "new".into() },
        ("delete", target) => RoomCommand::Delete { target: if target == "own" { 2 } else { 3 }, reason: None },
        ("react", "") => RoomCommand::React { target: 3, emoji: "+1".into(), on: true },
        ("react", "to-nothing") => RoomCommand::React { target: 99, emoji: "+1".into(), on: true },
        ("react", "once-too-often") => RoomCommand::React { target: 2, emoji: "word".into(), on: true },
        ("unreact", emoji) => RoomCommand::React { target: 3, emoji: emoji.into(), on: false },
        ("rename", _) => RoomCommand::Settings { settings: RoomSettings { name: "new".into(), archived: true, ..settings(kind) } },
        ("destroy", _) => RoomCommand::DeleteRoom,
        ("pin", _) => RoomCommand::Pin { target: 3, on: true },
        ("join", _) => RoomCommand::Join,
        ("leave", _) => RoomCommand::Leave,
        ("invite", name) => RoomCommand::Invite { user: user_named(name) },
        ("kick", name) => RoomCommand::Kick { user: user_named(name) },
        ("role", rest) => {
            let (name, role) = rest.split_once(' ').expect("a user and a role");
            let role = [("guest", Role::Guest), ("member", Role::Member), ("moderator", Role::Moderator), ("owner", Role::Owner)]
                .into_iter()
                .find(|(n, _)| *n == role)
                .expect("a role")
                .1;
            RoomCommand::Role { user: user_named(name), role }
        }
        ("settings", "") => RoomCommand::Settings { settings: settings(kind) },
        ("settings", "of-another-workspace") => {
            RoomCommand::Settings { settings: RoomSettings { workspace: Some(ROOM), ..settings(kind) } }
        }
        ("create", _) => RoomCommand::Create { kind, settings: settings(kind), members: Vec::new() },
        other => panic!("no such command: {other:?}"),
    }
}

/// Each line has a command and its outcomes for a non-member, guest, member, moderator and owner.
fn check(kind: RoomKind, archived: bool, table: &str) {
    let lines: Vec<&str> = table.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
    let printed: Vec<String> = lines
        .iter()
        .map(|line| {
            let words = line.split_once(':').expect("a command and its outcomes").0;
            let outcomes: Vec<&str> = ROLES.iter().map(|role| outcome(kind, *role, archived, parse_command(words, kind))).collect();
            format!("{words}: {}", outcomes.join(" "))
        })
        .collect();
    crate::core::assert_lines_eq(&printed, table);
}

#[test]
fn rules_of_a_group() {
    check(
        RoomKind::Group,
        false,
        "post: not_found yes yes yes yes
         post nothing: not_found bad_request bad_request bad_request bad_request
         post too-much: not_found too_long too_long too_long too_long
         edit own: not_found yes yes yes yes
         edit anothers: not_found forbidden forbidden forbidden forbidden
         delete own: not_found yes yes yes yes
         delete anothers: not_found forbidden forbidden yes yes
         react: not_found yes yes yes yes
         react to-nothing: not_found not_found not_found not_found not_found
         react once-too-often: not_found too_long too_long too_long too_long
         unreact mine: yes yes yes yes yes
         unreact other: not_found yes yes yes yes
         destroy: not_found forbidden forbidden forbidden yes
         pin: not_found forbidden yes yes yes
         join: not_found yes yes yes yes
         leave: not_found yes yes yes yes
         invite outside: not_found forbidden yes yes yes
         invite nobody: not_found forbidden not_found not_found not_found
         kick guest: not_found forbidden forbidden yes yes
         kick moderator: not_found forbidden forbidden forbidden yes
         kick owner: not_found forbidden forbidden forbidden forbidden
         kick outside: not_found forbidden forbidden not_found not_found
         role member moderator: not_found forbidden forbidden forbidden yes
         role guest member: not_found forbidden forbidden yes yes
         role owner member: not_found forbidden forbidden forbidden yes
         settings: not_found forbidden forbidden yes yes
         settings of-another-workspace: not_found forbidden forbidden forbidden forbidden
         create: id_conflict id_conflict id_conflict id_conflict id_conflict",
    );
}

#[test]
fn rules_of_a_public_channel() {
    check(
        RoomKind::Channel,
        false,
        "post: not_found yes yes yes yes
         join: yes yes yes yes yes
         invite outside: not_found forbidden not_found not_found not_found",
    );
}

#[test]
fn rules_of_a_workspace_and_of_a_direct_room() {
    check(
        RoomKind::Workspace,
        false,
        "post: not_found forbidden forbidden forbidden forbidden
         invite outside: not_found forbidden forbidden yes yes
         invite nobody: not_found forbidden forbidden not_found not_found",
    );
    check(
        RoomKind::Direct,
        false,
        "post: not_found yes yes yes yes
         delete own: not_found yes yes yes yes
         delete anothers: not_found forbidden forbidden forbidden forbidden
         destroy: not_found forbidden forbidden forbidden forbidden
         leave: not_found forbidden forbidden forbidden forbidden
         invite outside: not_found forbidden forbidden forbidden forbidden
         kick guest: not_found forbidden forbidden forbidden forbidden
         role guest member: not_found forbidden forbidden forbidden forbidden
         settings: not_found forbidden forbidden forbidden forbidden",
    );
}

#[test]
fn an_archived_room_allows_only_revoking_access_and_restoring_it() {
    check(
        RoomKind::Group,
        true,
        "post: not_found archived archived archived archived
         react: not_found archived archived archived archived
         rename: not_found archived archived archived archived
         invite outside: not_found archived archived archived archived
         kick member: not_found forbidden forbidden yes yes
         role member guest: not_found forbidden forbidden yes yes
         leave: not_found yes yes yes yes
         settings: not_found forbidden forbidden yes yes",
    );
}

#[test]
fn last_owner_cannot_leave_or_step_down_while_members_remain() {
    let mut state = state(RoomKind::Group, Some(Role::Owner), false);
    state.members.set(user(OWNER), Some(Role::Member), 2);
    let mut core = Core::new(ROOM, state);
    let header = |n: u8| RequestHeader { id: 0, room: ROOM, cmid: Cmid::from_bytes([n; 16]), after: 3, prev: None };
    let mut effects = Vec::new();
    let demote = RoomCommand::Role { user: user(REQUESTER), role: Role::Member };
    core.handle(
        Input::Request(RoomRequest { token: 1, user: user(REQUESTER), header: header(3), command: RoomCommand::Leave }),
        10,
        &mut effects,
    );
    core.handle(Input::Request(RoomRequest { token: 2, user: user(REQUESTER), header: header(4), command: demote }), 10, &mut effects);
    let rejected: Vec<_> = effects
        .iter()
        .map(|e| matches!(e, Effect::Respond { outcome: Outcome::Refused(refused), .. } if refused.code == schema::ErrorCode::LastOwner))
        .collect();
    assert_eq!(rejected, [true, true]);
}

/// Returns the rejection message for a command by the room's owner or creator.
fn rejection_message(kind: RoomKind, room: RoomId, command: RoomCommand) -> String {
    let state = if let RoomCommand::Create { .. } = command { State::default() } else { state(kind, Some(Role::Owner), false) };
    let after = state.head;
    let mut core = Core::new(room, state);
    let header = RequestHeader { id: 0, room, cmid: Cmid::from_bytes([3; 16]), after, prev: None };
    let mut effects = Vec::new();
    core.handle(Input::Request(RoomRequest { token: 1, user: user(REQUESTER), header, command }), 10, &mut effects);
    if let Some(Effect::Fetch { token, need: Need::Accounts { users } }) = effects.first() {
        let (token, fact) = (*token, Fact::Accounts { users: users.clone(), known: !users.contains(&user(UNKNOWN_USER)) });
        effects.clear();
        core.handle(Input::Fetched { token, fact }, 10, &mut effects);
    }
    match effects.first() {
        Some(Effect::Respond { outcome: Outcome::Refused(refused), .. }) => refused.message.clone(),
        other => panic!("{other:?}"),
    }
}

#[test]
fn malformed_request_is_rejected_with_the_field_and_reason() {
    let named = |name: &str| RoomSettings { name: name.into(), ..RoomSettings::default() };
    let create = |kind, settings, members: &[u8]| {
        (kind, RoomCommand::Create { kind, settings, members: members.iter().map(|n| user(*n)).collect() })
    };
    let post = |text: &str| (RoomKind::Group, RoomCommand::Post { text: text.into(), reply: None, origin: None });
    let react = |emoji: &str| (RoomKind::Group, RoomCommand::React { target: 3, emoji: emoji.into(), on: true });
    let set = |kind, settings| (kind, RoomCommand::Settings { settings });
    for ((kind, command), reason) in [
        (post(" \n"), "field `text`: must not be empty"),
        (post("a\0b"), "field `text`: must not contain a NUL character"),
        (post(&"x".repeat(20_000)), "field `text`: exceeds `text_bytes_max`"),
        ((RoomKind::Group, RoomCommand::Edit { target: 2, text: String::new() }), "field `text`: must not be empty"),
        (react(""), "field `emoji`: must not be empty"),
        (react("a b"), "field `emoji`: must not contain spaces or control characters"),
        (react(&"x".repeat(65)), "field `emoji`: exceeds `emoji_bytes_max`"),
        ((RoomKind::Group, RoomCommand::Delete { target: 2, reason: Some("x".repeat(501)) }), "field `reason`: exceeds `reason_bytes_max`"),
        (set(RoomKind::Group, named(&"x".repeat(81))), "field `settings.name`: exceeds `name_chars_max`"),
        (set(RoomKind::Workspace, named(" ")), "field `settings.name`: required for channels and workspaces"),
        (set(RoomKind::Group, named("a\u{202e}b")), "field `settings.name`: must not contain control characters"),
        (set(RoomKind::Group, RoomSettings { public: true, ..named("a") }), "field `settings.public`: only allowed for channels"),
        (create(RoomKind::Channel, named("a"), &[]), "field `settings.workspace`: required for channels"),
        (create(RoomKind::Direct, named(""), &[2]), "field `room`: the id of a direct room is derived from its two users"),
        (create(RoomKind::Direct, named(""), &[2, 3]), "field `members`: a direct room has one other member"),
        (create(RoomKind::Group, named(""), &[2, UNKNOWN_USER]), "field `members`: no such user"),
        ((RoomKind::Group, RoomCommand::Invite { user: user(UNKNOWN_USER) }), "field `user`: no such user"),
    ] {
        assert_eq!(rejection_message(kind, ROOM, command), reason);
    }
    for kind in [RoomKind::Group, RoomKind::Workspace] {
        let (_, command) = create(kind, named("a"), &[]);
        assert_eq!(
            rejection_message(kind, RoomId::direct(user(2), user(3)), command),
            "field `room`: this id is reserved for a direct room"
        );
    }
    let room = RoomId::direct(user(REQUESTER), user(UNKNOWN_USER));
    let (_, command) = create(RoomKind::Direct, named(""), &[UNKNOWN_USER]);
    assert_eq!(rejection_message(RoomKind::Direct, room, command), "field `members`: no such user");
}

#[test]
fn deleted_messages_cannot_be_edited_however_many_there_are() {
    let mut state = state(RoomKind::Group, Some(Role::Owner), false);
    let mut push = |seq, body| {
        state.push_event(Event { room: ROOM, seq, ordinal: seq, at: 3, user: user(REQUESTER), cmid: Cmid::default(), body }.into(), seq);
    };
    (4..404).for_each(|seq| push(seq, EventBody::Message(Message { text: "x".into(), reply: None, origin: None, ..Default::default() })));
    (404..804).for_each(|seq| push(seq, EventBody::Delete { target: seq - 400, reason: None }));
    let head = state.head;
    let mut core = Core::new(ROOM, state);
    let mut effects = Vec::new();
    for target in 4..404 {
        let header = RequestHeader { id: 0, room: ROOM, cmid: Cmid::from_bytes([3; 16]), after: head, prev: None };
        let command = RoomCommand::Edit { target, text: "back again".into() };
        core.handle(Input::Request(RoomRequest { token: target, user: user(REQUESTER), header, command }), 10, &mut effects);
    }
    let is_refusal =
        |e: &Effect| matches!(e, Effect::Respond { outcome: Outcome::Refused(r), .. } if r.code == schema::ErrorCode::NotFound);
    assert_eq!(effects.iter().filter(|e| is_refusal(e)).count(), 400);
}
