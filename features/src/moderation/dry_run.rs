//! Replays a room's history through rules without acting on it.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use schema::error::RequestError;
use schema::rest::{DryRunMatch, DryRunResult, DryRunRules, RuleAction};
use schema::{ErrorCode, Event, RoomId, UserId};
use tokio::sync::Semaphore;

use super::Moderation;
use super::rules::{History, Post, RuleSet, SCOPE_BYTES_MAX, run_blocking};
use crate::platform::host::Meter;

const SCANNED_MAX: u64 = 2_000;
const EXAMPLES_MAX: usize = 20;
const EXAMPLE_CHARS: usize = 500;
const TIME_LIMIT: Duration = Duration::from_secs(20);

static REPLAYS: Semaphore = Semaphore::const_new(1);

impl Moderation {
    pub async fn dry_run(&self, scope: RoomId, request: DryRunRules) -> Result<DryRunResult, RequestError> {
        let rules = match request.rules {
            Some(rules) => RuleSet::compile_in_background(rules, SCOPE_BYTES_MAX).await?,
            None => {
                let saved = self.settings.cache.read(scope.0).await?.rules;
                saved.ok_or_else(|| RequestError::new(ErrorCode::BadRequest, "this scope has no enabled rules; give `rules`"))?
            }
        };
        let (events, before) = self.events_before(request.room, request.before, SCANNED_MAX).await?;
        run_blocking(&REPLAYS, Meter::exclusive().await, move || replay(&rules, &events, before)).await?
    }
}

fn replay(rules: &RuleSet, events: &[Arc<Event>], before: Option<u64>) -> Result<DryRunResult, RequestError> {
    let mut result = DryRunResult { scanned: 0, blocked: 0, flagged: 0, matches: Vec::new(), evaluation_us: 0, before };
    let mut histories = HashMap::<UserId, History>::new();
    let started = Instant::now();
    // An import posts years of messages within seconds, which is not a flood.
    for post in events.iter().filter_map(|event| Post::of(event, event.sent_at())) {
        if started.elapsed() > TIME_LIMIT {
            return Err(RequestError::new(ErrorCode::BadRequest, "these rules are too slow to test; simplify their patterns"));
        }
        result.scanned += 1;
        let mut hits = rules.scan(post.text);
        let flood = rules.floods.is_active().then(|| (post.sample(), histories.entry(post.user).or_default()));
        if let Some((sample, history)) = &flood {
            rules.floods.scan(sample, history, &mut hits);
        }
        let rule = rules.applicable(hits, &post).into_iter().rev().max_by_key(|rule| rule.action);
        let is_blocked = rule.is_some_and(|rule| rule.action != RuleAction::Flag);
        if let Some((sample, history)) = flood.filter(|_| !is_blocked) {
            rules.floods.remember(sample, history);
        }
        let Some(rule) = rule else { continue };
        result.blocked += u32::from(is_blocked);
        result.flagged += u32::from(!is_blocked);
        if result.matches.len() < EXAMPLES_MAX {
            let text = post.text.chars().take(EXAMPLE_CHARS).collect();
            result.matches.push(DryRunMatch { seq: post.seq, user: post.user, text, rule_name: rule.name.clone(), action: rule.action });
        }
    }
    Ok(DryRunResult { evaluation_us: started.elapsed().as_micros() as u64, ..result })
}
