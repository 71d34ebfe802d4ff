//! Each injected cluster bug must be detected within a few seeds, by one of the invariants listed here.

use crate::sim::bug_detection::caught;
use crate::sim::bugs::Bug;
use crate::sim::invariants::{acked, agreement, cmid_once, fences, healed, owners, phantoms, seqs, subscribers, watermark};

/// Some bugs appear only when a partition, a pause and a move coincide.
const SEEDS: u64 = 400;

caught! {
    within SEEDS of super::run:
    detects_an_unchecked_epoch_after_a_handover: EpochUnchecked by fences::NAME, owners::NAME;
    detects_a_subscription_lost_in_a_move: SubscriberLost by healed::NAME;
    detects_resubscribing_without_filling_the_gap: NoGapFill by subscribers::NAME, healed::NAME;
    detects_a_subscriber_that_broadcasts_across_gaps: GapBroadcast by subscribers::NAME, healed::NAME;
    detects_two_owners_after_a_partition_heals: TwoOwners by owners::NAME, agreement::NAME;
    detects_a_forward_resent_with_a_new_cmid: NewCmid by phantoms::NAME;
    detects_an_ignored_begin_message: BeginIgnored by healed::NAME;
    detects_a_room_that_never_catches_up: NeverCaughtUp by healed::NAME;
    detects_a_stale_slot_restart: StaleRestart by healed::NAME;
    detects_a_subscribe_request_that_is_never_retried: NoSubscribeRetry by healed::NAME;
    // If no block follows the handover, the stored watermark never passes the skipped blocks, which only `healed` sees.
    detects_a_handover_with_too_high_a_watermark:
        HandoverWatermarkTooHigh by watermark::NAME, seqs::NAME, acked::NAME, cmid_once::NAME, healed::NAME;
}
