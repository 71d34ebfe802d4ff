//! Pure. The rows of the author index that an event needs. A feed consumer writes them, and a repair restores them.

use schema::record::AuthorSpan;
use schema::{Event, EventBody, UserId};

pub fn author_spans(event: &Event) -> impl Iterator<Item = AuthorSpan> {
    let (user, members) = match &event.body {
        EventBody::Created { members, .. } => (None, members.as_slice()),
        EventBody::Member { user, role: Some(_), .. } => (Some(*user), &[][..]),
        EventBody::Message(_) | EventBody::Edit { .. } | EventBody::EncryptedEdit { .. } | EventBody::React { .. } | EventBody::Erased => {
            (Some(event.user), &[][..])
        }
        EventBody::Delete { reason: Some(_), .. } | EventBody::EditCustom { .. } => (Some(event.user), &[][..]),
        _ => (None, &[][..]),
    };
    let room = event.room;
    let span = (event.seq - 1) / AuthorSpan::EVENTS;
    let users = user.into_iter().chain(members.iter().map(|member| member.user));
    users.filter(|user| *user != UserId::SYSTEM).map(move |user| AuthorSpan { user, room, span })
}
