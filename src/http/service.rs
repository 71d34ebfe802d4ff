//! Gives handlers the services of the features.

use axum::extract::FromRequestParts;
use axum::http::Extensions;
use axum::http::request::Parts;
use schema::ErrorCode;

use super::{Http, Problem};

/// Extracts the service of type `T`.
pub struct Service<T>(pub T);

impl<T: Clone + Send + Sync + 'static> FromRequestParts<Http> for Service<T> {
    type Rejection = Problem;

    async fn from_request_parts(_: &mut Parts, http: &Http) -> Result<Self, Problem> {
        http.service().map(Self)
    }
}

impl Http {
    /// Enables the routes of these services. Only the first call has an effect.
    pub fn with_services(self, services: Extensions) -> Self {
        let _ = self.0.services.set(services);
        self
    }

    /// Errors: `unavailable` during a rolling upgrade, `not_found` if the feature is off.
    pub(super) fn service<T: Clone + Send + Sync + 'static>(&self) -> Result<T, Problem> {
        self.require_upgrade()?;
        let service = self.0.services.get().and_then(Extensions::get::<T>).cloned();
        service.ok_or_else(|| Problem::new(ErrorCode::NotFound, "this feature is not enabled on this server"))
    }
}
