//! Pure. Converts ordered requests to and from their wire form.

use schema::client::{self, RequestHeader, RoomCommand};
use schema::{ClientEvent, EventBody, UserId};

/// Builds the frame for a request. The `origin` of imported messages is dropped, because clients cannot send it.
///
/// Panics on a command that has only a REST route.
pub fn frame(header: RequestHeader, command: RoomCommand) -> ClientEvent {
    let RequestHeader { id, room, cmid, after, prev } = header;
    match command {
        RoomCommand::Post { text, reply, origin: _ } => ClientEvent::Post(client::Post {
            id,
            room,
            cmid,
            after,
            prev,
            text,
            reply,
            attachments: Vec::new(),
            thread: None,
            custom: None,
        }),
        RoomCommand::Edit { target, text } => ClientEvent::Edit(client::Edit { id, room, cmid, after, prev, target, text }),
        RoomCommand::Delete { target, reason } => ClientEvent::Delete(client::Delete { id, room, cmid, after, prev, target, reason }),
        RoomCommand::React { target, emoji, on } => ClientEvent::React(client::React { id, room, cmid, after, prev, target, emoji, on }),
        RoomCommand::Pin { target, on } => ClientEvent::Pin(client::Pin { id, room, cmid, after, prev, target, on }),
        RoomCommand::Join => ClientEvent::Join(client::Join { id, room, cmid, after, prev }),
        RoomCommand::Leave => ClientEvent::Leave(client::Leave { id, room, cmid, after, prev }),
        RoomCommand::PostMessage(message) => {
            let schema::event::Message { text, reply, attachments, thread, custom, encrypted, .. } = *message;
            if let Some(encrypted) = encrypted.map(|boxed| *boxed) {
                let files = attachments.iter().map(|file| schema::ciphertext::EncryptedFile { id: file.id, size: file.size }).collect();
                return ClientEvent::PostEncrypted(client::PostEncrypted { id, room, cmid, after, prev, encrypted, reply, thread, files });
            }
            ClientEvent::Post(client::Post { id, room, cmid, after, prev, text, reply, attachments, thread, custom })
        }
        RoomCommand::EnableEncryption => ClientEvent::EnableEncryption(client::EnableEncryption { id, room, cmid, after, prev }),
        RoomCommand::AnnounceDevices { user } => {
            ClientEvent::AnnounceDevices(client::AnnounceDevices { id, room, cmid, after, prev, user })
        }
        RoomCommand::EditEncrypted { target, encrypted } => {
            ClientEvent::EditEncrypted(client::EditEncrypted { id, room, cmid, after, prev, target, encrypted })
        }
        RoomCommand::DeleteRoom => ClientEvent::DeleteRoom(client::DeleteRoom { id, room, cmid, after, prev }),
        RoomCommand::Invite { user } => ClientEvent::Invite(client::Invite { id, room, cmid, after, prev, user }),
        RoomCommand::Kick { user } => ClientEvent::Kick(client::Kick { id, room, cmid, after, prev, user }),
        RoomCommand::Role { user, role } => ClientEvent::Role(client::SetRole { id, room, cmid, after, prev, user, role }),
        RoomCommand::Create { kind, settings, members } => {
            ClientEvent::Create(client::Create { id, room, cmid, after, prev, kind, settings, members })
        }
        RoomCommand::Settings { settings } => ClientEvent::Settings(client::Settings { id, room, cmid, after, prev, settings }),
        RoomCommand::ExpireMessage { .. } | RoomCommand::DropHistory { .. } => panic!("only the server applies retention"),
        RoomCommand::ImportEdit { .. } | RoomCommand::ImportReaction { .. } => panic!("only the server imports"),
        RoomCommand::SetAccess(_) => panic!("a room's access cannot be set over the socket"),
        RoomCommand::EditCustom { .. } | RoomCommand::UpdateSettings(_) => panic!("this command has only a REST route"),
    }
}

/// Splits an ordered request into its header and command. Returns `None` for other frames.
pub fn parts(frame: &ClientEvent) -> Option<(RequestHeader, RoomCommand)> {
    frame.clone().into_room_request().ok()
}

/// Whether `body` is the event that `command` from `sender` must produce.
pub(crate) fn matches_event(command: &RoomCommand, sender: UserId, body: &EventBody) -> bool {
    match (command, body) {
        (RoomCommand::Post { text, reply, origin }, EventBody::Message(m)) => m.text == *text && m.reply == *reply && m.origin == *origin,
        (RoomCommand::Edit { target, text }, EventBody::Edit { target: at, text: now, .. }) => target == at && text == now,
        (RoomCommand::Delete { target, .. }, EventBody::Delete { target: at, .. }) => target == at,
        (RoomCommand::React { target, emoji, on }, EventBody::React { target: at, emoji: with, on: now }) => {
            target == at && emoji == with && on == now
        }
        (RoomCommand::Pin { target, on }, EventBody::Pin { target: at, on: now }) => target == at && on == now,
        (RoomCommand::Join, EventBody::Member { user, role, .. }) => *user == sender && role.is_some(),
        (RoomCommand::Leave, EventBody::Member { user, role, .. }) => *user == sender && role.is_none(),
        (RoomCommand::Invite { user }, EventBody::Member { user: member, role, .. }) => user == member && role.is_some(),
        (RoomCommand::Kick { user }, EventBody::Member { user: member, role, .. }) => user == member && role.is_none(),
        (RoomCommand::Role { user, role }, EventBody::Member { user: member, role: now, .. }) => user == member && *now == Some(*role),
        (RoomCommand::Create { kind, members, .. }, EventBody::Created { kind: created, members: all, .. }) => {
            kind == created && members.iter().all(|user| all.iter().any(|member| member.user == *user))
        }
        (RoomCommand::Settings { settings }, EventBody::Settings(now)) => settings == now,
        (RoomCommand::PostMessage(sent), EventBody::Message(stored)) => **sent == *stored,
        (RoomCommand::SetAccess(access), EventBody::AccessChanged(now)) => access == now,
        (RoomCommand::DeleteRoom, EventBody::RoomDeleted { .. }) => true,
        (RoomCommand::EnableEncryption | RoomCommand::AnnounceDevices { .. } | RoomCommand::EditEncrypted { .. }, _) => {
            command.produces(sender, body)
        }
        _ => false,
    }
}
