//! Finds imported authors by address.
//!
//! The store has no such index, so a node reads all unclaimed authors and keeps the result. A match in it is only a hint, and the lack
//! of one is trusted only if the scan began after the request, since any node may have imported the author meanwhile.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use arc_swap::ArcSwapOption;
use schema::UserId;
use schema::record::{ImportedAuthor, Record};
use store::{Range, RecordsExt};

use crate::{Error, SignIn, secret};

const PAGE: usize = 1000;
/// Bounds the time in which a second author with the same address goes unnoticed.
const SCAN_LIFETIME_MS: u64 = 60_000;

#[derive(Default)]
pub(crate) struct AuthorAddresses {
    latest: ArcSwapOption<Scan>,
    scans_started: AtomicU64,
    /// Held during a scan, so that the requests that wait for it share the next one.
    scanning: tokio::sync::Mutex<()>,
}

struct Scan {
    number: u64,
    finished_at: u64,
    authors: Vec<([u8; 32], UserId)>,
}

impl SignIn {
    /// The claimable accounts that were imported with `address`.
    pub(super) async fn placeholders_with(&self, address: &str) -> Result<Vec<UserId>, Error> {
        let addresses = &self.author_addresses;
        let earlier_scans = addresses.scans_started.load(Ordering::SeqCst);
        if let Some(scan) = addresses.latest.load_full().filter(|scan| self.env.now() < scan.finished_at + SCAN_LIFETIME_MS) {
            let matching = self.confirmed_matches(&scan, address).await?;
            if !matching.is_empty() {
                return Ok(matching);
            }
        }
        let scan = self.scan_authors_after(earlier_scans).await?;
        self.confirmed_matches(&scan, address).await
    }

    async fn confirmed_matches(&self, scan: &Scan, address: &str) -> Result<Vec<UserId>, Error> {
        let wanted = digest(address);
        let candidates: Vec<UserId> = scan.authors.iter().filter(|(address, _)| *address == wanted).map(|(_, user)| *user).collect();
        let mut matching = Vec::new();
        for user in candidates {
            let author = self.env.records().fetch::<ImportedAuthor>(ImportedAuthor::key_of(user)).await?;
            let has_address = author.and_then(|(author, _)| author.email).is_some_and(|email| digest(&email) == wanted);
            if has_address && self.is_claimable(user).await? {
                matching.push(user);
            }
        }
        Ok(matching)
    }

    async fn scan_authors_after(&self, earlier_scans: u64) -> Result<Arc<Scan>, Error> {
        let addresses = &self.author_addresses;
        let _scanning = addresses.scanning.lock().await;
        if let Some(scan) = addresses.latest.load_full().filter(|scan| scan.number > earlier_scans) {
            return Ok(scan);
        }
        let number = addresses.scans_started.fetch_add(1, Ordering::SeqCst) + 1;
        let mut range = Range::all(ImportedAuthor::key_of(UserId::default()), PAGE);
        let mut authors = Vec::new();
        loop {
            let page = self.env.records().list::<ImportedAuthor>(range.clone()).await?;
            authors.extend(page.iter().filter_map(|(author, _)| Some((digest(author.email.as_deref()?), author.user))));
            let Some((last, _)) = page.get(PAGE - 1) else { break };
            range = range.from(Range::one(last.key()).to);
        }
        let scan = Arc::new(Scan { number, finished_at: self.env.now(), authors });
        addresses.latest.store(Some(scan.clone()));
        Ok(scan)
    }
}

/// Only ASCII case is ignored, since Unicode folds distinct addresses together.
fn digest(address: &str) -> [u8; 32] {
    secret::hash(address.to_ascii_lowercase())
}
