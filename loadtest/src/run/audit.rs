//! The final audit: reads each room's history through the REST API and compares it with what was acknowledged and delivered.

use std::cell::RefCell;
use std::collections::{BTreeSet, HashMap, HashSet};
use std::time::Duration;

use anyhow::{Context, Result};
use futures_util::stream::{self, StreamExt, TryStreamExt};
use schema::rest::Page;
use schema::{ErrorCode, Event};
use tokio::time::{Instant, timeout};

use super::job::Job;
use super::user::Shared;
use crate::audit::{PAGE_SIZE, RETRY_TIMEOUT};
use crate::client::{Error, Target, is_temporary};
use crate::history::Entry;
use crate::plan::{Population, Room};
use crate::report::ViolationKind;

const CONCURRENT_ROOMS: usize = 8;
/// A checkpoint reads a sample, and slowly, because all users are still connected and further phases follow.
const SAMPLE_ROOMS_MAX: usize = 1_000;
const SAMPLE_CONCURRENT_ROOMS: usize = 2;
/// No further room of a sample is started after this time.
const SAMPLE_TIME: Duration = Duration::from_secs(60);

/// Returns the heads of the rooms that this worker's accounts created.
pub async fn heads(job: &Job, shared: &Shared) -> Result<Vec<(u32, u64)>> {
    let population = Population::for_worker(&job.scenario, job.worker, job.workers);
    let requests = (0..).zip(&population.rooms).filter(|(_, spec)| is_own_room(shared, spec)).map(|(room, spec)| {
        let owner = spec.members[0];
        let target = shared.targets.for_user(&population, spec.members[0]);
        async move { anyhow::Ok((room, fetch_page(room, job.rooms[room as usize].1, 1, owner, target, job, shared).await?.head)) }
    });
    stream::iter(requests).buffer_unordered(CONCURRENT_ROOMS).try_collect().await
}

/// Whether this worker has the account that created the room. Exactly one worker does.
fn is_own_room(shared: &Shared, room: &Room) -> bool {
    shared.accounts.contains(room.members[0])
}

/// Audits the rooms of `users` and returns their numbers.
pub async fn audit(job: &Job, users: &[u32], shared: &Shared) -> Result<BTreeSet<u32>> {
    let population = Population::for_worker(&job.scenario, job.worker, job.workers);
    // One reader for each room.
    let mut rooms: HashMap<u32, u32> = HashMap::new();
    for user in users {
        rooms.extend(population.rooms_of(*user).iter().map(|room| (*room, *user)));
    }
    let audited = RefCell::new(BTreeSet::new());
    let reads = stream::iter(&rooms).map(|(room, user)| {
        let target = shared.targets.for_user(&population, *user);
        let account = population.account(*user);
        let audited = &audited;
        let population = &population;
        async move {
            audit_room(job, population, *room, account, target, shared).await?;
            audited.borrow_mut().insert(*room);
            anyhow::Ok(())
        }
    });
    reads.buffer_unordered(CONCURRENT_ROOMS).try_collect::<()>().await?;
    Ok(audited.into_inner())
}

/// Audits a sample of those `rooms` that are this worker's own, and returns their numbers.
pub(crate) async fn audit_sample(job: &Job, rooms: impl Iterator<Item = u32>, shared: &Shared) -> Result<BTreeSet<u32>> {
    let population = &Population::for_worker(&job.scenario, job.worker, job.workers);
    let started = Instant::now();
    let own = rooms.filter(|room| is_own_room(shared, &population.rooms[*room as usize]));
    let reads = own.take(SAMPLE_ROOMS_MAX).take_while(|_| started.elapsed() < SAMPLE_TIME).map(|room| async move {
        let owner = population.rooms[room as usize].members[0];
        audit_room(job, population, room, owner, shared.targets.for_user(population, owner), shared).await.map(|()| room)
    });
    let audited = stream::iter(reads).buffer_unordered(SAMPLE_CONCURRENT_ROOMS).try_collect::<BTreeSet<u32>>();
    timeout(SAMPLE_TIME + RETRY_TIMEOUT, audited).await.context("a room's history did not arrive within a minute")?
}

