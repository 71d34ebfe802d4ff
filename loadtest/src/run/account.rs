//! The accounts and tokens of a worker's users. A refresh token is single-use, so one user renews at a time and the others reuse that.

use std::cell::RefCell;
use std::collections::HashMap;

use tokio::sync::Mutex;
use tokio::time::Instant;

use crate::client::{Api, Error, Target};
use crate::users::{PASSWORD, TestUser};

/// The remaining lifetime that a token must have for a REST request.
const API_TOKEN_VALIDITY_MIN_S: u64 = 300;

pub struct Accounts {
    accounts: HashMap<u32, RefCell<TestUser>>,
    renewing: Mutex<()>,
    issued_at: HashMap<u32, RefCell<Instant>>,
}

impl Accounts {
    /// Takes each account with its number. The other methods panic for any other number.
    pub fn new(accounts: Vec<(u32, TestUser)>) -> Self {
        let issued_at = accounts.iter().map(|(number, _)| (*number, RefCell::new(Instant::now()))).collect();
        let accounts = accounts.into_iter().map(|(number, account)| (number, RefCell::new(account))).collect();
        Self { accounts, renewing: Mutex::new(()), issued_at }
    }

    pub fn get(&self, account: u32) -> TestUser {
        self.accounts[&account].borrow().clone()
    }
    pub fn access_token(&self, account: u32) -> String {
        self.accounts[&account].borrow().tokens.access.clone()
    }

    /// Renews the tokens, unless another task renewed them while this one waited for the lock.
    pub async fn renew(&self, account: u32, target: Target) -> Result<(), Error> {
        let before = self.access_token(account);
        let _guard = self.renewing.lock().await;
        if self.access_token(account) != before {
            return Ok(());
        }
        let TestUser { name, device, tokens } = self.get(account);
        let anonymous = Api::anonymous(target);
        let tokens = match &tokens.refresh {
            Some(refresh) => anonymous.refresh(refresh).await?,
            None => anonymous.log_in(&name, PASSWORD, device).await?,
        };
        self.accounts[&account].borrow_mut().tokens = tokens;
        self.issued_at[&account].replace(Instant::now());
        Ok(())
    }

    /// Returns an access token that is valid for at least `min_s` more seconds, renewing it if necessary.
    pub async fn token_valid_for(&self, account: u32, target: Target, min_s: u64) -> Result<String, Error> {
        let lifetime_s = u64::from(self.accounts[&account].borrow().tokens.expires_in_s);
        let age_s = self.issued_at[&account].borrow().elapsed().as_secs();
        if age_s + min_s > lifetime_s {
            self.renew(account, target).await?;
        }
        Ok(self.access_token(account))
    }

    pub async fn api(&self, account: u32, target: Target) -> Result<Api, Error> {
        Ok(Api::signed_in(target, &self.token_valid_for(account, target, API_TOKEN_VALIDITY_MIN_S).await?))
    }
}
