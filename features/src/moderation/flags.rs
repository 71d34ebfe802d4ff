//! Files a report for each flagged text once it has committed. Posting does not wait, so a crash loses the flags in the queue.

use std::time::Duration;

use schema::id::RuleId;
use schema::timing::Backoff;
use schema::{Cmid, ErrorCode};
use tokio::sync::mpsc;

use super::{Reported, Reports, SERVER};
use crate::{Error, Host};

const QUEUED_MAX: usize = 10_000;
const ATTEMPTS: u32 = 16;

pub struct Flag {
    pub reported: Reported,
    pub rules: Vec<RuleId>,
    /// The seq and id of the event that matched. A profile has none.
    pub event: u64,
    pub cmid: Cmid,
}

pub struct Flags(mpsc::Sender<Flag>);

impl Flags {
    pub fn push(&self, flag: Flag) {
        if self.0.try_send(flag).is_err() {
            tracing::warn!("too many flagged messages are waiting; one was not reported");
        }
    }
}

/// The worker ends when the result is dropped.
pub fn start(host: Host, reports: Reports) -> Flags {
    let (sender, mut queue) = mpsc::channel::<Flag>(QUEUED_MAX);
    crate::task::spawn(async move {
        while let Some(flag) = queue.recv().await {
            for attempt in 1..=ATTEMPTS {
                match file(&host, &reports, &flag).await {
                    Err(error) if error.code == ErrorCode::Unavailable && attempt < ATTEMPTS => {
                        tokio::time::sleep(Backoff::new(Duration::from_millis(5), Duration::from_secs(2)).delay(attempt)).await;
                    }
                    Err(error) if error.code != ErrorCode::NotFound => {
                        tracing::warn!(room = %flag.reported.room, seq = flag.reported.seq, %error, "cannot report a flagged message");
                        break;
                    }
                    _ => break,
                }
            }
        }
    });
    Flags(sender)
}

/// Errors: `Unavailable` until the seq has committed, `NotFound` if another event took it or the message is deleted.
async fn file(host: &Host, reports: &Reports, flag: &Flag) -> Result<(), Error> {
    let Reported { scope, room, seq, .. } = flag.reported;
    if room != SERVER && host.room(room).await?.is_none_or(|view| view.head < flag.event) {
        return Err(ErrorCode::Unavailable.into());
    }
    if room != SERVER && host.event_unchecked(room, flag.event).await?.is_none_or(|event| event.cmid != flag.cmid) {
        return Err(ErrorCode::NotFound.into());
    }
    let reported = if seq > 0 { reports.message(scope, room, seq).await? } else { flag.reported.clone() };
    reports.file(reported, None, &flag.rules).await.map(drop)
}
