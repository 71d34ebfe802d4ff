//! Loads a scope's settings in the form that enforcement needs.

use std::collections::HashMap;
use std::sync::Arc;

use schema::record::{ModerationItem, ModerationRow, Record};
use schema::rest::{PostingLimits, Sanction, SanctionKind, ServerSettings};
use schema::{RoomId, UserId};
use store::{Range, RecordsExt};
use uuid::Uuid;

use super::SERVER;
use super::rules::RuleSet;
use crate::platform::cache::Source;
use crate::platform::rows;
use crate::{Error, Host, now_ms};

const PAGE: usize = 500;

#[derive(Default)]
pub struct Scope {
    /// `None` if no rule is enabled.
    pub rules: Option<Arc<RuleSet>>,
    pub limits: HashMap<RoomId, PostingLimits>,
    /// By user and by channel or group.
    pub sanctions: HashMap<(UserId, Option<RoomId>), Sanction>,
    /// Set only in the server scope.
    pub message_requests: bool,
}

impl Scope {
    /// Whether the user is banned from this room in particular, rather than from the whole scope.
    pub fn bans_from_room(&self, user: UserId, room: RoomId) -> bool {
        self.sanctions.get(&(user, Some(room))).is_some_and(|sanction| sanction.kind == SanctionKind::Ban)
    }

    /// The longest of the sanctions that apply to the user in the room.
    pub fn sanction(&self, user: UserId, room: RoomId, now: u64) -> Option<&Sanction> {
        let applicable = [None, Some(room)].into_iter().filter_map(|channel| self.sanctions.get(&(user, channel)));
        applicable.filter(|sanction| ends_at(sanction) > now).max_by_key(|sanction| ends_at(sanction))
    }
}

pub fn ends_at(sanction: &Sanction) -> u64 {
    sanction.until.unwrap_or(u64::MAX)
}

pub struct Scopes {
    /// With the version of their row, so that a reload compiles only rules that changed.
    compiled: quick_cache::sync::Cache<Uuid, (u64, Arc<RuleSet>)>,
}

impl Default for Scopes {
    fn default() -> Self {
        Self { compiled: quick_cache::sync::Cache::new(Self::CAPACITY) }
    }
}

impl Source for Scopes {
    type Value = Scope;
    const TOPIC: &'static str = "moderation.scopes";
    const CAPACITY: usize = 50_000;
    const RELOAD_AFTER_MS: u64 = 60_000;

    async fn load(&self, host: &Host, id: Uuid) -> Result<Scope, Error> {
        let (mut scope, mut next) = (Scope::default(), Some(Vec::new()));
        scope.message_requests = id == SERVER.0 && rows::load(host, ServerSettings::default()).await?.message_requests;
        while let Some(from) = next {
            let rows = host.records().list::<ModerationRow>(Range::all(ModerationRow::rules_key(RoomId(id)), PAGE).from(from)).await?;
            next = rows.get(PAGE - 1).map(|(last, _)| [&last.key().sort[..], &[0]].concat());
            for (row, version) in rows {
                match row.item {
                    ModerationItem::Rules(mut rules) if rules.iter().any(|rule| rule.enabled) => {
                        rules.retain(|rule| rule.enabled);
                        let compiled = match self.compiled.get(&id) {
                            Some((known, compiled)) if known == version => compiled,
                            _ => RuleSet::compile_in_background(rules).await?,
                        };
                        self.compiled.insert(id, (version, compiled.clone()));
                        scope.rules = Some(compiled);
                    }
                    ModerationItem::Posting { channel, limits } if limits.announcement_only || limits.slow_mode_seconds > 0 => {
                        scope.limits.insert(channel, limits);
                    }
                    ModerationItem::Sanction(sanction) if ends_at(&sanction) > now_ms() => {
                        scope.sanctions.insert((sanction.user, sanction.channel), sanction);
                    }
                    ModerationItem::Rules(_) | ModerationItem::Posting { .. } | ModerationItem::Sanction(_) => {}
                }
            }
        }
        Ok(scope)
    }
}
