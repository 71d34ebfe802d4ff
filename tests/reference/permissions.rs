//! Decides every action in every state, checks the rules that must always hold, and renders the result.

use schema::access::{RoomAccess, ViewerPolicy};
use schema::authz::{Action, Block, Context, Denial, Facts, PostingMode, Principal, Restrictions, Workspace, decide, decide_for_viewer};
use schema::rest::SanctionKind;
use schema::{Role, RoomKind};

use super::{check, table};

const INTRODUCTION: &str = "# Permissions

The lowest role that may perform each action; see [roles and permissions](../use/permissions.md). \"Workspace moderator\" means that a role
in the channel is not enough. The last column lists what refuses the action in spite of the role. Slow mode and announcement-only mode
never apply to moderators. A group has sanctions and posting limits, but no rules, reports or audit log of its own.

";
const ROLES: [Role; 4] = [Role::Guest, Role::Member, Role::Moderator, Role::Owner];
const KINDS: [RoomKind; 4] = [RoomKind::Direct, RoomKind::Group, RoomKind::Channel, RoomKind::Workspace];
const PRINCIPALS: [Principal; 4] = [Principal::User, Principal::Admin, Principal::ApiKey, Principal::System];

const SERVER_ACTIONS: &[(Action, &str)] = &[
    (Action::Administer, "Manage invitations, API keys, administrators and server settings"),
    (Action::ModerateServer, "Moderate the whole server"),
    (Action::ManageAccount { is_admin: false }, "Disable, sign out or delete an account, or obtain credentials for it"),
    (Action::ManageAccount { is_admin: true }, "The same for an administrator's account"),
];

/// With the kinds of room in which the server asks for the action: direct, group, channel, workspace.
const ROOM_ACTIONS: &[(Action, &str, &str)] = &[
    (Action::Read, "dgcw", "Read history and members"),
    (Action::View, "gc", "Subscribe to an open room"),
    (Action::Export, "dgcw", "Download an archive"),
    (Action::Report, "dgc", "Report a message"),
    (Action::Post, "dgcw", "Post"),
    (Action::MentionAll, "dgc", "Use `@here` or `@channel`"),
    (Action::EditMessage { own: true }, "dgc", "Edit your message"),
    (Action::EditMessage { own: false }, "dgc", "Edit another user's message"),
    (Action::DeleteMessage { own: true }, "dgc", "Delete your message"),
    (Action::DeleteMessage { own: false }, "dgc", "Delete another user's message"),
    (Action::GiveReason, "dgc", "Give a reason for a deletion"),
    (Action::BulkDelete, "dgc", "Delete in bulk"),
    (Action::React, "dgc", "React"),
    (Action::ClickButton, "dgc", "Click a bot's button"),
    (Action::RemoveReaction, "dgc", "Remove your reaction"),
    (Action::Pin, "dgc", "Pin or unpin"),
    (Action::Signal, "dgcw", "Send typing notices and signals"),
    (Action::Upload, "dgcw", "Upload a file"),
    (Action::RunCommand, "dgcw", "Run a slash command"),
    (Action::EditDocument, "dgcw", "Create or edit a document"),
    (Action::DeleteDocument { own: true }, "dgc", "Delete your document"),
    (Action::DeleteDocument { own: false }, "dgc", "Delete another user's document"),
    (Action::WriteFolder, "dgcw", "Change the folder"),
    (Action::DeleteFile { own: true }, "dgc", "Delete your file in the folder"),
    (Action::DeleteFile { own: false }, "dgc", "Delete another user's file in the folder"),
    (Action::PurgeVersions { own: true }, "dgc", "Purge your file versions"),
    (Action::PurgeVersions { own: false }, "dgc", "Purge another user's file versions"),
    (Action::JoinCall, "dgcw", "Speak in a call"),
    (Action::PresentStream, "dgc", "Present a live stream"),
    (Action::EndCall, "dgc", "End another user's call"),
    (Action::UseAssistant, "gc", "Request a summary"),
    (Action::ManageAssistant, "dgc", "Manage the assistant"),
    (Action::EnableEncryption, "dgc", "Turn on end-to-end encryption"),
    (Action::AnnounceDevices, "dg", "Announce changed devices"),
    (Action::SetTimer, "dgc", "Set the timer for new messages"),
    (Action::SetRetention, "dgcw", "Set the maximum age of all messages"),
    (Action::CreateRoom, "dgw", "Create the room"),
    (Action::Join, "c", "Join a public channel, as a workspace member"),
    (Action::Rejoin, "dgcw", "Join again as a member, which changes nothing"),
    (Action::Leave, "dgcw", "Leave"),
    (Action::Invite { role: Role::Member }, "dgcw", "Add a member or guest"),
    (Action::Invite { role: Role::Moderator }, "dgcw", "Add a moderator"),
    (Action::Remove { target: Role::Member }, "dgcw", "Remove a member or guest"),
    (Action::Remove { target: Role::Moderator }, "dgcw", "Remove a moderator"),
    (Action::ChangeRole { from: Role::Guest, to: Role::Member }, "dgcw", "Make a guest a member, or the reverse"),
    (Action::ChangeRole { from: Role::Member, to: Role::Owner }, "dgcw", "Assign any role"),
    (Action::Recover, "c", "Recover a channel"),
    (Action::ChangeSettings, "dgcw", "Change the name, topic or visibility"),
    (Action::SetAccess, "dgcw", "Close the room to viewers, or open it if you are also an administrator"),
    (Action::SetPicture, "dgcw", "Set the picture"),
    (Action::Archive, "dgcw", "Archive or restore"),
    (Action::DeleteRoom, "dgcw", "Delete the room"),
    (Action::ReviewModeration, "gcw", "Read rules, reports, sanctions and the audit log"),
    (Action::Moderate, "gcw", "Change rules and posting limits"),
    (Action::Sanction { target: Role::Member, in_workspace: Role::Member }, "gcw", "Time out or ban a member or viewer"),
    (Action::Sanction { target: Role::Moderator, in_workspace: Role::Moderator }, "cw", "Time out or ban a workspace moderator"),
    (Action::LiftSanction { target: Role::Member }, "gcw", "Lift a member's sanction"),
    (Action::LiftSanction { target: Role::Moderator }, "gcw", "Lift a moderator's sanction"),
    (Action::ResolveReport { own: false }, "w", "Resolve a report"),
    (Action::ResolveReport { own: true }, "w", "Resolve a report about your own message"),
    (Action::BrowseChannels, "w", "Browse public channels"),
    (Action::ListAllChannels, "w", "List private channels"),
    (Action::CreateChannel, "w", "Create a channel"),
    (Action::ManageInvites, "w", "List or revoke invitation links"),
    (Action::ManageEmoji, "w", "Manage custom emoji"),
];

