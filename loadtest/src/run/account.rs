//! The accounts and tokens of a worker's users. A refresh token is single-use, so one user of an account renews and the others reuse that.

use std::cell::{Cell, RefCell};
use std::time::Duration;

use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};

use super::targets::Targets;
use crate::client::{Api, Error, Retries, Target};
use crate::users::{PASSWORD, TestUser};

/// The remaining lifetime that a token must have for a REST request.
const API_TOKEN_VALIDITY_MIN_S: u64 = 300;
const CONCURRENT_RENEWALS: usize = 8;
/// A refresh without a response must be repeated within `auth.refresh_grace_s`, which is 30 s by default.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(10);
const RENEWAL_TIMEOUT: Duration = Duration::from_secs(60);

pub struct Accounts {
    /// Sorted by number.
    accounts: Vec<Account>,
    /// An account's position selects its lock.
    renewing: [Mutex<()>; CONCURRENT_RENEWALS],
    targets: Targets,
    refreshes: Cell<u64>,
}

struct Account {
    number: u32,
    user: RefCell<TestUser>,
    issued_at: Cell<Instant>,
}

impl Accounts {
    /// Takes each account with its number, in ascending order. Methods other than `contains` panic for any other number.
    pub fn new(accounts: Vec<(u32, TestUser)>, targets: Targets) -> Self {
        let account = |(number, user)| Account { number, user: RefCell::new(user), issued_at: Cell::new(Instant::now()) };
        Self { accounts: accounts.into_iter().map(account).collect(), renewing: Default::default(), targets, refreshes: Cell::new(0) }
    }

    pub fn numbers(&self) -> impl Iterator<Item = u32> {
        self.accounts.iter().map(|account| account.number)
    }
    pub fn contains(&self, account: u32) -> bool {
        self.accounts.binary_search_by_key(&account, |it| it.number).is_ok()
    }
    fn position(&self, account: u32) -> usize {
        self.accounts.binary_search_by_key(&account, |it| it.number).expect("the account belongs to this worker")
    }
    pub fn get(&self, account: u32) -> TestUser {
        self.accounts[self.position(account)].user.borrow().clone()
    }
    pub fn access_token(&self, account: u32) -> String {
        self.accounts[self.position(account)].user.borrow().tokens.access.clone()
    }

    /// Returns the number of renewals since the last call.
    pub(crate) fn take_refreshes(&self) -> u64 {
        self.refreshes.take()
    }

    /// Renews the tokens, unless another task renewed them while this one waited for the lock. It is not cancel-safe: the node may have
    /// rotated the refresh token, and then treats a late repeat as theft.
    pub async fn renew(&self, account: u32, mut target: Target) -> Result<(), Error> {
        let before = self.access_token(account);
        let position = self.position(account);
        let _guard = self.renewing[position % CONCURRENT_RENEWALS].lock().await;
        if self.access_token(account) != before {
            return Ok(());
        }
        let TestUser { name, device, tokens } = self.get(account);
        let started = Instant::now();
        let mut retries = Retries::default();
        let renewed = loop {
            // Boxed, because users who queue for a connection would otherwise each hold room for an HTTP request.
            let attempt = Box::pin(async {
                match &tokens.refresh {
                    Some(refresh) => Api::anonymous(target).refresh_as(refresh, Some(device)).await,
                    None => Api::anonymous(target).log_in(&name, PASSWORD, device).await,
                }
            });
            let response = timeout(ATTEMPT_TIMEOUT, attempt).await;
            match response.unwrap_or_else(|_| Err(Error::Http("no response within 10 s".to_owned()))) {
                Ok(renewed) => break renewed,
                Err(error) if started.elapsed() > RENEWAL_TIMEOUT => return Err(error),
                Err(error) => retries.wait(error).await?,
            }
            target = self.targets.next(target);
        };
        self.accounts[position].user.borrow_mut().tokens = renewed;
        self.accounts[position].issued_at.set(Instant::now());
        self.refreshes.update(|count| count + 1);
        Ok(())
    }

    /// Returns an access token that is valid for at least `min_s` more seconds, renewing it if necessary.
    pub(crate) async fn token_valid_for(&self, account: u32, target: Target, min_s: u64) -> Result<String, Error> {
        let Account { user, issued_at, .. } = &self.accounts[self.position(account)];
        let lifetime_s = u64::from(user.borrow().tokens.expires_in_s);
        let age_s = issued_at.get().elapsed().as_secs();
        if age_s + min_s > lifetime_s {
            self.renew(account, target).await?;
        }
        Ok(self.access_token(account))
    }

    pub async fn api(&self, account: u32, target: Target) -> Result<Api, Error> {
        Ok(Api::signed_in(target, &self.token_valid_for(account, target, API_TOKEN_VALIDITY_MIN_S).await?))
    }
}

#[cfg(test)]
mod tests {
    use schema::DeviceId;
    use serde_json::json;
    use uuid::Uuid;

    use super::*;
    use crate::run::targets::TargetConfig;

    #[tokio::test]
    async fn a_refresh_whose_response_is_lost_is_repeated_at_once_by_the_same_device() {
        let tokens = |n: u8| json!({ "user": Uuid::nil(), "login": Uuid::nil(), "access": format!("a{n}"), "expires_in_s": 0, "refresh": format!("r{n}") });
        let (address, node) = crate::fixtures::http_server(vec![None, Some((200, tokens(2)))]);
        let device = DeviceId(Uuid::now_v7());
        let user = TestUser { name: "ada".to_owned(), device, tokens: serde_json::from_value(tokens(1)).unwrap() };
        let targets =
            TargetConfig { nodes: vec![address], urls: Vec::new(), is_cluster: false, sources: None, trust: None }.build().unwrap();
        let accounts = Accounts::new(vec![(7, user)], targets);
        let renew = || accounts.token_valid_for(7, Target::new(address), 1);
        let (first, second) = tokio::join!(renew(), renew());
        assert_eq!([first.unwrap(), second.unwrap()], ["a2", "a2"]);
        assert_eq!(accounts.take_refreshes(), 1);
        for request in node.join().unwrap() {
            assert!(request.contains("\"r1\"") && request.contains(&device.0.to_string()), "{request}");
        }
    }
}
