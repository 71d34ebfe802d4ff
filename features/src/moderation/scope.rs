//! Loads a scope's settings in the form that enforcement needs.

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use schema::RoomId;
use schema::authz::Denials;
use schema::error::RequestError;
use schema::record::{ModerationItem, ModerationRow, Record};
use schema::rest::{ModerationRule, ServerSettings};
use store::memory::Bounds;
use store::{Range, RecordsExt};
use uuid::Uuid;

use super::SERVER;
use super::rules::RuleSet;
use super::scope_items::{ScopeItems, ends_at, is_limiting};
use super::viewer_bans::end_banned_viewers;
use crate::platform::cache::{Cache, Source};
use crate::platform::rows;
use crate::{Host, now_ms, tenants};

const PAGE: usize = 500;

#[derive(Default)]
pub struct Scope {
    /// `None` if no rule is enabled.
    pub rules: Option<Arc<RuleSet>>,
    pub items: Arc<ScopeItems>,
    /// By name.
    pub room_types: HashMap<String, Denials>,
    /// Set only in the server scope.
    pub message_requests: bool,
    /// Set only in the scope of a tenant.
    pub is_suspended: bool,
}

#[derive(Default)]
pub(crate) struct Scopes {
    /// Every copy of a scope's items, whether it is cached or still being loaded.
    copies: Mutex<HashMap<Uuid, Vec<Weak<ScopeItems>>>>,
    /// The rules of the cached scopes with the version of their row, so that a reload builds only rules that changed.
    rules: Mutex<HashMap<Uuid, (u64, Weak<RuleSet>)>>,
}

impl Scopes {
    /// The argument of `Cache::update` for a stored sanction or posting limit.
    pub fn change(row: &ModerationRow, version: u64) -> Option<String> {
        serde_json::to_string(&(row, version)).ok()
    }

    async fn rule_set(&self, id: Uuid, version: u64, rules: Vec<ModerationRule>) -> Result<Arc<RuleSet>, RequestError> {
        let known = self.rules.lock().get(&id).filter(|(known, _)| *known == version).and_then(|(_, set)| set.upgrade());
        if let Some(known) = known {
            return Ok(known);
        }
        let set = RuleSet::compile_in_background(rules, usize::MAX).await?;
        let mut sets = self.rules.lock();
        if sets.len() >= sets.capacity() {
            sets.retain(|_, (_, set)| set.strong_count() > 0);
        }
        sets.insert(id, (version, Arc::downgrade(&set)));
        Ok(set)
    }

    fn track(&self, id: Uuid, items: &Arc<ScopeItems>) {
        let mut copies = self.copies.lock();
        if copies.len() >= copies.capacity() {
            copies.retain(|_, copies| copies.iter().any(|copy| copy.strong_count() > 0));
        }
        let copies = copies.entry(id).or_default();
        copies.retain(|copy| copy.strong_count() > 0);
        copies.push(Arc::downgrade(items));
    }
}

impl Source for Scopes {
    type Value = Scope;
    const TOPIC: &'static str = "moderation.scopes";
    /// One shard, because a scope can take megabytes.
    const BOUNDS: Bounds = Bounds { bytes_min: 16 << 20, bytes_max: 256 << 20, shards: 1 };
    const RELOAD_AFTER_MS: u64 = 60_000;

    fn heap_bytes(scope: &Scope) -> usize {
        let rules = scope.rules.as_ref().map_or(0, |rules| rules.heap_bytes());
        rules + scope.items.heap_bytes() + scope.room_types.capacity() * size_of::<(String, Denials)>()
    }

    fn apply(&self, change: &str) -> bool {
        let Ok((row, version)) = serde_json::from_str::<(ModerationRow, u64)>(change) else { return false };
        let copies = self.copies.lock();
        copies.get(&row.scope.0).into_iter().flatten().filter_map(Weak::upgrade).for_each(|items| items.set(row.item.clone(), version));
        true
    }

    fn revalidated(cache: Arc<Cache<Self>>, host: Host) -> BoxFuture<'static, Result<(), RequestError>> {
        Box::pin(async move { end_banned_viewers(&cache, &host).await })
    }

    async fn load(&self, host: &Host, id: Uuid) -> Result<Scope, RequestError> {
        let mut scope = Scope::default();
        let mut next = Some(Vec::new());
        // Before the first read, so that each change is either read or applied.
        self.track(id, &scope.items);
        scope.message_requests = id == SERVER.0 && rows::load(host, ServerSettings::default()).await?.message_requests;
        scope.room_types = super::room_types::load_scope(host, RoomId(id)).await?;
        scope.is_suspended = id != SERVER.0 && tenants::is_suspended(host, RoomId(id)).await?;
        while let Some(from) = next {
            let rows = host.records().list::<ModerationRow>(Range::all(ModerationRow::rules_key(RoomId(id)), PAGE).from(from)).await?;
            next = rows.get(PAGE - 1).map(|(last, _)| [&last.key().sort[..], &[0]].concat());
            for (row, version) in rows {
                match row.item {
                    ModerationItem::Rules(mut rules) if rules.iter().any(|rule| rule.enabled) => {
                        rules.retain(|rule| rule.enabled);
                        scope.rules = Some(self.rule_set(id, version, rules).await?);
                    }
                    ModerationItem::Posting { ref limits, .. } if is_limiting(limits) => scope.items.set(row.item, version),
                    ModerationItem::Sanction(ref sanction) if ends_at(sanction) > now_ms() => scope.items.set(row.item, version),
                    ModerationItem::Rules(_) | ModerationItem::Posting { .. } | ModerationItem::Sanction(_) => {}
                }
            }
        }
        Ok(scope)
    }
}
