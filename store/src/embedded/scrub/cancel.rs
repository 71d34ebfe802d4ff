//! Cancels a scrub's compaction when the store closes, so that a shutdown does not wait for it.
//!
//! A compaction filter that returns an error makes fjall keep the input tables. The next start deletes the partial output.

use std::cell::RefCell;
use std::io::ErrorKind;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use fjall::compaction::filter::{CompactionFilter, CompactionFilterResult, Context, Factory, ItemAccessor, Verdict};

use crate::embedded::disk::Space;

thread_local! {
    /// Never set on fjall's workers, where an error would poison the database.
    static WATCHED: RefCell<Option<Arc<Space>>> = const { RefCell::new(None) };
}

/// A compaction that `compact` runs on this thread fails once `space.is_closing` is set.
pub(crate) fn when_closing<T>(space: &Arc<Space>, compact: impl FnOnce() -> T) -> T {
    WATCHED.set(Some(space.clone()));
    let result = compact();
    WATCHED.set(None);
    result
}

pub(crate) fn filter_factory(_keyspace: &str) -> Option<Arc<dyn Factory>> {
    Some(Arc::new(CancelFactory))
}

struct CancelFactory;

impl Factory for CancelFactory {
    fn name(&self) -> &str {
        "cancel"
    }

    fn make_filter(&self, _: &Context) -> Box<dyn CompactionFilter> {
        Box::new(CancelFilter(WATCHED.with_borrow(Clone::clone)))
    }
}

struct CancelFilter(Option<Arc<Space>>);

impl CompactionFilter for CancelFilter {
    fn filter_item(&mut self, _: ItemAccessor<'_>, _: &Context) -> CompactionFilterResult {
        match &self.0 {
            Some(space) if space.is_closing.load(Ordering::Relaxed) => {
                Err(std::io::Error::new(ErrorKind::Interrupted, "the store was closed during the compaction").into())
            }
            _ => Ok(Verdict::Keep),
        }
    }
}