fn facts(kind: RoomKind, role: Option<Role>, in_workspace: Role) -> Facts {
    let workspace = (kind == RoomKind::Channel).then_some(Workspace { role: Some(in_workspace), archived: false });
    Facts { has_peer: kind == RoomKind::Direct, ..Facts::of(Context { kind: Some(kind), role, workspace, ..Context::default() }) }
}

fn every_room() -> Vec<Facts> {
    let roles = || ROLES.into_iter().map(Some).chain([None]);
    let mut all = Vec::new();
    for (kind, role) in KINDS.into_iter().flat_map(|kind| roles().map(move |role| (kind, role))) {
        let workspaces = roles().flat_map(|role| [false, true].map(|archived| Some(Workspace { role, archived })));
        let workspaces: Vec<_> = if kind == RoomKind::Channel { workspaces.collect() } else { vec![None] };
        for (workspace, flags) in workspaces.into_iter().flat_map(|workspace| (0..8).map(move |flags| (workspace, flags))) {
            let (archived, deleted, other) = (flags & 1 > 0, flags & 2 > 0, flags & 4 > 0);
            let room = Context { kind: Some(kind), role, public: other && kind == RoomKind::Channel, archived, deleted, workspace };
            all.push(Facts { has_peer: other && kind == RoomKind::Direct, ..Facts::of(room) });
        }
    }
    all
}

fn every_restriction() -> Vec<Restrictions> {
    let mut all = Vec::new();
    for sanction in [None, Some(SanctionKind::Timeout), Some(SanctionKind::Ban)] {
        for block in [None, Some(Block::ByPrincipal), Some(Block::ByTarget)] {
            for posting in [PostingMode::Open, PostingMode::Waiting, PostingMode::AnnouncementOnly] {
                all.extend([false, true].map(|target_banned| Restrictions { sanction, block, posting, target_banned }));
            }
        }
    }
    all
}

