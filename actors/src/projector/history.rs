//! Pure. History rows, annotations and mentions.

use schema::mention::Mentions;
use schema::record::{Annotation, ERASURE_STAMP, HistoryRow, MentionRow};
use schema::wire::to_msgpack;
use schema::{Event, EventBody, UserId};
use store::Write;

pub fn rows(event: &Event, writes: &mut Vec<Write>) {
    // A `HistoryRow` is encoded as its event, which saves a copy.
    writes.push(Write { key: HistoryRow::key_of(event.room, event.seq), stamp: event.seq, value: Some(to_msgpack(event)) });
    mention_rows(event, writes);
    match &event.body {
        EventBody::React { .. } => writes.push(Write::put(&Annotation(event.clone()), event.seq)),
        EventBody::Pin { target, on } => {
            let last = Write::put(&Annotation(event.clone()), event.seq);
            let key = Annotation::pin_key_of(event.room, *target);
            writes.push(if *on { Write { key, ..last.clone() } } else { Write::delete(key, event.seq) });
            writes.push(last);
        }
        EventBody::Edit { target, .. } | EventBody::EncryptedEdit { target, .. } | EventBody::EditCustom { target, .. } => {
            let last = Write::put(&Annotation(event.clone()), event.seq);
            // Each edit is also stored under its own seq, so that a deletion can find and erase it.
            let key = Annotation::key_of(event.room, *target, &edit_sort(event.seq));
            writes.push(Write { key, ..last.clone() });
            writes.push(last);
        }
        EventBody::Delete { target, .. } => {
            writes.push(Write::put(&Annotation(event.clone()), event.seq));
            let edit = Annotation::key_of(event.room, *target, b"e");
            writes.push(Write::delete(edit, ERASURE_STAMP + event.seq));
        }
        EventBody::Created { .. }
        | EventBody::Message(_)
        | EventBody::Member { .. }
        | EventBody::Settings(_)
        | EventBody::Erased
        | EventBody::RoomDeleted { .. }
        | EventBody::EncryptionEnabled {}
        | EventBody::DevicesChanged { .. }
        | EventBody::HistoryDropped { .. }
        | EventBody::AccessChanged(_) => {}
    }
}

/// Indexes every version of a message. Edits and deletions remove no rows, because readers check the current text.
fn mention_rows(event: &Event, writes: &mut Vec<Write>) {
    let Some(Mentions { seq, users, channel, .. }) = Mentions::of(event) else { return };
    let room = event.room;
    let row = |user| Write::put(&MentionRow { user, room, seq }, seq);
    writes.extend(users.into_iter().flat_map(|user| [row(user), Write { key: MentionRow::index_key(user, room, seq), ..row(user) }]));
    writes.push(Write { key: MentionRow::latest_key(room), ..row(UserId::default()) });
    if channel {
        writes.push(Write { key: MentionRow::channel_key(room, seq), ..row(UserId::default()) });
    }
}

/// Sort key, after the target, of one edit among all edits of a message.
pub(crate) fn edit_sort(seq: u64) -> Vec<u8> {
    [b"h".as_slice(), &seq.to_be_bytes()].concat()
}
