//! Measures history pages per CPU second: members read the last 50 messages of 128 B of one room over WebSocket, while one member posts ten
//! times a second. The cost includes the request, authorisation, the read, encoding and sending.

use std::time::{Duration, Instant};

use anyhow::ensure;

use super::{Error, Measurement, create_groups, create_users};
use crate::counting::{Clients, UNTRACKED_ID, hubbub, now_us};
use crate::process::Process;

const MEMBERS: usize = 50;
const PAGE_SIZE: u16 = 50;
/// Page requests in flight per member.
const IN_FLIGHT: u64 = 4;
/// Each post changes the room's last page.
const POST_INTERVAL: Duration = Duration::from_millis(100);

pub async fn measure(node: &Process, seconds: u64) -> Result<Vec<Measurement>, Error> {
    let users = create_users(node, "reader", MEMBERS).await?;
    let rooms = create_groups(node, &users, &[(0..MEMBERS).collect()]).await?;
    let mut clients = Clients::of_users(&rooms, &users, |_| node.target())?;
    (0..2 * PAGE_SIZE).try_for_each(|_| clients.post_and_wait(0, 0))?;
    clients.finish()?;
    let started = Instant::now();
    let cpu = node.cpu_us()?;
    let mut requested = [0; MEMBERS];
    while started.elapsed().as_secs() < seconds {
        if started.elapsed() >= POST_INTERVAL * clients.ledger.counts.offered as u32 {
            clients.post(0, 1, now_us())?;
        }
        for (member, requested) in requested.iter_mut().enumerate().skip(1) {
            let free = clients.ledger.members[member].pages + IN_FLIGHT - *requested;
            *requested += free;
            clients.send(member, |out| (0..free).for_each(|_| hubbub::write_history(out, UNTRACKED_ID, rooms[0], None, PAGE_SIZE)))?;
        }
        clients.step(POST_INTERVAL)?;
    }
    clients.wait_until("the last pages", |ledger| ledger.members.iter().map(|member| member.pages).eq(requested))?;
    let cpu = (node.cpu_us()? - cpu) as f64;
    let elapsed = started.elapsed().as_secs_f64();
    let counts = clients.finish()?;
    let pages: u64 = requested.iter().sum();
    ensure!(counts.page_posts == pages * u64::from(PAGE_SIZE), "{pages} pages of {PAGE_SIZE} held {} messages", counts.page_posts);
    let detail = format!(
        "{pages} pages in {elapsed:.1} s ({:.0}/s), {:.1} CPU µs each, {} concurrent posts",
        pages as f64 / elapsed,
        cpu / pages as f64,
        counts.accepted
    );
    Ok(vec![Measurement::new(format!("history, last {PAGE_SIZE} of a hot room"), pages as f64 / cpu * 1e6, "reads/CPU s", detail)])
}
