//! Which accounts strangers may find and see by name.

/// The default lists only the accounts without an external identity.
#[derive(Clone, Debug, Default)]
pub struct Listing {
    pub lists_everyone: bool,
    /// The issuers of single sign-on, without a final slash. Every other issuer is an application, whose accounts are unlisted.
    pub providers: Vec<String>,
}

impl Listing {
    pub(crate) fn is_application(&self, stored_issuer: &str) -> bool {
        !self.providers.iter().any(|provider| provider == stored_issuer.trim_end_matches('/'))
    }
}
