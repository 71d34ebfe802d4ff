//! Samples of room events and journal blocks.

use schema::access::{RoomAccess, ViewerPolicy};
use schema::block::Block;
use schema::ciphertext::Ciphertext;
use schema::event::{Event, EventBody, Member, Message, Origin, Role, RoomKind, RoomSettings};

use super::sample::*;
use super::{files, samples};

pub fn settings() -> RoomSettings {
    RoomSettings { name: "garden".into(), topic: "what grows".into(), workspace: Some(workspace()), public: true, archived: true }
}

pub fn access() -> RoomAccess {
    RoomAccess { viewers: ViewerPolicy::Anyone, post: true, react: false }
}

pub fn ciphertext() -> Ciphertext {
    Ciphertext { payload: "AwgAEn".into(), recipients_at: 5 }
}

pub fn bodies() -> Vec<(&'static str, EventBody)> {
    let members = vec![Member { user: ann(), role: Role::Owner }, Member { user: bob(), role: Role::Guest }];
    samples!(EventBody {
        Created "created" => EventBody::Created { kind: RoomKind::Channel, settings: settings(), members: members.clone() },
        Created "created_direct" => EventBody::Created { kind: RoomKind::Direct, settings: RoomSettings::default(), members: members.clone() },
        Created "created_group" => EventBody::Created { kind: RoomKind::Group, settings: RoomSettings::default(), members: vec![] },
        Created "created_workspace" => EventBody::Created { kind: RoomKind::Workspace, settings: RoomSettings::default(), members },
        Message "message" => EventBody::Message(Message { text: TEXT.into(), reply: None, origin: None, ..Default::default() }),
        Message "message_reply" => EventBody::Message(Message { text: TEXT.into(), reply: Some(3), origin: None, ..Default::default() }),
        Message "message_imported" => EventBody::Message(Message {
            text: TEXT.into(),
            reply: None,
            origin: Some(Origin { at: AT, thread: Some("T1".into()) }),
            ..Default::default()
        }),
        Edit "edit" => EventBody::Edit { target: 3, text: TEXT.into(), silent: false },
        Delete "delete" => EventBody::Delete { target: 3, reason: None },
        Delete "delete_reason" => EventBody::Delete { target: 3, reason: Some("spam".into()) },
        React "react" => EventBody::React { target: 3, emoji: "👍".into(), on: true },
        Pin "pin" => EventBody::Pin { target: 3, on: false },
        Member "member" => EventBody::Member { user: bob(), role: Some(Role::Moderator), members: 2, previous: None },
        Member "member_gone" => EventBody::Member { user: bob(), role: None, members: 1, previous: None },
        Settings "settings" => EventBody::Settings(settings()),
        Settings "settings_empty" => EventBody::Settings(RoomSettings::default()),
        Erased "erased" => EventBody::Erased,
        RoomDeleted "room_deleted" => EventBody::RoomDeleted { workspace: workspace() },
        EncryptionEnabled "encryption_enabled" => EventBody::EncryptionEnabled {},
        DevicesChanged "devices_changed" => EventBody::DevicesChanged { user: bob() },
        EncryptedEdit "encrypted_edit" => EventBody::EncryptedEdit { target: 3, encrypted: ciphertext() },
        EditCustom "edit_custom" => EventBody::EditCustom { target: 3, custom: schema::wire::from_json(br#"{"offer":"accepted"}"#).unwrap() },
        HistoryDropped "history_dropped" => EventBody::HistoryDropped { after: 2, through: 5, ordinal: 3 },
        AccessChanged "access_changed" => EventBody::AccessChanged(access()),
        AccessChanged "access_changed_closed" => EventBody::AccessChanged(RoomAccess::default()),
        AccessChanged "access_changed_token" => EventBody::AccessChanged(RoomAccess {
            viewers: ViewerPolicy::Token, post: false, react: false,
        }),
        AccessChanged "access_changed_signed_in" => EventBody::AccessChanged(RoomAccess {
            viewers: ViewerPolicy::SignedIn, post: false, react: true,
        }),
    })
}

fn block() -> Block {
    let events: Vec<Event> = bodies()
        .into_iter()
        .filter(|(_, body)| body.protocol_level() == 1)
        .zip(1..)
        .map(|((_, body), seq)| event(seq, seq.saturating_sub(3).min(3), body))
        .collect();
    Block { events }
}

#[test]
fn events_match_the_golden_files() {
    let mut samples = bodies();
    // Not among `bodies`, from which the golden block and fold are built.
    let custom = schema::wire::from_json(br#"{"loot":7}"#).ok();
    samples.push(("message_silent", EventBody::Message(Message { custom, silent: true, ..Message::default() })));
    samples.push(("member_previous", EventBody::Member { user: bob(), role: Some(Role::Moderator), members: 2, previous: Some(3) }));
    samples.push(("edit_silent", EventBody::Edit { target: 3, text: TEXT.into(), silent: true }));
    for (name, body) in &samples {
        files::check("event", name, &event(7, 4, body.clone()));
    }
    files::check_all_decode::<Event>("event", &samples.iter().map(|(name, _)| *name).collect::<Vec<_>>());
}

#[test]
fn blocks_match_the_golden_files() {
    files::check_msgpack("block", "all_events", &block());
    files::check_msgpack("block", "empty", &Block { events: vec![] });
    files::check_all_decode::<Block>("block", &["all_events", "empty"]);
}

#[test]
fn older_clients_get_a_placeholder_with_the_same_seq_and_state_hash() {
    use schema::wire::Format;
    for (name, body) in bodies() {
        let page = |body| schema::rest::Page {
            room: room(),
            from: 7,
            to: 7,
            head: 7,
            ordinal: 4,
            events: vec![event(7, 4, body)],
            marks: vec![],
            reactions: Vec::new(),
        };
        let hash = |page: &schema::rest::Page| schema::fold::RoomFold::of(room(), &page.events).hash();
        for level in 1..=schema::limits::LEVEL {
            let (original, expected) =
                (page(body.clone()), page(if body.protocol_level() > level { EventBody::Erased } else { body.clone() }));
            assert_eq!(hash(&original), hash(&expected), "{name}");
            for format in [Format::Json, Format::MessagePack] {
                assert_eq!(
                    schema::placeholder::page_for_level(&format.encode(&original), format, level),
                    format.encode(&expected),
                    "{name}"
                );
            }
        }
    }
}

#[test]
fn the_size_bound_covers_the_encoded_event() {
    for (name, body) in bodies() {
        let event = event(1 << 40, 1 << 40, body);
        assert!(schema::wire::to_msgpack(&event).len() <= event.size_bound(), "{name}");
    }
}
