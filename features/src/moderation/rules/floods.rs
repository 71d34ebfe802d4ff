//! Duplicate and mention floods, counted over a sender's recent posts.

use std::collections::VecDeque;
use std::hash::{DefaultHasher, Hasher};

use schema::content::Custom;
use schema::rest::{ModerationRule, RuleKind};
use schema::{Cmid, Event, EventBody, RoomId, UserId, mention};

use super::text::normalize;

/// Both are above the highest `limit` of a rule.
const HISTORY_MAX: usize = 128;
const MENTIONS_COUNTED: usize = 128;

/// A new message, an edit, or other text that a user publishes.
pub struct Post<'a> {
    pub room: RoomId,
    /// The seq of the message, also for an edit. 0 for other text, which flood rules ignore.
    pub seq: u64,
    pub user: UserId,
    pub cmid: Cmid,
    pub text: &'a str,
    attachments: &'a [schema::content::Attachment],
    /// Set for a message without text, which only its data tells from another.
    custom: Option<&'a Custom>,
    at: u64,
}

impl<'a> Post<'a> {
    pub fn of(event: &'a Event, at: u64) -> Option<Self> {
        let (seq, text, attachments) = match &event.body {
            EventBody::Message(message) if message.encrypted.is_none() => (event.seq, &message.text, &message.attachments[..]),
            EventBody::Edit { target, text, .. } => (*target, text, &[][..]),
            _ => return None,
        };
        let custom = match &event.body {
            EventBody::Message(message) if message.is_custom_only() => message.custom.as_ref(),
            _ => None,
        };
        Some(Self { room: event.room, seq, user: event.user, cmid: event.cmid, text, attachments, custom, at })
    }

    pub fn other(room: RoomId, user: UserId, cmid: Cmid, text: &'a str) -> Self {
        Self { room, user, cmid, text, seq: 0, attachments: &[], custom: None, at: 0 }
    }

    pub fn sample(&self) -> Sample {
        let mut hasher = DefaultHasher::new();
        hasher.write(normalize(self.text).as_bytes());
        // Pasted screenshots all have the same name.
        self.attachments.iter().for_each(|attachment| hasher.write_u64(attachment.size));
        if let Some(custom) = self.custom {
            hasher.write(&schema::wire::to_msgpack(custom));
        }
        let mentions = mention::mentions(self.text, MENTIONS_COUNTED).len() + usize::from(mention::mentions_all(self.text));
        Sample { message: (self.room, self.seq), cmid: self.cmid, at: self.at, digest: hasher.finish(), mentions }
    }
}

/// What flood rules remember of a post.
pub struct Sample {
    message: (RoomId, u64),
    cmid: Cmid,
    at: u64,
    digest: u64,
    mentions: usize,
}

impl Sample {
    /// An edit replaces its message, and a retry replaces an attempt that was admitted but never committed.
    fn replaces(&self, earlier: &Self) -> bool {
        self.message == earlier.message || (self.message.0, self.cmid) == (earlier.message.0, earlier.cmid)
    }
}

/// One sender's accepted posts, oldest first.
pub type History = VecDeque<Sample>;

struct Flood {
    rule: usize,
    kind: RuleKind,
    limit: usize,
    window_ms: u64,
    exempt_rooms: Vec<RoomId>,
}

pub(crate) struct Floods(Vec<Flood>);

impl Floods {
    pub fn new(rules: &[ModerationRule]) -> Self {
        let floods = rules.iter().enumerate().filter(|(_, rule)| matches!(rule.kind, RuleKind::DuplicateFlood | RuleKind::MentionFlood));
        let floods = floods.map(|(index, rule)| Flood {
            rule: index,
            kind: rule.kind,
            limit: rule.limit.unwrap_or_default() as usize,
            window_ms: u64::from(rule.window_seconds.unwrap_or_default()) * 1000,
            exempt_rooms: rule.exempt_rooms.clone(),
        });
        Self(floods.collect())
    }

    pub fn is_active(&self) -> bool {
        !self.0.is_empty()
    }

    pub fn scan(&self, sample: &Sample, history: &History, hits: &mut Vec<usize>) {
        for flood in &self.0 {
            let weight = |post: &Sample| {
                if flood.kind == RuleKind::MentionFlood { post.mentions } else { usize::from(post.digest == sample.digest) }
            };
            let recent = history.iter().filter(|post| post.at.abs_diff(sample.at) < flood.window_ms && !sample.replaces(post));
            let earlier: usize = recent.filter(|post| !flood.exempt_rooms.contains(&post.message.0)).map(weight).sum();
            if weight(sample) > 0 && earlier + weight(sample) > flood.limit {
                hits.push(flood.rule);
            }
        }
    }

    pub fn remember(&self, sample: Sample, history: &mut History) {
        let window_ms = self.0.iter().map(|flood| flood.window_ms).max().unwrap_or(0);
        history.retain(|post| post.at.abs_diff(sample.at) < window_ms && !sample.replaces(post));
        if history.len() == HISTORY_MAX {
            history.pop_front();
        }
        history.push_back(sample);
    }
}
