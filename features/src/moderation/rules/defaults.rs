//! The recommended rules.

use schema::id::RuleId;
use schema::rest::{ModerationRule, RuleAction, RuleKind, RuleSensitivity};

use crate::derive_cmid;

/// Their ids are fixed, so saving them twice does not duplicate them.
pub fn defaults() -> Vec<ModerationRule> {
    let language = |name, action, sensitivity| ModerationRule { sensitivity: Some(sensitivity), ..rule(name, RuleKind::Profanity, action) };
    let flood = |name, kind, limit, seconds| ModerationRule {
        limit: Some(limit),
        window_seconds: Some(seconds),
        ..rule(name, kind, RuleAction::Block)
    };
    vec![
        language("Slurs and severe abuse", RuleAction::Block, RuleSensitivity::Low),
        language("Offensive language", RuleAction::Flag, RuleSensitivity::Medium),
        flood("Repeated messages", RuleKind::DuplicateFlood, 4, 30),
        flood("Too many mentions", RuleKind::MentionFlood, 25, 60),
    ]
}

pub fn rule(name: &str, kind: RuleKind, action: RuleAction) -> ModerationRule {
    ModerationRule {
        id: Some(RuleId(derive_cmid(&[b"default rule", name.as_bytes()]).0)),
        name: name.to_owned(),
        kind,
        action,
        enabled: true,
        reason: String::new(),
        values: Vec::new(),
        sensitivity: None,
        limit: None,
        window_seconds: None,
        timeout_seconds: None,
        exempt_users: Vec::new(),
        exempt_rooms: Vec::new(),
    }
}
