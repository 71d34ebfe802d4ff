//! Pure. The deadline of a group of one slot's subscriptions. Request IDs only rise, so one ID separates the overdue requests from the
//! newer ones, and no room needs a timer. A group is examined only while it has recent requests or its owner has no link.

use cluster::NodeId;

use crate::routing::{REQUEST_DEADLINE, STALL_SECONDS};

const RESEND_SECONDS: u32 = REQUEST_DEADLINE.as_secs() as u32;
/// A stall is reported again at this interval, for clients that subscribed later or were too slow to get the notice.
const REPORT_SECONDS: u32 = 30;
/// While either node is late, only one in this many seconds counts. Repetitions, and the history requests that follow `behind`, would
/// make it later.
const LATE_SLOWDOWN: u32 = 6;
const _: () = assert!(RESEND_SECONDS.is_multiple_of(STALL_SECONDS) && REPORT_SECONDS.is_multiple_of(STALL_SECONDS));

#[derive(Debug, Default)]
pub(crate) struct Deadline {
    /// The recipient of the latest request.
    owner: Option<NodeId>,
    has_new_request: bool,
    unlinked_seconds: u32,
    wait: Option<Wait>,
}

#[derive(Debug)]
struct Wait {
    /// Counts ticks, so a pause of this process counts as one second.
    seconds: u32,
    uncounted_ticks: u32,
    last_request: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OwnerState {
    Linked,
    /// Linked, but load on either side can explain a slow response.
    Late,
    Unlinked,
}

/// A subscription is stalled if its owner has no link, or if a request up to `last_request` is unconfirmed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Check {
    pub last_request: u64,
    /// Tell the clients of stalled rooms that they are behind.
    pub must_report: bool,
    /// Repeat the unconfirmed requests. An owner may give up on one without a response.
    pub must_resend: bool,
}

/// The result of a `Check`, from best to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Found {
    NoSubscription,
    NoStall,
    Stall,
}

impl Deadline {
    pub fn on_request(&mut self, owner: NodeId) {
        self.owner = Some(owner);
        self.has_new_request = true;
    }

    /// Must be called once a second, with the newest request ID of the node.
    pub fn tick(&mut self, last_request: u64, state_of: impl FnOnce(NodeId) -> OwnerState) -> Option<Check> {
        let owner = state_of(self.owner?);
        self.unlinked_seconds = if owner == OwnerState::Unlinked { self.unlinked_seconds + 1 } else { 0 };
        let Some(wait) = &mut self.wait else {
            if std::mem::take(&mut self.has_new_request) || owner == OwnerState::Unlinked {
                self.wait = Some(Wait { seconds: 0, uncounted_ticks: 0, last_request });
            }
            return None;
        };
        if owner == OwnerState::Late {
            wait.uncounted_ticks += 1;
            if !wait.uncounted_ticks.is_multiple_of(LATE_SLOWDOWN) {
                return None;
            }
        }
        wait.seconds += 1;
        let stalled_seconds = if owner == OwnerState::Unlinked { self.unlinked_seconds } else { wait.seconds };
        let check = Check {
            last_request: wait.last_request,
            must_report: stalled_seconds % REPORT_SECONDS == STALL_SECONDS,
            must_resend: wait.seconds.is_multiple_of(RESEND_SECONDS),
        };
        if check.must_resend {
            wait.last_request = last_request;
        }
        (check.must_report || wait.seconds.is_multiple_of(STALL_SECONDS)).then_some(check)
    }

    /// No request may come between the check and this call.
    pub fn on_checked(&mut self, found: Found) {
        match found {
            Found::NoSubscription => *self = Self::default(),
            Found::NoStall => self.wait = None,
            Found::Stall => {}
        }
    }
}
