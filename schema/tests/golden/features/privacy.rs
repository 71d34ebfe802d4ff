//! Record samples for data export, erasure and retention.

use schema::record::*;
use schema::rest::{ErasureRequester, ErasureStage, ExportState};
use schema::{FileId, JobId};

use crate::golden::record::check;
use crate::golden::sample::*;

pub fn records() {
    let (user, room) = (ann(), room());
    check("author_span", &AuthorSpan { user, room, span: 3 });
    check("former_name", &FormerName { user, name: "Annie".into() });
    let file = Some(FileId(cmid().0));
    check("export", &ExportRow { user, requested_at: AT, state: ExportState::Ready, percent: 100, file, size: 4096, expires_at: AT + 1 });
    let erasure = ErasureRow {
        user,
        id: JobId(cmid().0),
        requested_by: ErasureRequester::ApiKey,
        requested_at: AT,
        finished_at: Some(AT + 1),
        stage: ErasureStage::Messages,
        cursor: Some((room, 3)),
        messages: 12,
        rooms_left: 2,
        rooms_handed_over: 1,
        erased: vec!["files".into()],
    };
    check("erasure", &erasure);
    check("room_floor", &RoomFloor { room, through: 260, ordinal: 202, seq: 300, at: AT });
    let (times, identities) = (vec![(259, AT), (260, AT + 1)], vec![(260, cmid(), Some(user))]);
    check("dropped_events", &DroppedEvents { room, chunk: 1, ordinal: 200, codes: vec![1, 2, 3, 6], times, identities });
    check(
        "dropped_requests",
        &DroppedRequests { room, chunk: 1, fingerprints: vec![DroppedRequests::fingerprint(cmid())], users: vec![user] },
    );
    check("floor_backfill", &FloorBackfill { finished_at: AT });
    let expired = vec![ExpiredRange { after: 4, after_ordinal: 2, seq: 9, ordinal: 6 }];
    check("expired_ranges", &ExpiredRanges { room, ranges: expired.clone() });
    let timers = vec![MessageTimer { seconds: 30, after: 4, after_ordinal: 2, through: Some(12), cursor: 9 }];
    let (max_age_s, pending) = (Some(86_400), Some((5, 9)));
    check("retention", &RetentionRow { room, max_age_s, cursor: 1, timers, pending, expired, revision: 1, due: AT, poll_until: AT + 1 });
}
