//! Compiles moderation rules and matches text against them.
//!
//! Matchers report *hits*: indexes into the rule list. All words and pattern prefixes share one automaton, and all domains one map,
//! so the cost of a message hardly depends on the number of rules.

mod compiled;
mod defaults;
mod floods;
mod links;
mod profanity;
#[cfg(test)]
mod tests;
mod text;
mod validate;

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, LazyLock};

use schema::ErrorCode;
use schema::error::RequestError;
use schema::rest::{ModerationRule, RuleKind};
use sha2::{Digest, Sha256};
use store::memory::{Bounds, Cache};
use tokio::sync::Semaphore;

pub(super) use self::compiled::SCOPE_BYTES_MAX;
pub use self::defaults::defaults;
use self::floods::Floods;
pub(super) use self::floods::{History, Post};
use self::links::Links;
use self::profanity::Profanity;
use self::text::{TextMatcher, normalize, without_formatting, without_ids};
pub(super) use self::validate::TIMEOUT_SECONDS_MAX;
use crate::platform::host::Meter;

/// The most work that a room does inline, as bytes of text times pattern complexity: a few milliseconds in the worst case.
const INLINE_WORK_MAX: usize = 400_000;
/// Estimates a listed domain or permitted word, with its place in a map.
const LISTED_VALUE_BYTES: usize = 200;

static COMPILATIONS: Semaphore = Semaphore::const_new(2);
static SCANS: Semaphore = Semaphore::const_new(2);
static NEXT_ID: AtomicU64 = AtomicU64::new(0);
/// The hits of texts that were scanned in the background, by rule set and SHA-256.
static SCANNED: LazyLock<Cache<(u64, [u8; 32]), Vec<usize>>> =
    LazyLock::new(|| Cache::new(Bounds::SMALL, |_, hits: &Vec<usize>| size_of_val(&hits[..])));

pub struct RuleSet {
    id: u64,
    /// Without their values, which the matchers have.
    rules: Vec<ModerationRule>,
    text: TextMatcher,
    links: Links,
    profanity: Profanity,
    pub(super) floods: Floods,
    heap_bytes: usize,
}

impl RuleSet {
    /// Errors: a sentence that names the invalid rule.
    pub fn compile(rules: Vec<ModerationRule>) -> Result<Self, String> {
        Self::compile_within(rules, usize::MAX)
    }

    fn compile_within(mut rules: Vec<ModerationRule>, bytes_max: usize) -> Result<Self, String> {
        validate::check(&rules)?;
        let text = TextMatcher::new(&rules, bytes_max)?;
        let links = Links::new(&rules)?;
        let profanity = Profanity::new(&rules);
        let floods = Floods::new(&rules);
        let heap_bytes = text.heap_bytes() + rules.iter().map(rule_bytes).sum::<usize>();
        rules.iter_mut().for_each(|rule| rule.values = Vec::new());
        Ok(Self { id: NEXT_ID.fetch_add(1, Ordering::Relaxed), rules, text, links, profanity, floods, heap_bytes })
    }

    /// `bytes_max` limits [`Self::compiled_bytes`].
    pub(super) async fn compile_in_background(rules: Vec<ModerationRule>, bytes_max: usize) -> Result<Arc<Self>, RequestError> {
        // Stored rules have no limit. They are compiled for everyone, and must not wait for the turn of the user who needs them first.
        let meter = if bytes_max == usize::MAX { Meter::default() } else { Meter::exclusive().await };
        let compiled = run_blocking(&COMPILATIONS, meter, move || Self::compile_within(rules, bytes_max)).await?;
        compiled.map(Arc::new).map_err(|detail| RequestError::new(ErrorCode::BadRequest, detail))
    }

    /// The size of the compiled patterns and word lists, which other scopes may share.
    pub(super) fn compiled_bytes(&self) -> usize {
        self.text.compiled_bytes()
    }

    /// The size of what it does not share.
    pub(super) fn heap_bytes(&self) -> usize {
        size_of::<Self>() + self.heap_bytes
    }

    /// The hits of every rule except the flood rules.
    pub fn scan(&self, text: &str) -> Vec<usize> {
        self.scan_within(text, usize::MAX).unwrap_or_default()
    }

    /// Like `scan`, but `None` if the text must go through `scan_in_background` first.
    pub(super) fn try_scan(&self, text: &str) -> Option<Vec<usize>> {
        self.scan_within(text, INLINE_WORK_MAX).or_else(|| SCANNED.get(&(self.id, digest(text))))
    }

    pub(super) async fn scan_in_background(self: Arc<Self>, text: String) -> Result<(), RequestError> {
        run_blocking(&SCANS, Meter::default(), move || SCANNED.insert((self.id, digest(&text)), self.scan(&text))).await
    }

    /// The rules behind the hits, in list order, without those that exempt the sender or the room.
    pub(super) fn applicable(&self, mut hits: Vec<usize>, post: &Post<'_>) -> Vec<&ModerationRule> {
        hits.sort_unstable();
        hits.dedup();
        let rules = hits.into_iter().map(|index| &self.rules[index]);
        rules.filter(|rule| !rule.exempt_users.contains(&post.user) && !rule.exempt_rooms.contains(&post.room)).collect()
    }

    fn scan_within(&self, text: &str, work_max: usize) -> Option<Vec<usize>> {
        let normalized = normalize(&without_ids(text));
        let mut hits = Vec::new();
        let may_block = work_max == usize::MAX;
        let remaining = work_max.checked_sub(self.profanity.complexity() * normalized.len())?;
        self.text.scan(&normalized, remaining / 2, may_block, &mut hits)?;
        if let Some(plain) = without_formatting(&normalized) {
            self.text.scan(&plain, remaining / 2, may_block, &mut hits)?;
        }
        self.profanity.scan(&normalized, &mut hits);
        self.links.scan(text, &mut hits);
        Some(hits)
    }
}

fn rule_bytes(rule: &ModerationRule) -> usize {
    let listed = if matches!(rule.kind, RuleKind::Words | RuleKind::Patterns) { 0 } else { validate::values(rule).count() };
    let exemptions = size_of_val(&rule.exempt_users[..]) + size_of_val(&rule.exempt_rooms[..]);
    size_of::<ModerationRule>() + rule.name.len() + rule.reason.len() + exemptions + listed * LISTED_VALUE_BYTES
}

fn digest(text: &str) -> [u8; 32] {
    Sha256::digest(text.as_bytes()).into()
}

/// Runs CPU-bound work off the runtime. The work holds its permit even if the caller stops waiting.
pub(super) async fn run_blocking<T: Send + 'static>(
    permits: &'static Semaphore,
    meter: Meter,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, RequestError> {
    let permit = permits.acquire().await;
    let task = tokio::task::spawn_blocking(move || {
        let _permit = permit;
        meter.measure(work)
    });
    task.await.map_err(|_| ErrorCode::Internal.into())
}
