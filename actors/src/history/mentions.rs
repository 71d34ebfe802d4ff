//! A member's unread mentions in a room. The index, the tail and the session supply candidates; each message's current text decides.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::try_join_all;
use schema::mention::Mentions;
use schema::peer::SessionRoom;
use schema::record::{Annotation, ExpiredRange, ExpiredRanges, HistoryRow, Key, MentionRow};
use schema::{Event, EventBody, RoomId, UserId};
use store::memory::{Bounds, Cache};
use store::records::decode;
use store::{Error, Range, RecordsExt};

use super::expired::skip_expired;
use super::{Reader, View};

/// Mentions reported per room, oldest first.
const REPORTED_MAX: usize = 100;
/// Index rows read per room, for the user and for the channel each.
const CANDIDATES_MAX: usize = 1_000;
/// Index partitions read per room, newest first. They cover two million events.
const BUCKETS_MAX: usize = 16;
/// Role changes that are followed back towards a member's join.
const ROLE_CHANGES_MAX: usize = 100;
const CONCURRENT_CHECKS: usize = 16;
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(3);

/// Shares reads between the members of a room. An entry is used only at the head at which it was read, so none goes stale.
pub(super) struct MentionCache {
    latest: Cache<(RoomId, u64), (u64, Vec<ExpiredRange>)>,
    /// By room, head and message.
    current: Cache<(RoomId, u64, u64), Option<Mentions>>,
    /// Spares a member who reconnects the index reads of the rooms that have not changed.
    unread: Cache<(RoomId, UserId), Arc<UnreadMentions>>,
}

/// The result of a lookup, with everything that it depends on.
struct UnreadMentions {
    /// The room's head, the member's read seq, and the seq of their role.
    as_of: [u64; 3],
    from_session: Vec<u64>,
    found: Vec<u64>,
}

impl Default for MentionCache {
    fn default() -> Self {
        Self {
            latest: Cache::new(Bounds::SMALL, |_, (_, expired): &(u64, Vec<ExpiredRange>)| size_of_val(&expired[..])),
            current: Cache::new(Bounds::SMALL, |_, found: &Option<Mentions>| {
                found.as_ref().map_or(0, |found| size_of_val(&found.users[..]))
            }),
            unread: Cache::new(Bounds::SMALL, |_, entry: &Arc<UnreadMentions>| {
                size_of::<UnreadMentions>() + size_of_val(&entry.from_session[..]) + size_of_val(&entry.found[..])
            }),
        }
    }
}

impl Reader {
    /// Returns `session_room` with the mentions as of `view`, or unchanged if the lookup fails: a badge must not prevent connecting.
    pub(crate) async fn with_mentions(&self, user: UserId, session_room: SessionRoom, view: &View) -> SessionRoom {
        if session_room.mentions.is_empty() && session_room.marker.ordinal >= view.ordinal {
            return session_room;
        }
        self.look_up_mentions(user, &session_room, view).await.unwrap_or(session_room)
    }

    /// Returns `None` if the lookup fails.
    pub(super) async fn look_up_mentions(&self, user: UserId, session_room: &SessionRoom, view: &View) -> Option<SessionRoom> {
        // Boxed so that rooms without unread messages do not pay for the size of this future.
        let found = Box::pin(tokio::time::timeout(LOOKUP_TIMEOUT, self.unread(user, session_room, view.head))).await;
        let found = found.unwrap_or_else(|_| Err(Error::Unknown("timed out".into())));
        found
            .inspect_err(|error| tracing::debug!(%error, room = %session_room.room, "failed to look up mentions; using the session's list"))
            .ok()
    }

    async fn unread(&self, user: UserId, session_room: &SessionRoom, head: u64) -> Result<SessionRoom, Error> {
        let (latest, expired) = self.latest_mention(session_room.room, head).await?;
        let session_room = SessionRoom { marker: skip_expired(session_room.marker, &expired, head), ..session_room.clone() };
        Ok(SessionRoom { mentions: self.unread_mentions(user, &session_room, head, latest).await?, ..session_room })
    }

    async fn unread_mentions(&self, user: UserId, session_room: &SessionRoom, head: u64, latest: u64) -> Result<Vec<u64>, Error> {
        let room = session_room.room;
        let read = session_room.marker.seq;
        if read >= head || (session_room.mentions.is_empty() && latest <= read) {
            return Ok(Vec::new());
        }
        let as_of = [head, read, session_room.since];
        let cached = self.mentions.unread.get(&(room, user));
        if let Some(cached) = cached.filter(|cached| cached.as_of == as_of && cached.from_session == session_room.mentions) {
            return Ok(cached.found.clone());
        }
        let tail = self.outline_through(room, head).await?;
        let joined = self.member_since(room, session_room.since, read, &tail).await?;
        let applies = |mentions: &Mentions| mentions.includes(user, joined);
        let recent = tail.iter().filter_map(|event| Mentions::of(event)).filter(applies).map(|mentions| mentions.seq);
        let mut candidates: BTreeSet<u64> = recent.chain(session_room.mentions.iter().copied()).collect();
        let mut ranges = vec![between(MentionRow::key_of(user, room, read + 1), MentionRow::key_of(user, room, u64::MAX))];
        ranges.extend(buckets(read + 1, head, |seq| MentionRow::index_key(user, room, seq)));
        ranges.extend(buckets(read.max(joined) + 1, head, |seq| MentionRow::channel_key(room, seq)));
        for row in self.env.records.scan_all(ranges).await?.iter().flatten() {
            candidates.insert(decode::<MentionRow>(row)?.seq);
        }
        let candidates: Vec<u64> = candidates.range(read + 1..=head).copied().collect();
        let mut found = Vec::new();
        for chunk in candidates.chunks(CONCURRENT_CHECKS) {
            let current = try_join_all(chunk.iter().map(|seq| self.current_mentions(room, head, *seq, &tail))).await?;
            found.extend(current.into_iter().flatten().filter(applies).map(|mentions| mentions.seq));
            if found.len() >= REPORTED_MAX {
                break;
            }
        }
        found.truncate(REPORTED_MAX);
        let entry = UnreadMentions { as_of, from_session: session_room.mentions.clone(), found: found.clone() };
        self.mentions.unread.insert((room, user), Arc::new(entry));
        Ok(found)
    }

