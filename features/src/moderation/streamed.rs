//! Applies the content rules to text that members see before it is posted.

use schema::rest::RuleAction;
use schema::{RoomId, UserId};

use super::{Moderation, SERVER};
use crate::Error;

impl Moderation {
    /// Whether no content rule would refuse the text. It has no side effects.
    pub(crate) async fn allows_text(&self, user: UserId, room: RoomId, text: &str) -> Result<bool, Error> {
        let workspace = self.tenants.of_room(room).await?;
        for id in workspace.into_iter().chain([SERVER]) {
            let scope = self.settings.cache.get(id.0).await?;
            let Some(rules) = &scope.rules else { continue };
            let mut hits = rules.try_scan(text);
            if hits.is_none() {
                rules.clone().scan_in_background(text.to_owned()).await?;
                hits = rules.try_scan(text);
            }
            if hits.is_none_or(|hits| rules.applicable_to(hits, user, room).iter().any(|rule| rule.action != RuleAction::Flag)) {
                return Ok(false);
            }
        }
        Ok(true)
    }
}
