//! Each user's turns and work budget, on a paused clock.

use std::future::pending;
use std::pin::pin;
use std::time::Duration;

use actors::work::Meter;
use futures_util::FutureExt;
use futures_util::future::join_all;
use hubbub_http::{Demand, Turn, WorkLimits};
use schema::UserId;
use schema::routes::ROUTES;
use tokio::time::{Instant, sleep};

const ADA: UserId = UserId::from_bytes([1; 16]);
const BEN: UserId = UserId::from_bytes([2; 16]);

fn limits() -> WorkLimits {
    WorkLimits::new(120)
}

fn demand(operation: &str) -> Demand {
    Demand::of(ROUTES.iter().find(|route| route.name == operation).unwrap(), false).unwrap()
}

fn start_at_once(limits: &WorkLimits, user: UserId, operation: &str) -> Option<Turn> {
    limits.admit(user, demand(operation)).now_or_never().map(Result::unwrap)
}

async fn overdraw(limits: &WorkLimits, operation: &str) {
    let work = pin!(async { Meter::current().charge(Duration::from_secs(3_600)) });
    start_at_once(limits, ADA, operation).unwrap().run(work).await;
}

#[tokio::test(start_paused = true)]
async fn four_requests_of_a_user_run_at_once_and_the_queue_behind_them_is_bounded() {
    let limits = limits();
    let mut running: Vec<_> = (0..4).map(|_| start_at_once(&limits, ADA, "room").unwrap()).collect();
    let mut queued: Vec<_> = (0..1_024).map(|_| limits.admit(ADA, Demand::SOCKET_READ).boxed()).collect();
    assert!(queued.iter_mut().all(|request| request.now_or_never().is_none()));
    assert!(limits.admit(ADA, demand("room")).await.is_err());
    assert!(start_at_once(&limits, BEN, "room").is_some());
    running.pop();
    assert!(queued.remove(0).await.is_ok());
}

#[tokio::test(start_paused = true)]
async fn waiting_is_not_work_and_holds_up_no_request_for_long() {
    let limits = limits();
    let started = Instant::now();
    let long_poll = async |_| limits.admit(ADA, demand("deviceInbox")).await.unwrap().run(pin!(sleep(Duration::from_secs(25)))).await;
    join_all((0..500).map(long_poll)).await;
    assert!(started.elapsed() < Duration::from_secs(31));
    assert!(start_at_once(&limits, ADA, "room").is_some());
}

#[tokio::test(start_paused = true)]
async fn work_delays_only_that_users_budget_and_makes_their_requests_run_alone() {
    let limits = limits();
    overdraw(&limits, "stateHash").await;
    assert!(start_at_once(&limits, BEN, "room").is_some() && start_at_once(&limits, ADA, "post").is_some());
    assert!(start_at_once(&limits, ADA, "search").is_none());
    let started = Instant::now();
    let alone = limits.admit(ADA, demand("room")).await.unwrap();
    assert_eq!(started.elapsed().as_secs(), 5);
    assert!(start_at_once(&limits, ADA, "post").is_none());
    drop(alone);
    sleep(Duration::from_secs(60)).await;
    assert!([(); 4].map(|()| start_at_once(&limits, ADA, "room")).iter().all(Option::is_some));
}

#[tokio::test(start_paused = true)]
async fn too_many_cheap_requests_are_refused_over_rest_and_delayed_on_a_socket() {
    let limits = limits();
    for _ in 0..5_000 {
        limits.admit(ADA, demand("room")).await.unwrap();
    }
    assert_eq!(limits.admit(ADA, demand("room")).await.err(), Some(5));
    assert!(limits.admit(ADA, Demand::SOCKET_READ).await.is_ok());
}

#[tokio::test(start_paused = true)]
async fn the_parts_of_a_batch_run_in_its_turn() {
    let limits = limits();
    overdraw(&limits, "reauthenticate").await;
    let part = pin!(async { start_at_once(&limits, ADA, "users").is_some() });
    assert!(start_at_once(&limits, ADA, "readBatch").unwrap().run(part).await);
}

#[tokio::test(start_paused = true)]
async fn work_in_a_pool_delays_only_further_work_there() {
    let limits = limits();
    let decode = async || Meter::exclusive().await.charge(Duration::from_secs(3_600));
    start_at_once(&limits, ADA, "uploadFile").unwrap().run(pin!(decode())).await;
    assert!(["post", "ticket", "room", "signalCall"].map(|operation| start_at_once(&limits, ADA, operation)).iter().all(Option::is_some));
    assert!(limits.document_meter(ADA).into_exclusive().now_or_never().is_some());
    let started = Instant::now();
    start_at_once(&limits, ADA, "uploadFile").unwrap().run(pin!(decode())).await;
    assert_eq!(started.elapsed().as_secs(), 5);
}

#[tokio::test(start_paused = true)]
async fn a_user_takes_one_place_in_a_blocking_pool() {
    let limits = limits();
    let hold = pin!(async {
        let _meter = Meter::exclusive().await;
        pending::<()>().await
    });
    let mut holder = start_at_once(&limits, ADA, "reauthenticate").unwrap().run(hold).boxed();
    assert!((&mut holder).now_or_never().is_none());
    let gets_place =
        |user| start_at_once(&limits, user, "reauthenticate").unwrap().run(Meter::exclusive().boxed()).now_or_never().is_some();
    assert_eq!([ADA, BEN].map(gets_place), [false, true]);
}
