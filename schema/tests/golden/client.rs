//! Samples of client events.

use schema::client::*;
use schema::{Role, RoomKind, RoomSettings};

use super::event::{ciphertext, settings};
use super::sample::*;
use super::{files, samples};

pub fn events() -> Vec<(&'static str, ClientEvent)> {
    let (id, room, cmid, after, prev) = (7, room(), cmid(), 41, Some(prev()));
    let first = Hello { token: Some("access".into()), ticket: None, device: device(), resume: vec![] };
    let resuming = Hello { token: None, ticket: Some("ht_once".into()), device: device(), resume: vec![Resume { room, seq: 41 }] };
    samples!(ClientEvent {
        Hello "hello" => ClientEvent::Hello(first),
        Hello "hello_resume" => ClientEvent::Hello(resuming),
        Post "post" => ClientEvent::Post(Post { id, room, cmid, after, prev, text: TEXT.into(), reply: Some(3), attachments: Vec::new(), thread: None, custom: None }),
        Post "post_first" => ClientEvent::Post(Post { id, room, cmid, after: 0, prev: None, text: "hi".into(), reply: None, attachments: Vec::new(), thread: None, custom: None }),
        Edit "edit" => ClientEvent::Edit(Edit { id, room, cmid, after, prev, target: 3, text: TEXT.into() }),
        Delete "delete" => ClientEvent::Delete(Delete { id, room, cmid, after, prev, target: 3, reason: Some("spam".into()) }),
        Delete "delete_own" => ClientEvent::Delete(Delete { id, room, cmid, after, prev: None, target: 3, reason: None }),
        React "react" => ClientEvent::React(React { id, room, cmid, after, prev, target: 3, emoji: "👍".into(), on: true }),
        Pin "pin" => ClientEvent::Pin(Pin { id, room, cmid, after, prev, target: 3, on: false }),
        Join "join" => ClientEvent::Join(Join { id, room, cmid, after, prev }),
        Leave "leave" => ClientEvent::Leave(Leave { id, room, cmid, after, prev }),
        DeleteRoom "delete_room" => ClientEvent::DeleteRoom(DeleteRoom { id, room, cmid, after, prev }),
        EnableEncryption "enable_encryption" => ClientEvent::EnableEncryption(EnableEncryption { id, room, cmid, after, prev }),
        AnnounceDevices "announce_devices" => ClientEvent::AnnounceDevices(AnnounceDevices { id, room, cmid, after, prev, user: bob() }),
        PostEncrypted "post_encrypted" => ClientEvent::PostEncrypted(PostEncrypted {
            id, room, cmid, after, prev, encrypted: ciphertext(), reply: Some(3), thread: None, files: vec![],
        }),
        EditEncrypted "edit_encrypted" => ClientEvent::EditEncrypted(EditEncrypted { id, room, cmid, after, prev, target: 3, encrypted: ciphertext() }),
        Invite "invite" => ClientEvent::Invite(Invite { id, room, cmid, after, prev, user: bob() }),
        Kick "kick" => ClientEvent::Kick(Kick { id, room, cmid, after, prev, user: bob() }),
        Role "role" => ClientEvent::Role(SetRole { id, room, cmid, after, prev, user: bob(), role: Role::Moderator }),
        Create "create" => ClientEvent::Create(Create {
            id, room, cmid, after: 0, prev: None, kind: RoomKind::Channel, settings: settings(), members: vec![ann(), bob()],
        }),
        Create "create_bare" => ClientEvent::Create(Create {
            id, room, cmid, after: 0, prev: None, kind: RoomKind::Direct, settings: RoomSettings::default(), members: vec![],
        }),
        Settings "settings" => ClientEvent::Settings(Settings { id, room, cmid, after, prev, settings: settings() }),
        Read "read" => ClientEvent::Read(Read { id, room, seq: 41, ordinal: 30 }),
        Unread "unread" => ClientEvent::Unread(Unread { id, room, from: Some(3) }),
        Unread "unread_back" => ClientEvent::Unread(Unread { id, room, from: None }),
        Delivered "delivered" => ClientEvent::Delivered(Delivered { room, seq: 41 }),
        Draft "draft" => ClientEvent::Draft(Draft { id, room, text: TEXT.into() }),
        Typing "typing" => ClientEvent::Typing(Typing { room, on: true }),
        Presence "presence" => ClientEvent::Presence(Presence { id, status: Status::Busy }),
        Presence "presence_invisible" => ClientEvent::Presence(Presence { id, status: Status::Invisible }),
        Watch "watch" => ClientEvent::Watch(Watch { id, users: vec![ann(), bob()] }),
        History "history" => ClientEvent::History(History { id, room, before: None, after: None, around: None, at: None, limit: None, totals: false }),
        History "history_all_fields" => ClientEvent::History(History {
            id, room, before: Some(1), after: Some(2), around: Some(3), at: Some(AT), limit: Some(50), totals: false,
        }),
        StateHash "state_hash" => ClientEvent::StateHash(StateHash { id, room, from: 1, to: 41 }),
        Signal "signal" => ClientEvent::Signal(Signal { room, kind: "cursor".into(), data: "{\"x\":1}".into() }),
        Rpc "rpc" => ClientEvent::Rpc(Rpc { id, room, service: "documents".into(), data: "{}".into() }),
        Ping "ping" => ClientEvent::Ping(Ping { id: u32::MAX }),
        Subscribe "subscribe" => ClientEvent::Subscribe(Subscribe { id, room: Some(room), name: None, token: None, after: None }),
        Subscribe "subscribe_by_name" => ClientEvent::Subscribe(Subscribe {
            id, room: None, name: Some("match-42".into()), token: Some("viewer".into()), after: Some(after),
        }),
        Unsubscribe "unsubscribe" => ClientEvent::Unsubscribe(Unsubscribe { id, room }),
        Renew "renew" => ClientEvent::Renew(Renew { id, token: "access".into(), room: None }),
        Renew "renew_viewer" => ClientEvent::Renew(Renew { id, token: "viewer".into(), room: Some(room) }),
        Heartbeat "heartbeat" => ClientEvent::Heartbeat {},
        Show "show" => ClientEvent::Show(Show { rooms: vec![room, workspace()] }),
        Show "show_nothing" => ClientEvent::Show(Show { rooms: vec![] }),
        Messages "messages" => ClientEvent::Messages(Messages { id, room, before: None, limit: None, totals: false }),
        Messages "messages_before" => ClientEvent::Messages(Messages { id, room, before: Some(41), limit: Some(50), totals: false }),
    })
}

#[test]
fn client_events_match_the_golden_files() {
    let samples = events();
    for (name, event) in &samples {
        files::check("client", name, event);
    }
    files::check_all_decode::<ClientEvent>("client", &samples.iter().map(|(name, _)| *name).collect::<Vec<_>>());
}
