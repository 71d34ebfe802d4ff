//! Checks the fields and limits of a rule list. Each matcher checks the syntax of its own values.

use std::ops::RangeInclusive;

use schema::limits::REASON_BYTES_MAX;
use schema::rest::{ModerationRule, RuleAction, RuleKind};

use super::links::parse_domain;
use crate::platform::word_list;

pub(crate) const TIMEOUT_SECONDS_MAX: u32 = 28 * 24 * 3600;
const RULES_MAX: usize = 2_000;
const PROFANITY_RULES_MAX: usize = 10;
/// A scope's rules are one row.
const STORED_BYTES_MAX: usize = 900 << 10;
const NAME_CHARS_MAX: usize = 100;
const VALUE_BYTES_MAX: usize = 1_000;

pub fn check(rules: &[ModerationRule]) -> Result<(), String> {
    if rules.len() > RULES_MAX || schema::wire::to_msgpack(&rules).len() > STORED_BYTES_MAX {
        return Err(format!("a scope can have at most {RULES_MAX} rules, of {} KiB in total", STORED_BYTES_MAX >> 10));
    }
    if rules.iter().filter(|rule| rule.kind == RuleKind::Profanity).count() > PROFANITY_RULES_MAX {
        return Err(format!("a scope can have at most {PROFANITY_RULES_MAX} profanity rules"));
    }
    rules.iter().try_for_each(|rule| check_fields(rule).map_err(|problem| invalid(rule, &problem)))
}

pub fn invalid(rule: &ModerationRule, problem: &str) -> String {
    format!("rule \"{}\": {problem}", rule.name)
}

/// The rule's values without surrounding space and blank lines, which pasted lists often have.
pub fn values(rule: &ModerationRule) -> impl Iterator<Item = &str> {
    // A client may pass a whole file as one value. Only in a pattern can a line break be meant literally.
    let is_separator = |c: char| rule.kind != RuleKind::Patterns && matches!(c, '\n' | '\r' | '\u{85}' | '\u{2028}' | '\u{2029}');
    let lines = rule.values.iter().flat_map(move |value| value.split(is_separator));
    let lines = lines.map(|value| value.trim_start_matches('\u{feff}').trim()).filter(|value| !value.is_empty());
    lines.flat_map(|line| if is_splittable(rule.kind, line) { word_list::split(line).collect() } else { vec![line] })
}

fn is_splittable(kind: RuleKind, line: &str) -> bool {
    match kind {
        RuleKind::Patterns => false,
        // A saved URL may have a semicolon in its query. An invalid piece would make all of the scope's rules unusable.
        RuleKind::AllowedLinks | RuleKind::BlockedLinks => word_list::split(line).all(|piece| parse_domain(piece).is_some()),
        _ => true,
    }
}

fn check_fields(rule: &ModerationRule) -> Result<(), String> {
    if rule.name.trim().is_empty() || rule.name.chars().count() > NAME_CHARS_MAX {
        return Err(format!("`name` must have 1 to {NAME_CHARS_MAX} characters"));
    }
    if rule.reason.len() > REASON_BYTES_MAX {
        return Err(format!("`reason` must have at most {REASON_BYTES_MAX} bytes"));
    }
    if values(rule).any(|value| value.len() > VALUE_BYTES_MAX) {
        return Err(format!("each of `values` must have at most {VALUE_BYTES_MAX} bytes"));
    }
    if rule.action == RuleAction::Timeout {
        within("timeout_seconds", rule.timeout_seconds, 10..=TIMEOUT_SECONDS_MAX)?;
    }
    match rule.kind {
        RuleKind::DuplicateFlood | RuleKind::MentionFlood => {
            within("limit", rule.limit, 1..=100)?;
            within("window_seconds", rule.window_seconds, 1..=3600)
        }
        RuleKind::Words | RuleKind::Patterns | RuleKind::BlockedLinks if values(rule).next().is_none() => {
            Err("`values` must not be empty".to_owned())
        }
        _ => Ok(()),
    }
}

fn within(field: &str, value: Option<u32>, range: RangeInclusive<u32>) -> Result<(), String> {
    if value.is_some_and(|value| range.contains(&value)) {
        return Ok(());
    }
    Err(format!("`{field}` must be between {} and {}", range.start(), range.end()))
}