    /// Follows a member's role changes back from the event `seq`. Returns the seq of their join, or an earlier role's that is at most `read`.
    async fn member_since(&self, room: RoomId, mut seq: u64, read: u64, tail: &[Arc<Event>]) -> Result<u64, Error> {
        let previous_of = |event: &Event| if let EventBody::Member { previous, .. } = event.body { previous } else { None };
        for _ in 0..ROLE_CHANGES_MAX {
            // The first event creates the room.
            if seq <= read.max(1) {
                break;
            }
            let previous = match tail.iter().find(|event| event.seq == seq) {
                Some(event) => previous_of(event),
                None => self.env.records.fetch::<HistoryRow>(HistoryRow::key_of(room, seq)).await?.and_then(|(row, _)| previous_of(&row.0)),
            };
            let Some(previous) = previous else { break };
            seq = previous;
        }
        Ok(seq)
    }

    /// The seq of the newest message that ever had a mention, or 0, and the expired ranges, which share its partition. The room's
    /// owner remembers the result, and sends it with a prefetched tail.
    pub(crate) async fn latest_mention(&self, room: RoomId, head: u64) -> Result<(u64, Vec<ExpiredRange>), Error> {
        let prefetched = self.prefetched_through(room, head);
        if let Some(latest) = prefetched.and_then(|tail| tail.last_mention).or_else(|| self.known(room)?.last_mention) {
            return Ok((latest, Vec::new()));
        }
        let read = async {
            // A prefetched tail is older than the ticket.
            let ticket = self.ticket(room).filter(|_| prefetched.is_none());
            let tail = self.outline_through(room, head).await?;
            let mut stored = 0;
            let mut expired = Vec::new();
            for row in self.env.records.scan(Range::all(MentionRow::latest_key(room), 2)).await? {
                match row.key.sort.is_empty() {
                    true => stored = decode::<MentionRow>(&row)?.seq,
                    false => expired = decode::<ExpiredRanges>(&row)?.ranges,
                }
            }
            let latest = tail.iter().filter_map(|event| Mentions::of(event)).map(|mentions| mentions.seq).fold(stored, u64::max);
            if expired.is_empty() {
                self.remember(room, ticket, |known| known.last_mention = Some(latest));
            }
            Ok((latest, expired))
        };
        self.mentions.latest.get_or_insert_async(&(room, head), read).await
    }

    /// The mentions in the last version of the message at `seq`. A deletion is a last version that has none.
    async fn current_mentions(&self, room: RoomId, head: u64, seq: u64, tail: &[Arc<Event>]) -> Result<Option<Mentions>, Error> {
        let read = async {
            if let Some(event) = tail.iter().rfind(|event| is_version_of(event, seq)) {
                return Ok(live_mentions(event));
            }
            let deletion_and_edit = between(Annotation::key_of(room, seq, b"d"), Annotation::key_of(room, seq, b"f"));
            let rows = self.env.records.scan_all(vec![Range::one(HistoryRow::key_of(room, seq)), deletion_and_edit]).await?;
            // Both kinds of row hold a bare event.
            let versions = rows.iter().flatten().map(decode).collect::<Result<Vec<HistoryRow>, Error>>()?;
            Ok(versions.iter().max_by_key(|row| row.0.seq).and_then(|row| live_mentions(&row.0)))
        };
        self.mentions.current.get_or_insert_async(&(room, head, seq), read).await
    }
}

/// Imported history is never unread, even above the marker.
fn live_mentions(event: &Event) -> Option<Mentions> {
    Mentions::of(event).filter(|_| event.origin().is_none() && !event.is_imported_edit())
}

fn is_version_of(event: &Event, seq: u64) -> bool {
    event.seq == seq
        || matches!(event.body, EventBody::Edit { target, .. } | EventBody::EncryptedEdit { target, .. } | EventBody::Delete { target, .. } if target == seq)
}

/// The index ranges that cover `from..=head`.
fn buckets(from: u64, head: u64, key: impl Fn(u64) -> Key) -> Vec<Range> {
    let newest = (from / MentionRow::BUCKET..=head / MentionRow::BUCKET).rev().take(BUCKETS_MAX);
    newest.map(|bucket| between(key(from.max(bucket * MentionRow::BUCKET)), key(u64::MAX))).collect()
}

fn between(from: Key, to: Key) -> Range {
    Range::all(from.clone(), CANDIDATES_MAX).from(from.sort).to(to.sort)
}
