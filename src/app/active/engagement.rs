//! Supplies the active-user counts to the engagement summary.

use features::engagement::{ActiveCounts, ActiveUsers};
use features::personal::BoxFuture;
use schema::UserId;
use schema::record::ActiveDay;
use store::{Range, RecordsExt};

use super::days::{Seen, day_of, merge};
use super::sketch::Sketch;
use super::{ActiveUserTracker, ROWS_MAX};
use crate::admin::canary::is_canary;

impl ActiveUsers for ActiveUserTracker {
    fn counts(&self) -> BoxFuture<'_, Result<ActiveCounts, store::Error>> {
        Box::pin(async move {
            self.save().await;
            let rows = self.0.records.list::<ActiveDay>(Range::all(ActiveDay::partition(), ROWS_MAX)).await?;
            let hashed_by = self.hash(UserId::default());
            let own_rows = rows.iter().filter(|(row, _)| row.hashed_by == hashed_by);
            let days = own_rows.filter_map(|(row, _)| Some((row.day, Sketch::read(&row.registers)?.count()))).collect();
            let [_, week, month] = merge(&Seen::default(), rows, hashed_by, day_of(features::now_ms()))?.counts;
            Ok(ActiveCounts { days, week, month })
        })
    }

    fn is_synthetic(&self, user: UserId) -> bool {
        is_canary(user)
    }
}
