//! Pure. Decides whether a message notifies a user.

use std::collections::HashSet;

use schema::content::Thread;
use schema::rest::{ActivityKind, NotifyLevel as Level, NotifyPreferences, NotifyReason as Reason};
use schema::{RoomId, RoomKind, UserId};

use super::{keywords, quiet_hours};

/// Older messages are not pushed, which also ends retries.
const AGE_MAX_MS: u64 = 24 * 3600 * 1000;

/// A message as it is now.
pub struct Subject {
    pub room: RoomId,
    pub kind: RoomKind,
    pub workspace: Option<RoomId>,
    pub room_name: String,
    pub seq: u64,
    pub at: u64,
    pub author: UserId,
    /// `None` if the message is deleted.
    pub text: Option<String>,
    /// The text in lower case and without mentions.
    pub searchable: String,
    pub imported: bool,
    pub silent: bool,
    pub mentioned: Vec<UserId>,
    pub mentions_channel: bool,
    pub mentions_here: bool,
    pub thread: Option<Thread>,
    /// Those of the users to decide for who follow the thread.
    pub followers: HashSet<UserId>,
    pub quoted_author: Option<UserId>,
}

/// A user's situation with regard to one message.
#[derive(Clone, Copy, Default)]
pub struct Situation {
    pub user: UserId,
    pub has_access: bool,
    pub blocks_author: bool,
    pub has_device: bool,
    pub has_read: bool,
    pub is_connected: bool,
    pub is_active: bool,
    pub is_busy: bool,
}

/// Returns why the message notifies the user, or why it does not.
pub fn decide(subject: &Subject, preferences: &NotifyPreferences, situation: &Situation, now: u64) -> Result<Reason, Reason> {
    check_visible(subject, situation)?;
    let reason = interest(subject, preferences, situation)?;
    refuse(!situation.has_device, Reason::NoDevice)?;
    refuse(situation.has_read, Reason::AlreadyRead)?;
    refuse(now > subject.at + AGE_MAX_MS, Reason::Expired)?;
    refuse(situation.is_busy || now < preferences.paused_until, Reason::DoNotDisturb)?;
    refuse(preferences.quiet_hours.as_ref().is_some_and(|hours| quiet_hours::contains(hours, now)), Reason::QuietHours)?;
    refuse(situation.is_active, Reason::Active)?;
    Ok(reason)
}

/// Whether `decide` returns this reason as `Ok`.
pub(crate) fn notifies(reason: Reason) -> bool {
    matches!(reason, Reason::Mention | Reason::ChannelMention | Reason::Reply | Reason::Keyword | Reason::AllMessages)
}

/// The inbox entry that the message causes without regard to keywords and followed threads. Levels and mutes do not affect the inbox.
pub fn activity(subject: &Subject, situation: &Situation) -> Option<ActivityKind> {
    check_visible(subject, situation).ok()?;
    addressed(subject, situation).map(|reason| if reason == Reason::Reply { ActivityKind::Reply } else { ActivityKind::Mention })
}

/// Whether the user may see the message, and it has one of the keywords.
pub(super) fn matches_keyword(subject: &Subject, keywords: &[String], situation: &Situation) -> bool {
    check_visible(subject, situation).is_ok() && keywords::any_in(keywords, &subject.searchable)
}

/// The room's effective level, never `Default`. Errors: the room is muted.
pub(crate) fn room_level(preferences: &NotifyPreferences, room: RoomId, kind: RoomKind) -> Result<Level, Reason> {
    let own = preferences.rooms.iter().find(|own| own.room == room);
    refuse(own.is_some_and(|own| own.muted), Reason::Muted)?;
    let chosen = own.map(|own| own.level).into_iter().chain([preferences.level]).find(|level| *level != Level::Default);
    Ok(chosen.unwrap_or(if kind == RoomKind::Channel { Level::Mentions } else { Level::All }))
}

/// Applies the levels and keywords. A thread's own level overrides the room's level and its mute.
pub fn interest(subject: &Subject, preferences: &NotifyPreferences, situation: &Situation) -> Result<Reason, Reason> {
    let root = subject.thread.map(|thread| thread.root);
    let thread_level = preferences.threads.iter().find(|own| own.room == subject.room && Some(own.root) == root).map(|own| own.level);
    let level = thread_level.map_or_else(|| room_level(preferences, subject.room, subject.kind), Ok)?;
    refuse(level == Level::Nothing, Reason::LevelNothing)?;
    if let Some(reason) = addressed(subject, situation) {
        return Ok(reason);
    }
    if keywords::any_in(&preferences.keywords, &subject.searchable) {
        return Ok(Reason::Keyword);
    }
    refuse(thread_level == Some(Level::Mentions), Reason::NotMentioned)?;
    if thread_level == Some(Level::All) || subject.followers.contains(&situation.user) {
        return Ok(Reason::Reply);
    }
    refuse(!reaches_room(subject.thread, subject.kind), Reason::NotFollowing)?;
    refuse(level != Level::All, Reason::NotMentioned)?;
    Ok(Reason::AllMessages)
}

/// Whether the room level `all` covers a message.
pub(crate) fn reaches_room(thread: Option<Thread>, kind: RoomKind) -> bool {
    kind == RoomKind::Direct || thread.is_none_or(|thread| thread.broadcast)
}

fn check_visible(subject: &Subject, situation: &Situation) -> Result<(), Reason> {
    refuse(situation.user == subject.author, Reason::OwnMessage)?;
    refuse(!situation.has_access, Reason::NoAccess)?;
    refuse(subject.text.is_none(), Reason::Deleted)?;
    refuse(subject.imported, Reason::Imported)?;
    refuse(subject.silent, Reason::Silent)?;
    refuse(situation.blocks_author, Reason::Blocked)
}

fn addressed(subject: &Subject, situation: &Situation) -> Option<Reason> {
    if subject.mentioned.contains(&situation.user) {
        Some(Reason::Mention)
    } else if subject.mentions_channel || (subject.mentions_here && situation.is_connected) {
        Some(Reason::ChannelMention)
    } else {
        (subject.quoted_author == Some(situation.user)).then_some(Reason::Reply)
    }
}

fn refuse(condition: bool, reason: Reason) -> Result<(), Reason> {
    if condition { Err(reason) } else { Ok(()) }
}
