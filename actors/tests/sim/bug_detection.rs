//! Each injected bug must be detected within a few seeds, by one of the invariants listed here. A check that never fails proves nothing.

use crate::sim::ASSERTION;
use crate::sim::bugs::Bug;
use crate::sim::invariants::{
    Violation, acked, agreement, cmid_once, erased, fences, healed, lists, order, owners, pages, phantoms, seqs, subscribers, trimmed,
    watermark,
};

/// The number of seeds within which an injected bug must be detected.
const SEEDS: u64 = 200;

/// `run` runs the simulation that the bug is injected into.
pub fn assert_detected<S>(bug: Bug, seeds: u64, run: impl Fn(u64, Option<Bug>) -> Result<S, Violation>, invariants: &[&str]) {
    let caught = (0..seeds).find_map(|seed| run(seed, Some(bug)).err().map(|violation| (seed, violation)));
    let Some((seed, violation)) = caught else { panic!("{bug:?} was not caught within {seeds} seeds") };
    println!("{bug:?} at seed {seed}: {violation}");
    assert!(invariants.contains(&violation.invariant), "{bug:?} was caught at seed {seed}, but not by one of {invariants:?}: {violation}");
}

macro_rules! caught {
    (within $seeds:ident of $run:path: $($name:ident: $bug:ident by $($invariant:expr),*;)*) => {
        $(#[test] fn $name() { $crate::sim::bug_detection::assert_detected(Bug::$bug, $seeds, $run, &[$($invariant),*]); })*
    };
}
pub(crate) use caught;

caught! {
    within SEEDS of crate::sim::run:
    detects_a_store_that_checks_only_the_epoch: EpochOnly by cmid_once::NAME, seqs::NAME;
    detects_a_fence_that_covers_only_the_first_segment: NoFenceOnRoll by fences::NAME;
    detects_missing_deduplication_after_a_takeover: NoDedup by cmid_once::NAME;
    detects_an_ack_of_an_unknown_outcome: AckUnknown by acked::NAME, subscribers::NAME;
    detects_a_store_that_overwrites_blocks: PlainWrite by acked::NAME, subscribers::NAME, cmid_once::NAME, seqs::NAME, fences::NAME;
    detects_a_batch_rebuilt_under_the_same_id: RebuildBatch by acked::NAME, subscribers::NAME, seqs::NAME, cmid_once::NAME;
    detects_two_owners_with_one_epoch: SameEpoch by acked::NAME, subscribers::NAME, seqs::NAME, cmid_once::NAME;
    detects_an_ack_before_the_commit: AckAdmitted by acked::NAME;
    detects_serving_before_the_tail_is_replayed: ServeBeforeReplay by seqs::NAME, cmid_once::NAME, watermark::NAME;
    detects_a_watermark_raised_too_early: WatermarkEarly by watermark::NAME;
    detects_a_journal_trimmed_too_early: TrimEarly by trimmed::NAME;
    detects_deduplication_against_recent_events_only: RecentEventsOnly by cmid_once::NAME;
    detects_history_rows_without_stamps: NoTimestamps by erased::NAME;
    detects_a_retry_with_a_newer_head: ResendNewAfter by cmid_once::NAME;
    detects_an_erasure_that_drops_the_cmid: ErasureDropsCmid by cmid_once::NAME, subscribers::NAME, healed::NAME;
    detects_loading_history_before_the_tail: LoadHistoryFirst by seqs::NAME, cmid_once::NAME;
    detects_an_erasure_with_a_low_stamp: LowStamp by erased::NAME;
    // The room's next activation asserts that it admitted each event that it applies.
    detects_journaled_events_of_a_failed_room: SubmitAfterFailure by ASSERTION, acked::NAME, seqs::NAME, cmid_once::NAME;
    detects_a_restart_that_skips_its_broadcast: SilentRestart by subscribers::NAME, healed::NAME;
}

/// Also covers the invariants that no injected bug triggers first.
#[test]
fn every_invariant_has_its_own_name() {
    let mut names = [
        acked::NAME,
        agreement::NAME,
        cmid_once::NAME,
        erased::NAME,
        fences::NAME,
        healed::NAME,
        subscribers::NAME,
        lists::NAME,
        order::NAME,
        owners::NAME,
        pages::NAME,
        phantoms::NAME,
        seqs::NAME,
        trimmed::NAME,
        watermark::NAME,
    ];
    names.sort_unstable();
    assert!(names.windows(2).all(|pair| pair[0] != pair[1]));
}
