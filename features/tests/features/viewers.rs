//! Moderation of signed-in viewers, who post in an open room without being members.

use features::Host;
use features::moderation::{Moderation, SERVER};
use features::platform::lifecycle::RoomData;
use features::server_api::{AppData, ServerRooms};
use schema::access::{RoomAccess, ViewerBudget, ViewerPolicy, ViewerSettings};
use schema::client::RoomCommand;
use schema::content::Custom;
use schema::record::ViewerSettingsRow;
use schema::rest::{BulkDelete, PostingLimits, PutSanction, RoomAccessSettings, Sanction, SanctionKind};
use schema::{ErrorCode, Role, RoomId, RoomKind, RoomSettings, UserId};
use store::Range;
use uuid::Uuid;

use crate::moderation::{create, run, submit, user};

const OPEN: RoomAccess = RoomAccess { viewers: ViewerPolicy::SignedIn, post: true, react: true };
const NO_LIMITS: PostingLimits = PostingLimits { slow_mode_seconds: 0, announcement_only: false };

#[derive(Clone, Copy)]
struct OpenRoom {
    id: RoomId,
    owner: UserId,
    /// The scope that holds the room's sanctions.
    scope: RoomId,
}

async fn open_room(host: &Host, kind: RoomKind) -> OpenRoom {
    let (id, owner) = (RoomId(Uuid::now_v7()), user(host).await);
    let workspace = if kind == RoomKind::Channel { Some(create(host, owner, RoomKind::Workspace, &[]).await.unwrap()) } else { None };
    let settings = RoomSettings { name: "Live".into(), workspace, ..RoomSettings::default() };
    submit(host, owner, id, RoomCommand::Create { kind, settings, members: Vec::new() }).await.unwrap();
    submit(host, UserId::SYSTEM, id, RoomCommand::SetAccess(OPEN)).await.unwrap();
    OpenRoom { id, owner, scope: workspace.unwrap_or(SERVER) }
}

/// Returns the message's seq, or the refusal's text before its details.
async fn post(host: &Host, user: UserId, room: OpenRoom) -> Result<u64, String> {
    let posted = submit(host, user, room.id, RoomCommand::Post { text: "hello".into(), reply: None, origin: None }).await;
    posted.map_err(|rejected| rejected.message.split(':').next().unwrap().to_owned())
}

async fn impose(moderation: &Moderation, room: OpenRoom, user: UserId, kind: SanctionKind) -> Sanction {
    let request = PutSanction { kind, seconds: (kind == SanctionKind::Timeout).then_some(600), reason: String::new() };
    moderation.settings.impose(room.scope, Some(room.id), user, room.owner, request).await.unwrap()
}

#[test]
fn posting_limits_apply_to_each_viewer_of_one_room() {
    run(async |host, moderation| {
        for kind in [RoomKind::Group, RoomKind::Channel] {
            let (room, other_room) = (open_room(host, kind).await, open_room(host, kind).await);
            let (viewer, other) = (user(host).await, user(host).await);
            moderation.settings.set_limits(room.id, PostingLimits { slow_mode_seconds: 3_600, ..NO_LIMITS }).await.unwrap();
            post(host, viewer, room).await.unwrap();
            assert_eq!(post(host, viewer, room).await.unwrap_err(), "slow mode is on", "{kind:?}");
            for (user, room) in [(other, room), (room.owner, room), (room.owner, room), (viewer, other_room), (viewer, other_room)] {
                post(host, user, room).await.unwrap();
            }

            moderation.settings.set_limits(room.id, PostingLimits { announcement_only: true, ..NO_LIMITS }).await.unwrap();
            assert_eq!(post(host, viewer, room).await.unwrap_err(), "only moderators can post in this channel", "{kind:?}");
            post(host, room.owner, room).await.unwrap();

            moderation.settings.set_limits(room.id, NO_LIMITS).await.unwrap();
            post(host, viewer, room).await.unwrap();
        }
    });
}

