//! Property test: fences, appends and trims that share groups, in any order, leave the expected journals after restarts and restores.

use futures_util::FutureExt;
use futures_util::future::join_all;
use proptest::prelude::*;
use schema::limits::SEGMENT_BLOCKS_MAX;
use store::StoreFuture;

use super::*;

const SLOTS: usize = 2;

#[derive(Clone, Copy, Debug)]
enum Call {
    Fence,
    Append { count: u64 },
    Trim { behind: u64 },
}

#[derive(Clone, Debug)]
enum Step {
    /// The calls are queued without waiting for their results.
    Calls(Vec<(usize, Call)>),
    Reopen,
    Restore,
}

fn step() -> impl Strategy<Value = Step> {
    let call = prop_oneof![
        Just(Call::Fence),
        (1..400_u64).prop_map(|count| Call::Append { count }),
        (0..100_u64).prop_map(|behind| Call::Trim { behind }),
    ];
    prop_oneof![6 => prop::collection::vec((0..SLOTS, call), 1..8).prop_map(Step::Calls), 2 => Just(Step::Reopen), 1 => Just(Step::Restore)]
}

#[derive(Clone, Copy, Default)]
struct Model {
    epoch: u64,
    head: u64,
    trimmed: u64,
}

async fn run_calls(store: &Embedded, models: &mut [Model; SLOTS], calls: Vec<(usize, Call)>) {
    let acked = *models;
    let mut results: Vec<StoreFuture<'_, ()>> = Vec::new();
    for (index, call) in calls {
        let (slot, model) = (SlotId(index as u16), &mut models[index]);
        if model.epoch == 0 || matches!(call, Call::Fence) {
            model.epoch += 1;
            let head = model.head;
            results.push(Box::pin(store.fence(slot, model.epoch).map(move |fenced| assert_eq!(fenced, Ok(Fenced::Ok { head })))));
        }
        match call {
            Call::Fence => {}
            Call::Append { count } => {
                for _ in 0..count {
                    model.head += 1;
                    let appended = store.append(append(slot, model.epoch, model.head, 100));
                    results.push(Box::pin(appended.map(|appended| assert_eq!(appended, Ok(Appended::Applied)))));
                }
            }
            Call::Trim { behind } => {
                let upto = acked[index].head.saturating_sub(behind);
                model.trimmed = model.trimmed.max(upto - upto % SEGMENT_BLOCKS_MAX);
                results.push(Box::pin(store.trim(slot, upto).map(Result::unwrap)));
            }
        }
    }
    // The runtime's budget would interrupt the first polls, which queue the calls in order.
    tokio::task::coop::unconstrained(join_all(results)).await;
}

async fn run_steps(steps: Vec<Step>) {
    let mut folder = tempfile::tempdir().unwrap();
    let (mut store, mut models) = (open(folder.path()), [Model::default(); SLOTS]);
    for step in steps.into_iter().chain([Step::Reopen]) {
        match step {
            Step::Calls(calls) => run_calls(&store, &mut models, calls).await,
            Step::Reopen => {
                drop(store);
                store = open(folder.path());
            }
            Step::Restore => {
                let copy = tempfile::tempdir().unwrap();
                store = restored(&store, copy.path()).await;
                folder = copy;
            }
        }
        for (slot, model) in (0..).map(SlotId).zip(models) {
            assert_blocks(&store, slot, model.trimmed + 1..=model.head).await;
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 10, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn journals_match_the_model(steps in prop::collection::vec(step(), 8..20)) {
        tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(run_steps(steps));
    }
}
