//! Removes the text of events other than messages from the projections. Messages are removed by deleting them.

use std::collections::BTreeSet;

use schema::record::{Annotation, ERASURE_STAMP, HistoryRow, Record, SettingsRow};
use schema::{Event, EventBody, RoomId};
use store::Write;

use super::Reader;

impl Reader {
    /// Stores the second event of each pair in place of the first. The writes win over any later projection of the original.
    pub async fn redact(&self, replacements: Vec<(&Event, Event)>) -> Result<(), store::Error> {
        let rooms: BTreeSet<RoomId> = replacements.iter().map(|(original, _)| original.room).collect();
        let mut writes = Vec::new();
        for (original, redacted) in replacements {
            let stamp = ERASURE_STAMP + original.seq;
            match (&original.body, &redacted.body) {
                (EventBody::React { .. }, _) => {
                    writes.push(Write::delete(Annotation(original.clone()).key(), stamp));
                    // The key that release 0.2.0 used contains the text, and a tombstone would store it: delete it only if the row exists.
                    if let Some((target, what)) = original.annotation_key() {
                        let row = self.env.records.get(Annotation::key_of(original.room, target, &what)).await?;
                        writes.extend(row.map(|row| Write::delete(row.key, stamp)));
                    }
                }
                (_, EventBody::Delete { .. }) => writes.push(Write::put(&Annotation(redacted.clone()), stamp)),
                (_, EventBody::Created { settings, .. } | EventBody::Settings(settings)) => {
                    writes.push(Write::put(&SettingsRow { room: original.room, settings: settings.clone() }, stamp));
                }
                _ => {}
            }
            writes.push(Write::put(&HistoryRow(redacted), stamp));
        }
        if writes.is_empty() {
            return Ok(());
        }
        self.env.records.put_many(writes).await?;
        for room in rooms {
            self.cache.invalidate_pages(room);
            self.tallies.invalidate(room);
        }
        self.env.records.sync().await
    }
}