#[test]
fn slow_mode_gives_a_viewer_one_change_of_text_and_one_of_custom_data() {
    run(async |host, moderation| {
        let (room, viewer, member) = (open_room(host, RoomKind::Group).await, user(host).await, user(host).await);
        submit(host, room.owner, room.id, RoomCommand::Invite { user: member }).await.unwrap();
        moderation.settings.set_limits(room.id, PostingLimits { slow_mode_seconds: 3_600, ..NO_LIMITS }).await.unwrap();
        for sender in [viewer, member] {
            let target = post(host, sender, room).await.unwrap();
            let custom = Custom::new(Default::default()).unwrap();
            for command in [RoomCommand::Edit { target, text: "typo".into() }, RoomCommand::EditCustom { target, custom }] {
                submit(host, sender, room.id, command.clone()).await.unwrap();
                let refusal = submit(host, sender, room.id, command).await.err();
                assert_eq!(refusal.is_some(), sender == viewer);
                assert!(refusal.is_none_or(|it| it.message.starts_with("slow mode is on") && it.retry_after_ms > Some(3_000_000)));
            }
            submit(host, sender, room.id, RoomCommand::Delete { target, reason: None }).await.unwrap();
        }
    });
}

#[test]
fn a_save_adds_an_event_if_a_setting_changes_or_an_earlier_release_opened_the_room() {
    run(async |host, _moderation| {
        let (room, rooms) = (open_room(host, RoomKind::Group).await.id, ServerRooms::new(host.clone(), AppData::new(host.clone())));
        assert_eq!(host.access_settings(room).await.unwrap(), (OPEN, None));
        let shown = ViewerSettings { show_attachments: true, ..ViewerSettings::default() };
        for (settings, head) in [(ViewerSettings::default(), 3), (ViewerSettings::default(), 3), (shown, 4), (shown, 4)] {
            rooms.set_access_settings(room, RoomAccessSettings::new(OPEN, settings)).await.unwrap();
            assert_eq!(host.access_settings(room).await.unwrap(), (OPEN, Some(settings)));
            assert_eq!(rooms.get(room).await.unwrap().head, head);
        }
        for (messages_per_second, bytes_per_second) in [(0, 1_000), (10_001, 1_000), (1, 999), (1, 10_000_001)] {
            let invalid = ViewerSettings { budget: Some(ViewerBudget { messages_per_second, bytes_per_second }), ..shown };
            let error = rooms.set_access_settings(room, RoomAccessSettings::new(OPEN, invalid)).await.unwrap_err();
            assert_eq!(error.code, ErrorCode::BadRequest);
        }
        let saved = Range::all(ViewerSettingsRow::partition(room), 10);
        assert_eq!(host.records().scan(saved.clone()).await.unwrap().len(), 2);
        AppData::new(host.clone()).purge(room).await.unwrap();
        assert!(host.records().scan(saved).await.unwrap().is_empty());
    });
}

#[test]
fn the_budget_exempts_a_workspace_moderator_who_has_not_joined_the_public_channel() {
    run(async |host, _moderation| {
        let (owner, moderator, viewer) = (user(host).await, user(host).await, user(host).await);
        let scope = create(host, owner, RoomKind::Workspace, &[moderator]).await.unwrap();
        submit(host, owner, scope, RoomCommand::Role { user: moderator, role: Role::Moderator }).await.unwrap();
        let room = OpenRoom { id: RoomId(Uuid::now_v7()), owner, scope };
        let settings = RoomSettings { name: "Live".into(), workspace: Some(scope), public: true, ..RoomSettings::default() };
        submit(host, owner, room.id, RoomCommand::Create { kind: RoomKind::Channel, settings, members: Vec::new() }).await.unwrap();
        let budget = Some(ViewerBudget { messages_per_second: 1, bytes_per_second: 1_000 });
        let access = RoomAccessSettings::new(OPEN, ViewerSettings { budget, ..ViewerSettings::default() });
        ServerRooms::new(host.clone(), AppData::new(host.clone())).set_access_settings(room.id, access).await.unwrap();

        post(host, viewer, room).await.unwrap();
        assert_eq!(post(host, viewer, room).await.unwrap_err(), "the room is busy");
        for sender in [moderator, moderator, owner, owner] {
            post(host, sender, room).await.unwrap();
        }
    });
}

