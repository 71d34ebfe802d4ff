//! Compiles moderation rules and matches text against them.
//!
//! Matchers report *hits*: indexes into the rule list. All words and pattern prefixes share one automaton, and all domains one map,
//! so the cost of a message hardly depends on the number of rules.

mod defaults;
mod floods;
mod links;
mod profanity;
#[cfg(test)]
mod tests;
mod text;
mod validate;

use std::sync::Arc;

use quick_cache::sync::Cache;
use schema::ErrorCode;
use schema::rest::ModerationRule;
use sha2::{Digest, Sha256};
use tokio::sync::Semaphore;

pub use self::defaults::defaults;
use self::floods::Floods;
pub(super) use self::floods::{History, Post};
use self::links::Links;
use self::profanity::Profanity;
use self::text::{TextMatcher, normalize, without_formatting, without_ids};
pub(super) use self::validate::TIMEOUT_SECONDS_MAX;
use crate::Error;

/// The most work that a room does inline, as bytes of text times pattern complexity: a few milliseconds in the worst case.
const INLINE_WORK_MAX: usize = 400_000;
const BACKGROUND_RESULTS: usize = 4_096;

static COMPILATIONS: Semaphore = Semaphore::const_new(2);
static SCANS: Semaphore = Semaphore::const_new(2);

pub struct RuleSet {
    rules: Vec<ModerationRule>,
    text: TextMatcher,
    links: Links,
    profanity: Profanity,
    pub(super) floods: Floods,
    /// The hits of expensive texts, by their SHA-256.
    scanned: Cache<[u8; 32], Vec<usize>>,
}

impl RuleSet {
    /// Errors: a sentence that names the invalid rule.
    pub fn compile(rules: Vec<ModerationRule>) -> Result<Self, String> {
        validate::check(&rules)?;
        let (text, links) = (TextMatcher::new(&rules)?, Links::new(&rules)?);
        let (profanity, floods) = (Profanity::new(&rules), Floods::new(&rules));
        Ok(Self { rules, text, links, profanity, floods, scanned: Cache::new(BACKGROUND_RESULTS) })
    }

    pub(super) async fn compile_in_background(rules: Vec<ModerationRule>) -> Result<Arc<Self>, Error> {
        let compiled = run_blocking(&COMPILATIONS, move || Self::compile(rules)).await?;
        compiled.map(Arc::new).map_err(|detail| Error::new(ErrorCode::BadRequest, detail))
    }

    /// The hits of every rule except the flood rules.
    pub fn scan(&self, text: &str) -> Vec<usize> {
        self.scan_within(text, usize::MAX).unwrap_or_default()
    }

    /// Like `scan`, but `None` if the text must go through `scan_in_background` first.
    pub(super) fn try_scan(&self, text: &str) -> Option<Vec<usize>> {
        self.scan_within(text, INLINE_WORK_MAX).or_else(|| self.scanned.get(&digest(text)))
    }

    pub(super) async fn scan_in_background(self: Arc<Self>, text: String) -> Result<(), Error> {
        run_blocking(&SCANS, move || self.scanned.insert(digest(&text), self.scan(&text))).await
    }

    /// The rules behind the hits, in list order, without those that exempt the sender or the room.
    pub(super) fn applicable(&self, mut hits: Vec<usize>, post: &Post<'_>) -> Vec<&ModerationRule> {
        hits.sort_unstable();
        hits.dedup();
        let rules = hits.into_iter().map(|index| &self.rules[index]);
        rules.filter(|rule| !rule.exempt_users.contains(&post.user) && !rule.exempt_rooms.contains(&post.room)).collect()
    }

    fn scan_within(&self, text: &str, work_max: usize) -> Option<Vec<usize>> {
        let (normalized, mut hits) = (normalize(&without_ids(text)), Vec::new());
        let remaining = work_max.checked_sub(self.profanity.complexity() * normalized.len())?;
        self.text.scan(&normalized, remaining / 2, &mut hits)?;
        if let Some(plain) = without_formatting(&normalized) {
            self.text.scan(&plain, remaining / 2, &mut hits)?;
        }
        self.profanity.scan(&normalized, &mut hits);
        self.links.scan(text, &mut hits);
        Some(hits)
    }
}

fn digest(text: &str) -> [u8; 32] {
    Sha256::digest(text.as_bytes()).into()
}

/// Runs CPU-bound work off the runtime. The work holds its permit even if the caller stops waiting.
pub(super) async fn run_blocking<T: Send + 'static>(
    permits: &'static Semaphore,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Error> {
    let permit = permits.acquire().await;
    let task = tokio::task::spawn_blocking(move || {
        let _permit = permit;
        work()
    });
    task.await.map_err(|_| ErrorCode::Internal.into())
}
