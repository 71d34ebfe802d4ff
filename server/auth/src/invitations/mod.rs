//! Who may sign up or join a workspace: the sign-up policy, invitation codes and workspace links.

mod codes;
pub(crate) mod links;
pub(crate) mod signup_policy;

use std::sync::Arc;

use crate::env::Env;
use crate::{Accounts, SignUpPolicy};

pub struct Invitations {
    env: Env,
    accounts: Arc<Accounts>,
    signup: SignUpPolicy,
}

impl Invitations {
    pub(crate) fn new(env: Env, accounts: Arc<Accounts>, signup: SignUpPolicy) -> Self {
        Self { env, accounts, signup }
    }
}