/// What no sanction or block may take away: reading, and withdrawing your own content or membership.
fn is_always_allowed(action: Action) -> bool {
    use Action::*;
    let reads = matches!(action, Read | Export | Report | ReviewModeration | BrowseChannels | ListAllChannels | ManageInvites);
    reads
        || matches!(
            action,
            Leave
                | RemoveReaction
                | DeleteFile { own: true }
                | DeleteMessage { own: true }
                | DeleteDocument { own: true }
                | PurgeVersions { own: true }
        )
}

fn check_invariants(principal: Principal, action: Action, facts: &Facts) {
    let (decision, Restrictions { sanction, block, target_banned, .. }) = (decide(principal, action, facts), facts.restrictions);
    let unrestricted = decide(principal, action, &Facts { restrictions: Restrictions::default(), ..*facts });
    let require = |holds: bool, rule: &str| assert!(holds, "{rule}: {principal:?} {action:?} {facts:?} gives {decision:?}");
    require(unrestricted.is_ok() || decision == unrestricted, "a restriction grants and reveals nothing");
    require(!is_always_allowed(action) || decision == unrestricted, "no restriction stops reading or withdrawing");
    require(!(target_banned && matches!(action, Action::Invite { .. })) || decision.is_err(), "nobody adds a banned user");
    let can_be_opened = matches!(facts.room.kind, Some(RoomKind::Group | RoomKind::Channel));
    require(action != Action::SetAccess || can_be_opened || decision.is_err(), "only groups and channels have viewers");
    if principal == Principal::Admin {
        require(decision == decide(Principal::User, action, facts), "an administrator is an ordinary user in rooms");
    }
    if principal == Principal::ApiKey {
        require(decision == decide(Principal::System, action, facts), "rooms cannot tell a key from the system");
    }
    if !principal.is_user() {
        return;
    }
    let may_enter = matches!(action, Action::Join | Action::View) && sanction != Some(SanctionKind::Ban);
    require(
        sanction.or(block.map(|_| SanctionKind::Timeout)).is_none() || is_always_allowed(action) || may_enter || decision.is_err(),
        "a sanction or block holds",
    );
    let is_outsider = facts.room.role.is_none() && facts.room.workspace.is_none_or(|workspace| workspace.role.is_none());
    require(!is_outsider || decision == Err(Denial::NotFound), "an outsider learns nothing");
    let takes_content =
        matches!(action, Action::DeleteMessage { own: false } | Action::DeleteDocument { own: false } | Action::SetRetention);
    let takes_content = takes_content
        || matches!(
            action,
            Action::PurgeVersions { own: false } | Action::DeleteFile { own: false } | Action::BulkDelete | Action::DeleteRoom
        );
    require(!(facts.has_peer && takes_content) || decision.is_err(), "a peer controls only their own content");
}

fn lowest_role(action: Action, kind: RoomKind) -> String {
    let is_allowed = |role: &Role, in_workspace| decide(Principal::User, action, &facts(kind, Some(*role), in_workspace)).is_ok();
    match ROLES.iter().find(|role| is_allowed(role, Role::Member)) {
        Some(_) if kind == RoomKind::Direct => "Either user".into(),
        Some(Role::Guest) => "Anyone".into(),
        Some(role) => format!("{role:?}"),
        None if is_allowed(&Role::Guest, Role::Moderator) => "Workspace moderator".into(),
        None => "Nobody".into(),
    }
}

fn refused_by(action: Action, kinds: &[RoomKind]) -> String {
    type Change = fn(&mut Facts);
    let causes: [(&str, Change); 6] = [
        ("archive", |facts| facts.room.archived = facts.room.kind != Some(RoomKind::Direct)),
        ("ban", |facts| facts.restrictions.sanction = Some(SanctionKind::Ban)),
        ("timeout", |facts| facts.restrictions.sanction = Some(SanctionKind::Timeout)),
        ("block", |facts| facts.restrictions.block = Some(Block::ByTarget)),
        ("announcement-only", |facts| facts.restrictions.posting = PostingMode::AnnouncementOnly),
        ("slow mode", |facts| facts.restrictions.posting = PostingMode::Waiting),
    ];
    // A block has a target only in a direct room, and when users are added.
    let adds = matches!(action, Action::Invite { .. } | Action::CreateRoom | Action::CreateChannel);
    let refuses = |(name, change): &(&str, Change)| {
        let states = kinds.iter().flat_map(|kind| ROLES.map(|role| facts(*kind, Some(role), role.max(Role::Member))));
        states.filter(|before| *name != "block" || adds || before.has_peer).any(|before| {
            let mut after = before;
            change(&mut after);
            let is_new_room = *name == "archive" && action == Action::CreateRoom;
            !is_new_room && decide(Principal::User, action, &before).is_ok() && decide(Principal::User, action, &after).is_err()
        })
    };
    causes.iter().filter(|cause| refuses(cause)).map(|(name, _)| *name).collect::<Vec<_>>().join(", ")
}

