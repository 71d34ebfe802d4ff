//! The conformance suite: one named check per guarantee of a backend. `store::conformance!(name, subject)` generates a test module that
//! runs each check on a fresh subject. The checks use only `Journal` and `Records`; backend-specific behaviour is tested with its backend.
//!
//! `hubbub schema verify --deep` prints the names of the journal and record checks, also as JSON, so those names must stay stable.

pub mod ephemeral;
mod isolated;
pub mod journal;
pub mod records;

use std::future::Future;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

pub use self::isolated::Isolated;
use crate::{Journal, Records};

/// A store under test, together with its data.
pub trait Subject: Send + 'static {
    type Store: Journal + Records;
    fn store(&self) -> Arc<Self::Store>;
    /// Simulates a clean shutdown and a restart on the same data. The caller must have dropped all references to the old store.
    fn reopen(&mut self);
}

/// Runs a check on its own runtime with two worker threads.
pub fn run(check: impl Future<Output = ()>) {
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().expect("a runtime starts");
    runtime.block_on(check);
}

/// Starts a call and drops it before the response, which is how a timeout looks to the caller.
pub(crate) fn lose_response<T>(call: impl Future<Output = T>) -> Poll<T> {
    pin!(call).poll(&mut Context::from_waker(Waker::noop()))
}

#[macro_export]
macro_rules! conformance {
    ($name:ident, $subject:expr) => {
        mod $name {
            #[allow(unused_imports)]
            use super::*;
            $crate::conformance!(@all each $subject);
        }
    };
    (@all $mode:ident $subject:expr) => {
        $crate::conformance!(@$mode $subject; journal:
            new_slot_is_fenced_at_head_zero,
            a_fence_below_the_current_epoch_is_stale,
            the_current_epoch_may_be_fenced_again,
            an_append_before_any_fence_is_refused,
            an_append_writes_the_block_after_its_head,
            a_stale_epoch_append_is_refused,
            an_epoch_that_was_not_fenced_is_refused,
            an_append_below_the_head_is_refused,
            an_append_beyond_the_head_is_refused,
            identical_retry_reports_applied,
            identical_retry_after_takeover_reports_applied,
            a_batch_is_not_taken_twice_in_a_row,
            retried_unknown_append_is_applied_once,
            a_refused_append_leaves_nothing,
            competing_owners_lose_and_duplicate_nothing,
            slots_are_independent,
            all_slots_append_at_once,
            the_largest_block_is_taken_whole,
            blocks_are_read_in_order_up_to_the_limit,
            trim_drops_whole_sealed_segments_only,
            slot_trimmed_to_its_head_continues_from_it,
            a_trim_makes_the_watermark_before_it_durable,
            reopening_keeps_every_acknowledged_block,
            a_zombie_of_before_a_restart_stays_out,
            every_start_has_a_higher_grant
        );
        $crate::conformance!(@$mode $subject; records:
            an_absent_row_is_none,
            the_higher_stamp_wins_in_both_orders,
            a_late_lower_stamp_changes_nothing,
            a_delete_wins_a_tie_in_both_orders,
            a_deleted_row_comes_back_only_above_its_stamp,
            repeating_a_batch_changes_nothing,
            a_batch_that_names_a_row_twice_keeps_the_higher_stamp,
            a_maximum_only_rises,
            maximums_in_one_call_only_rise,
            absent_is_put_once,
            a_version_must_match,
            any_is_put_over_everything,
            a_deleted_conditional_row_is_absent,
            one_of_many_at_once_wins_a_name,
            a_scan_is_in_the_order_of_sort_keys,
            a_scan_keeps_to_its_bounds,
            a_scan_from_the_newest_end_keeps_to_its_bounds,
            deleted_rows_do_not_count_in_a_scan,
            a_scan_crosses_a_thousand_deleted_rows,
            several_scans_at_once_are_answered_in_their_order,
            partitions_do_not_leak_into_each_other,
            tables_do_not_leak_into_each_other,
            a_row_without_a_sort_key_is_found,
            a_row_that_is_too_large_is_refused_whole,
            reopening_keeps_what_was_synced,
            reopening_keeps_conditional_rows_without_a_sync
        );
    };
    (@run $runner:expr; $kind:ident: $($check:ident),+) => {
        $($runner.run(stringify!($check), $crate::conformance::$kind::$check);)+
    };
    (@each $subject:expr; $kind:ident: $($check:ident),+) => {
        $(#[test]
        fn $check() {
            $crate::conformance::run($crate::conformance::$kind::$check($subject));
        })+
    };
}
