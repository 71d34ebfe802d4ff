//! Builds each feature from the configuration and starts its background work.

mod assistant;
pub mod auth;
mod calls;
mod context;
mod documents;
mod e2ee;
mod files;
mod identity;
mod integration;
mod later;
mod moderation;
pub mod notify;
mod offboarding;
mod outbound_pause;
mod previews;
mod privacy;
pub mod search;
pub mod transfer;
mod viewers;

use std::sync::Arc;

use features::engagement::Engagement;
use features::moderation::Moderation;
use features::people::Groups;
use features::sharing::Sharing;
use features::webhooks::Gate;
use hubbub_admin::observe::ClusterView;
use hubbub_auth::Auth;
use hubbub_http::Services;

use self::integration::Integration;
use self::privacy::Privacy;

pub use context::Wiring;

/// What runs before the features start.
pub struct Core {
    pub node: actors::Node,
    pub records: Arc<dyn store::Records>,
    pub queues: Vec<actors::worker_queue::WorkerQueue>,
    pub cluster: ClusterView,
    pub moderation: Moderation,
    pub engagement: Arc<Engagement>,
}

/// Each feature takes the services that it uses as arguments. Privacy is last, because it collects the personal data of all others.
pub async fn start(cx: &mut Wiring<'_>, core: Core) -> anyhow::Result<(Services, Auth)> {
    let Core { node, records, queues, cluster, moderation, engagement } = core;
    Box::pin(outbound_pause::start(cx)).await?;
    let audit = moderation::start(cx, &moderation, &engagement);
    let groups = Groups::new(cx.host.clone(), cx.secret("groups"));
    let (oidc_providers, jwt_issuers) = identity::start(cx)?;
    let Integration { server_api, webhooks, notices, before_send, audit_names, streams, bots, commands } =
        Box::pin(integration::start(cx, &moderation)).await?;
    let files = Box::pin(files::start(cx)).await?;
    let previews = previews::start(cx)?;
    let sharing = Sharing::new(cx.host.clone(), files.clone(), moderation.clone());
    let (search, threads) = Box::pin(search::start(cx)).await?;
    let notifier = notify::start(cx, &moderation, &server_api.keys)?;
    let (scheduled, reminders, sections) = later::start(cx, &before_send, &files, &notifier);
    let calls = calls::start(cx, &moderation, &notifier);
    let documents = documents::start(cx, &moderation);
    let key_server = e2ee::start(cx);
    let parts = auth::Parts {
        node,
        records: records.clone(),
        moderation: &moderation,
        providers: &oidc_providers,
        notices,
        notifier: &notifier,
        key_server: &key_server,
    };
    let auth = Box::pin(auth::start(cx, parts)).await?;
    integration::enforce_key_revocations(cx, &server_api.keys, auth.tokens.clone(), queues);
    identity::register_data(cx, &auth, &moderation);
    let assistant = assistant::start(cx, &auth.accounts, &search, &moderation, &commands, &bots);
    let transfers = transfer::start(cx, &auth, &files, &notifier)?;
    let offboarding = offboarding::start(cx, auth.tokens.clone(), &moderation, &server_api.keys);
    let (viewers, reaction_relay) = viewers::start(cx, &moderation, &server_api.keys, &files);
    let Privacy { retention, exports, erasures } = Box::pin(privacy::start(cx, &auth, &files, records)).await?;
    let services = Services {
        gate: Arc::new(Gate::new(cx.host.clone(), before_send.clone())),
        blocks: moderation.blocks.clone(),
        tenants: moderation.tenants.clone(),
        assistant,
        audit,
        audit_names,
        before_send,
        bots,
        calls,
        cluster,
        commands,
        documents,
        engagement,
        erasures,
        exports,
        files,
        groups,
        jwt_issuers,
        key_server,
        moderation,
        notifier,
        offboarding,
        oidc_providers,
        previews,
        reaction_relay,
        reminders,
        retention,
        scheduled,
        search,
        sections,
        server_api,
        sharing,
        streams,
        threads,
        transfers,
        viewers,
        webhooks,
    };
    Ok((services, auth))
}
