//! What other nodes ask, and the answers.

use std::sync::Arc;
use std::time::Duration;

use cluster::NodeId;
use schema::peer::{Answer, Question};
use schema::{Event, RoomId, SlotId, UserId};

use crate::history::{Reader, Sure};
use crate::remote::Inbound;
use crate::routing::FRAME_BYTES;
use crate::session::Attachment;

/// For a slot that is about to be served here; less than the asking node waits.
const SERVES_WITHIN: Duration = Duration::from_millis(1_500);
/// For a table that others have already, and between two looks.
const KNOWS_WITHIN: Duration = Duration::from_millis(250);
const KNOWS_AGAIN: Duration = Duration::from_millis(5);
/// Of those who are asked for together, in one answer.
const CHANGES_MAX: usize = 4_096;

/// `table`: the newest that the other side knew.
pub async fn reply(ctx: &Arc<Inbound>, from: NodeId, table: u64, question: Question) -> Answer {
    if let Question::Attach { user, .. } = question {
        // By an older grant it would be forgotten with the next, and who asks would not ask again.
        let knows = async {
            while ctx.router.home(user).is_none() && ctx.ring.version() < table {
                tokio::time::sleep(KNOWS_AGAIN).await;
            }
        };
        if tokio::time::timeout(KNOWS_WITHIN, knows).await.is_err() {
            return Answer::Elsewhere;
        }
    }
    match question {
        Question::Tail { room, after, sure } => {
            let mut answer = tail(&ctx.reader, (room, after), table, if sure { Sure::Now } else { Sure::Lately }).await;
            if let Answer::Tail { head, .. } = &mut answer {
                *head =
                    Some(room).filter(|room| ctx.reader.is_shown(*room)).and_then(|room| ctx.subscribers.view(room)).map(|view| view.head);
            }
            answer
        }
        Question::View { room } => view(ctx, room, table).await,
        Question::Receipts { room } => {
            let mut receipts = ctx.relay.recent_receipts(room);
            receipts.truncate(RECEIPTS_MAX);
            Answer::Receipts { receipts }
        }
        Question::HandOver { slot } => hand_over(&ctx.reader, slot),
        Question::Sessions { slot, grant } => crate::session::homes::known(&ctx.sessions, slot, grant).await,
        Question::Memberships { user, others } => memberships(ctx, from, user, others),
        // With an older table, this node would not know whom the asker's slots have moved to.
        Question::RecentMemberships { .. } if ctx.ring.version() < table => Answer::Elsewhere,
        Question::RecentMemberships { user } => match ctx.reader.memberships_as_session_owner(user).await {
            Some(changes) => Answer::Memberships { changes, served: None, others: Vec::new(), named: None },
            None => Answer::Unavailable,
        },
        Question::Attach { user, .. } | Question::Rooms { user } if ctx.router.home(user).is_some() => Answer::Elsewhere,
        Question::Attach { user, connection, login, again } => {
            let attachment = Attachment { connection: ctx.peers.foreign(from, connection), login };
            match crate::connect::greet::attach_home(&ctx.connector, user, attachment, again).await {
                Ok(rooms) => Answer::Rooms { rooms },
                Err(_) => Answer::Unavailable,
            }
        }
        Question::Rooms { user } => ctx.sessions.own_rooms(user).await.map_or(Answer::Unavailable, |rooms| Answer::Rooms { rooms }),
        Question::Trace { message } => Answer::Trace { trace: ctx.subscribers.tracer.find(message) },
        Question::Traces { max } => Answer::Traces { traces: ctx.subscribers.tracer.newest(max.into()) },
        Question::Follow { whose, for_s } => {
            ctx.subscribers.tracer.follow(whose, for_s);
            Answer::Follows
        }
        Question::Rpc { request } => ctx.delivery.serve_rpc(request, table).await,
        Question::Figures { names } => ctx.figures(&names),
        Question::Presence { user, rooms, users } => Answer::Presence { users: ctx.presence.seen_from(user, rooms, &users) },
    }
}

/// What its owner says of a room's tail after an event. `table`: the newest that whoever asks knows.
pub async fn tail(reader: &Reader, (room, after): (RoomId, u64), table: u64, sure: Sure) -> Answer {
    let slot = reader.slot(room);
    if !reader.serves(slot, table, SERVES_WITHIN).await || !matches!(reader.confirm(slot, sure).await, Ok(true)) {
        return Answer::Elsewhere;
    }
    reader.tail_here(room).map_or(Answer::Elsewhere, |tail| page(&tail, after))
}

fn memberships(ctx: &Inbound, from: NodeId, user: UserId, others: Vec<UserId>) -> Answer {
    // First: what is served by it, and who is named then, goes by nothing older.
    let (table, us) = (ctx.ring.table(), ctx.ring.node());
    let (mut others, served, named) = ctx.reader.memberships().of_and_named(others.into_iter().chain([user]));
    let changes = others.pop().unwrap_or_default();
    let mut all = 0;
    let fitting = others.iter().take_while(|changes| {
        all += changes.len();
        all <= CHANGES_MAX
    });
    let fitting = fitting.count();
    others.truncate(fitting);
    let serves_all = (0..).map(SlotId).zip(&table.slots).all(|(slot, placement)| placement.owner != us || served.has(slot));
    let is_theirs = |user: &UserId| table.slots[usize::from(ctx.router.session_slot(*user).0)].owner == from;
    let named = named.filter(|_| serves_all).map(|named| (table.version, named.into_iter().filter(is_theirs).collect()));
    Answer::Memberships { changes, others, served: Some(served.0), named }
}

/// Of one answer; the others are read when they are saved, seconds later.
const RECEIPTS_MAX: usize = 4_096;

/// For who wants to read a room that nobody at their node is in. One that is shown to nobody is read by who asks.
async fn view(ctx: &Inbound, room: RoomId, table: u64) -> Answer {
    let slot = ctx.reader.slot(room);
    if ctx.reader.serves(slot, table, SERVES_WITHIN).await
        && matches!(ctx.reader.makes_certain(slot).await, Ok(true))
        && let Some(view) = ctx.subscribers.view(room)
    {
        return Answer::View { view: view.into() };
    }
    Answer::Elsewhere
}

/// What the owner before says to the next one.
pub fn hand_over(reader: &Reader, slot: SlotId) -> Answer {
    if slot.0 >= reader.slots() {
        return Answer::Elsewhere;
    }
    reader.slot_tail(slot).hand_over()
}

fn page(tail: &[Arc<Event>], after: u64) -> Answer {
    let (mut bytes, mut more) = (0, false);
    let mut events: Vec<Event> = Vec::new();
    for event in tail.iter().filter(|event| event.seq > after) {
        bytes += crate::journal::weight(event);
        if bytes > FRAME_BYTES && !events.is_empty() {
            more = true;
            break;
        }
        events.push((**event).clone());
    }
    Answer::Tail { events, more, head: None }
}