#[test]
fn a_sanction_applies_to_one_room_until_it_is_lifted() {
    run(async |host, moderation| {
        for kind in [RoomKind::Group, RoomKind::Channel] {
            let (room, other_room, viewer) = (open_room(host, kind).await, open_room(host, kind).await, user(host).await);
            impose(&moderation, room, viewer, SanctionKind::Timeout).await;
            assert_eq!(post(host, viewer, room).await.unwrap_err(), "you are timed out", "{kind:?}");
            let ban = impose(&moderation, room, viewer, SanctionKind::Ban).await;
            assert_eq!(post(host, viewer, room).await.unwrap_err(), "you are banned", "{kind:?}");
            post(host, viewer, other_room).await.unwrap();

            moderation.settings.lift(room.scope, ban).await.unwrap();
            post(host, viewer, room).await.unwrap();
        }
    });
}

#[test]
fn neither_an_owner_nor_a_backend_adds_a_user_who_is_banned_from_the_group() {
    run(async |host, moderation| {
        let (room, viewer) = (open_room(host, RoomKind::Group).await, user(host).await);
        impose(&moderation, room, viewer, SanctionKind::Ban).await;
        for inviter in [room.owner, UserId::SYSTEM] {
            let refusal = submit(host, inviter, room.id, RoomCommand::Invite { user: viewer }).await.unwrap_err();
            assert_eq!(refusal.message, "this account is banned here");
        }
    });
}

#[test]
fn bulk_deletion_removes_a_banned_viewers_messages_and_reactions() {
    run(async |host, moderation| {
        let (room, viewer) = (open_room(host, RoomKind::Group).await, user(host).await);
        let target = post(host, room.owner, room).await.unwrap();
        submit(host, viewer, room.id, RoomCommand::React { target, emoji: "👎".into(), on: true }).await.unwrap();
        let last = post(host, viewer, room).await.unwrap();
        impose(&moderation, room, viewer, SanctionKind::Ban).await;

        let request = BulkDelete { seqs: Vec::new(), user: Some(viewer), since: None, before: None, reason: None };
        assert_eq!(moderation.bulk_delete(room.id, room.owner, request).await.unwrap().deleted, 1);
        let events = host.events_unchecked(room.id, last + 1, last + 2).await.unwrap();
        let changes: Vec<_> = events.iter().map(|event| (event.user, event.body.target())).collect();
        assert_eq!(changes, [(viewer, Some(target)), (room.owner, Some(last))]);
    });
}

#[test]
fn a_user_can_restrict_only_an_open_group() {
    run(async |host, moderation| {
        let room = open_room(host, RoomKind::Group).await;
        moderation.settings.check_restrictable(room.id, room.owner).await.unwrap();
        submit(host, room.owner, room.id, RoomCommand::SetAccess(RoomAccess::default())).await.unwrap();
        assert_eq!(moderation.settings.check_restrictable(room.id, room.owner).await.unwrap_err().code, ErrorCode::BadRequest);
        moderation.settings.check_restrictable(room.id, UserId::SYSTEM).await.unwrap();
    });
}

#[test]
fn purging_a_group_removes_only_its_own_sanctions_from_the_server_scope() {
    run(async |host, moderation| {
        let (deleted, kept, viewer) = (open_room(host, RoomKind::Group).await, open_room(host, RoomKind::Group).await, user(host).await);
        impose(&moderation, deleted, viewer, SanctionKind::Ban).await;
        let remaining = impose(&moderation, kept, viewer, SanctionKind::Ban).await;
        submit(host, deleted.owner, deleted.id, RoomCommand::DeleteRoom).await.unwrap();
        moderation.purge(deleted.id).await.unwrap();
        // The list of sanctions comes from a cache, which keeps those of a deleted group until its next reload.
        let stored = async |room: OpenRoom| moderation.settings.sanction(SERVER, Some(room.id), viewer).await.unwrap();
        assert_eq!([stored(deleted).await, stored(kept).await], [None, Some(remaining)]);
    });
}
