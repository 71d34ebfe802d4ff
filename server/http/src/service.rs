//! Gives handlers the services of the features. A handler that asks for a type outside [`Services`] does not compile.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::http::Extensions;
use axum::http::request::Parts;
use features::assistant::Assistant;
use features::audit::Audit;
use features::bots::Bots;
use features::calls::Calls;
use features::commands::Commands;
use features::documents::Documents;
use features::e2ee::KeyServer;
use features::engagement::Engagement;
use features::files::Files;
use features::later::{Reminders, Scheduled};
use features::moderation::{AuditNames, Blocks, Moderation};
use features::notify::Notifier;
use features::offboarding::Offboarding;
use features::people::Groups;
use features::previews::Previews;
use features::privacy::{Erasures, Exports};
use features::retention::Retention;
use features::search::Search;
use features::sections::Sections;
use features::sharing::Sharing;
use features::streams::Streams;
use features::tenants::Tenants;
use features::threads::Threads;
use features::transfer::Transfers;
use features::viewers::{ReactionRelay, Viewers};
use features::webhooks::{BeforeSend, Gate, Webhooks};
use hubbub_admin::observe::ClusterView;
use hubbub_auth::issuer::{JwtIssuers, OidcProviders};
use schema::ErrorCode;

use crate::{Http, Problem, ServerApi};

/// The type of a field of [`Services`].
pub trait Field: Clone + Send + Sync + 'static {
    fn of(services: &Enabled) -> Option<&Self>;
}

macro_rules! services {
    (required { $($name:ident: $type:ty,)* } optional { $($optional:ident: $optional_type:ty,)* }) => {
        /// Every service that a handler can use. The wiring must supply all of them.
        pub struct Services {
            $(pub $name: $type,)*
            $(pub $optional: Option<$optional_type>,)*
        }

        /// The services of one router. A caller of [`Http::with_services`] may supply any subset.
        pub struct Enabled {
            $($name: Option<$type>,)*
            $($optional: Option<$optional_type>,)*
        }

        impl From<Services> for Enabled {
            fn from(services: Services) -> Self {
                Self { $($name: Some(services.$name),)* $($optional: services.$optional,)* }
            }
        }

        impl From<Extensions> for Enabled {
            fn from(mut services: Extensions) -> Self {
                Self { $($name: services.remove(),)* $($optional: services.remove(),)* }
            }
        }

        $(impl Field for $type {
            fn of(services: &Enabled) -> Option<&Self> {
                services.$name.as_ref()
            }
        })*

        $(impl Field for $optional_type {
            fn of(services: &Enabled) -> Option<&Self> {
                services.$optional.as_ref()
            }
        })*
    };
}

services! {
    required {
        audit: Audit,
        audit_names: AuditNames,
        before_send: BeforeSend,
        blocks: Blocks,
        bots: Bots,
        calls: Arc<Calls>,
        cluster: ClusterView,
        commands: Commands,
        documents: Arc<Documents>,
        engagement: Arc<Engagement>,
        erasures: Erasures,
        exports: Exports,
        files: Files,
        gate: Arc<Gate>,
        groups: Groups,
        jwt_issuers: Arc<JwtIssuers>,
        key_server: KeyServer,
        moderation: Moderation,
        notifier: Arc<Notifier>,
        offboarding: Offboarding,
        oidc_providers: Arc<OidcProviders>,
        previews: Previews,
        reaction_relay: Arc<ReactionRelay>,
        reminders: Reminders,
        retention: Retention,
        scheduled: Scheduled,
        search: Search,
        sections: Sections,
        server_api: Arc<ServerApi>,
        sharing: Sharing,
        streams: Arc<Streams>,
        tenants: Tenants,
        threads: Threads,
        transfers: Transfers,
        viewers: Arc<Viewers>,
        webhooks: Webhooks,
    }
    optional {
        assistant: Arc<Assistant>,
    }
}

/// Extracts a field of [`Services`].
pub struct Service<T>(pub T);

impl<T: Field> FromRequestParts<Http> for Service<T> {
    type Rejection = Problem;

    async fn from_request_parts(_: &mut Parts, http: &Http) -> Result<Self, Problem> {
        http.service().map(Self)
    }
}

impl Http {
    /// Enables the routes of all features. Only the first call of this or of `with_services` has an effect.
    pub fn with_features(self, services: Services) -> Self {
        let _ = self.0.services.set(services.into());
        self
    }

    /// Enables the routes of these services. Only the first call has an effect.
    pub fn with_services(self, services: Extensions) -> Self {
        let _ = self.0.services.set(services.into());
        self
    }

    /// Errors: `not_found` if the feature is off.
    pub(crate) fn service<T: Field>(&self) -> Result<T, Problem> {
        self.enabled().cloned().ok_or_else(|| Problem::new(ErrorCode::NotFound, "this feature is not enabled on this server"))
    }

    /// `None` if the feature is off.
    pub(crate) fn enabled<T: Field>(&self) -> Option<&T> {
        T::of(self.0.services.get()?)
    }
}
