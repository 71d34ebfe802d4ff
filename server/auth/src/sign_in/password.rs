//! Argon2id hashing (RFC 9106; m = 19 MiB, t = 2, p = 1) with limits on concurrent and queued work. Further requests are rejected.
//!
//! An unknown username is checked against `dummy_hash`, so that it takes as long as a known one.

use std::sync::Arc;

use actors::work::Meter;
use argon2::password_hash::phc::PasswordHash;
use argon2::password_hash::{PasswordHasher, PasswordVerifier};
use argon2::{Algorithm, Argon2, Params, Version};
use tokio::sync::Semaphore;

use crate::Error;
use crate::metrics::metrics;

const MEMORY_KIB: u32 = 19_456;
const PASSES: u32 = 2;
const LANES: u32 = 1;

#[derive(Clone)]
pub(crate) struct Passwords {
    /// Invariant: hashing uses at most 19 MiB per permit.
    running: Arc<Semaphore>,
    /// One permit per running or queued hash.
    admitted: Arc<Semaphore>,
    /// The hash of a random, discarded password.
    dummy_hash: Arc<str>,
}

impl Passwords {
    /// Computes one hash on the calling thread.
    pub fn new(parallel: usize, waiting_max: usize) -> Result<Self, Error> {
        let mut random_password = [0; 32];
        aws_lc_rs::rand::fill(&mut random_password).map_err(|_| Error::Internal("random number generator failed"))?;
        Ok(Self {
            running: Arc::new(Semaphore::new(parallel.max(1))),
            admitted: Arc::new(Semaphore::new(parallel.max(1) + waiting_max)),
            dummy_hash: hash(&random_password)?.into(),
        })
    }

    /// Returns a PHC string. Errors: `Busy`.
    pub async fn hash(&self, password: &str) -> Result<String, Error> {
        let password = password.to_owned();
        self.run(move || hash(password.as_bytes())).await?
    }

    /// Checks the password against `phc`. Without a hash it does the same work and returns false. Errors: `Busy`.
    pub async fn verify(&self, password: &str, phc: Option<String>) -> Result<bool, Error> {
        let forms = crate::unicode::password_forms(password);
        let (known, phc) = match phc {
            Some(phc) => (true, phc),
            None => (false, self.dummy_hash.to_string()),
        };
        let matches = self.run(move || forms.iter().any(|form| verify(form.as_bytes(), &phc))).await?;
        Ok(known && matches)
    }

    async fn run<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> Result<T, Error> {
        let meter = Meter::exclusive().await;
        let admission_permit = self.admitted.clone().try_acquire_owned().map_err(|_| {
            metrics().passwords_refused.increment(1);
            Error::Busy
        })?;
        let run_permit = self.running.clone().acquire_owned().await.map_err(|_| Error::Busy)?;
        // The permits move into the task, so that a cancelled caller does not release them while the hash is still running.
        let task = tokio::task::spawn_blocking(move || {
            let result = meter.measure(work);
            drop((run_permit, admission_permit));
            result
        });
        task.await.map_err(|_| Error::Internal("password hashing task failed"))
    }
}

fn argon2() -> Argon2<'static> {
    let params = Params::new(MEMORY_KIB, PASSES, LANES, None).expect("the constants are within Argon2's bounds");
    Argon2::new(Algorithm::Argon2id, Version::V0x13, params)
}

fn hash(password: &[u8]) -> Result<String, Error> {
    let hash: PasswordHash = argon2().hash_password(password).map_err(|_| Error::Internal("a password could not be hashed"))?;
    Ok(hash.to_string())
}

pub(crate) fn is_bcrypt(hash: &str) -> bool {
    ["$2a$", "$2b$", "$2y$"].iter().any(|prefix| hash.starts_with(prefix))
}

fn verify(password: &[u8], phc: &str) -> bool {
    if is_bcrypt(phc) {
        return bcrypt::verify(password, phc).unwrap_or(false);
    }
    PasswordHash::new(phc).is_ok_and(|hash| argon2().verify_password(password, &hash).is_ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_password_verifies_against_its_own_hash_only() {
        let passwords = Passwords::new(1, 4).unwrap();
        let phc = passwords.hash("correct horse").await.unwrap();
        assert!(phc.starts_with("$argon2id$v=19$m=19456,t=2,p=1$"), "{phc}");
        assert!(passwords.verify("correct horse", Some(phc.clone())).await.unwrap());
        assert!(!passwords.verify("correct hors", Some(phc)).await.unwrap());
        assert!(!passwords.verify("correct horse", None).await.unwrap());
        assert!(!passwords.verify("x", Some("not a hash".into())).await.unwrap());
    }

    #[tokio::test]
    async fn a_password_that_an_earlier_release_hashed_as_typed_verifies_in_either_normal_form() {
        let passwords = Passwords::new(1, 4).unwrap();
        let (nfc, nfd, mixed) = ("ma\u{f1}ana caf\u{e9}", "man\u{303}ana cafe\u{301}", "ma\u{f1}ana cafe\u{301}");
        for (hashed, typed) in [(nfc, nfd), (nfd, nfc), (mixed, mixed)] {
            let phc = hash(hashed.as_bytes()).unwrap();
            assert!(passwords.verify(typed, Some(phc.clone())).await.unwrap(), "{hashed:?} {typed:?}");
            assert!(!passwords.verify("manana cafe", Some(phc)).await.unwrap());
        }
    }

    #[tokio::test]
    async fn hashes_beyond_the_queue_limit_are_rejected_as_busy() {
        let passwords = Passwords::new(1, 1).unwrap();
        let run_permit = passwords.running.clone().acquire_owned().await.unwrap();
        let waiting = [passwords.hash("one"), passwords.hash("two"), passwords.hash("three")];
        let mut waiting: Vec<_> = waiting.into_iter().map(Box::pin).collect();
        let polled: Vec<_> = waiting.iter_mut().map(|hash| futures_util::FutureExt::now_or_never(hash.as_mut())).collect();
        assert!(polled[0].is_none() && polled[1].is_none());
        assert_eq!(polled[2], Some(Err(Error::Busy)));
        drop(run_permit);
        assert!(waiting.remove(0).await.is_ok());
    }
}