async fn audit_room(job: &Job, population: &Population, room: u32, account: u32, target: Target, shared: &Shared) -> Result<()> {
    let (id, base) = job.rooms[room as usize];
    let recording = job.history.is_some();
    // A recorded history needs the whole room; the ledger covers only the events of this run.
    let mut after = if recording { 0 } else { base };
    let mut all_events: Vec<Event> = Vec::new();
    let head = loop {
        let known = shared.accounting.borrow().ledger.last_seq(room);
        let page = fetch_page(room, after, PAGE_SIZE, account, target, job, shared).await?;
        let Page { events, head, .. } = page;
        let mut accounting = shared.accounting.borrow_mut();
        // At a checkpoint, a late request may have been committed since the page was read.
        let is_stale = accounting.ledger.last_seq(room) > known;
        if events.is_empty() && after < head {
            let description = format!("the history ends at seq {after} but reports head {head}");
            accounting.ledger.violations.add(ViolationKind::Lost, id, Some(after + 1), description);
            break head;
        }
        for event in events {
            if event.seq != after + 1 {
                let description = format!("the history has seq {} after {after}", event.seq);
                accounting.ledger.violations.add(ViolationKind::Lost, id, Some(after + 1), description);
            }
            after = event.seq;
            accounting.ledger.audit_event(room, &event);
            if recording {
                all_events.push(event);
            }
        }
        if after >= head && !is_stale {
            break head;
        }
    };
    shared.accounting.borrow_mut().ledger.finish_audit(room, head);
    if is_own_room(shared, &population.rooms[room as usize]) {
        probe_as_non_member(job, population, room, target, shared).await;
    }
    if recording {
        let entry = Entry::Final { room: id, base, head, events: all_events };
        shared.recorder.borrow_mut().write(shared.clock.now_us(), &entry);
    }
    Ok(())
}

/// Requests the room's history as a non-member. Any page is a violation, and any error is acceptable.
async fn probe_as_non_member(job: &Job, population: &Population, room: u32, target: Target, shared: &Shared) {
    let Room { members, node, .. } = &population.rooms[room as usize];
    let members: HashSet<_> = members.iter().collect();
    let is_non_member = |account: &u32| population.node(*account) == *node && !members.contains(account);
    let Some(non_member) = shared.accounts.numbers().find(is_non_member) else { return };
    let Ok(api) = shared.accounts.api(non_member, target).await else { return };
    let id = job.rooms[room as usize].0;
    if let Ok(page) = api.page_after(id, 0, 1).await {
        let name = shared.accounts.get(non_member).name;
        let description = format!("non-member {name} could read {} history events", page.events.len());
        shared.accounting.borrow_mut().ledger.violations.add(ViolationKind::Unauthorised, id, Some(page.from), description);
    }
}

async fn fetch_page(room: u32, after: u64, limit: usize, account: u32, mut target: Target, job: &Job, shared: &Shared) -> Result<Page> {
    let started = Instant::now();
    loop {
        let api = shared.accounts.api(account, target).await;
        let page = match api {
            Ok(api) => api.page_after(job.rooms[room as usize].0, after, limit).await,
            Err(error) => Err(error),
        };
        match page {
            // The node's clock may be ahead of the one that issued the token.
            Err(Error::Problem(problem)) if problem.code == ErrorCode::TokenExpired.text() && started.elapsed() < RETRY_TIMEOUT => {
                shared.accounts.renew(account, target).await?;
            }
            // A read that timed out may also be repeated.
            Err(error) if (is_temporary(&error) || matches!(error, Error::Http(_))) && started.elapsed() < RETRY_TIMEOUT => {
                target = shared.targets.next(target);
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
            page => return page.with_context(|| format!("cannot read room {room}")),
        }
    }
}