#[test]
fn every_action_is_listed() {
    let source = include_str!("../../schema/src/authz/action.rs");
    let body = source.split_once("pub enum Action {").unwrap().1.split_once("\n}").unwrap().0;
    let variants = body.lines().filter_map(|line| line.strip_prefix("    ")?.split([',', ' ']).next());
    let variants: Vec<&str> = variants.filter(|name| name.starts_with(char::is_uppercase)).collect();
    assert!(variants.contains(&"Post") && variants.contains(&"Invite"));
    let listed = ROOM_ACTIONS.iter().map(|(action, ..)| action).chain(SERVER_ACTIONS.iter().map(|(action, _)| action));
    let listed: Vec<String> = listed.map(|action| format!("{action:?}")).collect();
    for variant in variants {
        assert!(listed.iter().any(|action| action.split(' ').next() == Some(variant)), "describe `Action::{variant}` in this file");
    }
}

#[test]
fn a_viewer_does_only_what_the_policy_grants_and_never_more_than_a_guest() {
    let policies = [ViewerPolicy::Closed, ViewerPolicy::Token, ViewerPolicy::SignedIn, ViewerPolicy::Anyone];
    let policies = policies.map(|viewers| [0, 1, 2, 3].map(|flags| RoomAccess { viewers, post: flags & 1 > 0, react: flags & 2 > 0 }));
    for (access, restrictions) in policies.concat().into_iter().flat_map(|access| every_restriction().into_iter().map(move |r| (access, r)))
    {
        for (action, kind) in ROOM_ACTIONS.iter().flat_map(|(action, ..)| [RoomKind::Group, RoomKind::Channel].map(|kind| (*action, kind)))
        {
            let is_granted = match action {
                Action::View => access.is_open(),
                Action::Post | Action::EditMessage { own: true } => access.admits_signed_in() && access.post,
                Action::React => access.admits_signed_in() && access.react,
                Action::RemoveReaction | Action::DeleteMessage { own: true } => access.admits_signed_in(),
                _ => false,
            };
            let guest = Facts { restrictions, ..facts(kind, Some(Role::Guest), Role::Guest) };
            let viewer = Facts { room: Context { kind: Some(kind), ..Context::default() }, ..guest };
            let is_allowed = decide_for_viewer(action, access, &viewer) == Some(Ok(()));
            assert_eq!(is_allowed, is_granted && decide(Principal::User, action, &guest).is_ok(), "{action:?} {access:?} {viewer:?}");
        }
    }
}

#[test]
fn the_rules_hold_in_every_state_and_the_page_is_current() {
    let restrictions = every_restriction();
    for room in every_room() {
        for (&restrictions, principal) in restrictions.iter().flat_map(|each| PRINCIPALS.map(|principal| (each, principal))) {
            ROOM_ACTIONS.iter().for_each(|(action, ..)| check_invariants(principal, *action, &Facts { restrictions, ..room }));
        }
    }

    let rooms = ROOM_ACTIONS.iter().map(|&(action, letters, name)| {
        let kinds: Vec<RoomKind> =
            KINDS.into_iter().zip("dgcw".chars()).filter(|(_, c)| letters.contains(*c)).map(|(kind, _)| kind).collect();
        let [direct, group, channel, workspace] =
            KINDS.map(|kind| if kinds.contains(&kind) { lowest_role(action, kind) } else { String::new() });
        [name.to_owned(), direct, group, channel, workspace, refused_by(action, &kinds)]
    });
    let rooms = table(["Action", "Direct room", "Group", "Channel", "Workspace", "Refused by"], rooms);
    let server = SERVER_ACTIONS.iter().map(|&(action, name)| {
        let cell = |principal| if decide(principal, action, &Facts::of(Context::default())).is_ok() { "Yes" } else { "No" }.to_owned();
        [name.to_owned(), cell(Principal::User), cell(Principal::Admin), cell(Principal::ApiKey)]
    });
    let server = table(["Action", "User", "Administrator", "API key with the scope"], server);
    check("permissions.md", &format!("{INTRODUCTION}## In rooms\n\n{rooms}## On the server\n\n{server}"));
}
