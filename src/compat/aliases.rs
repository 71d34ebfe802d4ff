//! Released names, kept for programs that use them. Each module here is re-exported by the module that it is named after.
//!
//! Enums, traits and modules are re-exported, because a type alias cannot stand in for them everywhere. The compiler does not warn
//! about those.

use std::path::Path;
use std::sync::Arc;
use cluster::Member;
use cluster::member::Token;
use crate::app::cluster::Invites;
use crate::app::memory::{Core, Level, Measures, Memory};

pub mod root {
    #[deprecated(note = "use the modules of `admin`")] pub use crate::admin::{import, observe, plan};
    #[deprecated(note = "use `app` and its modules")] pub use crate::app::{self as wiring, cluster, data, memory, store_process};
    #[deprecated(note = "use `config::limits`")] pub use crate::config::limits;
    #[deprecated(note = "use the modules of `telemetry`")] pub use crate::telemetry::{health, logs};
}

pub mod app {
    use crate::admin::AdminHandler;
    use crate::app::data::Opened;
    use crate::config::Config;
    #[deprecated(note = "use `offline_handler`")]
    pub async fn desk(config: &Config) -> anyhow::Result<AdminHandler> { crate::app::offline_handler(config).await }
    #[deprecated(note = "use `offline_handler_with`")]
    pub async fn desk_over(config: &Config, opened: Opened) -> anyhow::Result<AdminHandler> {
        crate::app::offline_handler_with(config, opened).await
    }
    #[deprecated(note = "use `upgraded_offline_handler`")]
    pub async fn upgraded_desk(config: &Config) -> anyhow::Result<AdminHandler> { crate::app::upgraded_offline_handler(config).await }
}

pub mod app_cluster {
    use std::sync::Arc;
    use std::time::SystemTime;
    use cluster::Member;
    use crate::admin::cluster::MembershipHistory;
    use crate::telemetry::health::Health;
    #[deprecated(note = "use `EMBEDDED_STORE_ERROR`")] pub const OWN_STORE: &str = crate::app::cluster::EMBEDDED_STORE_ERROR;
    #[deprecated(note = "use `format_time`")] pub fn at(time: SystemTime) -> String { crate::app::cluster::format_time(time) }
    #[deprecated(note = "use `record_history`")]
    pub async fn tell(member: Arc<Member>, history: Arc<MembershipHistory>) { crate::app::cluster::record_history(member, history).await }
    #[deprecated(note = "use `add_health_checks`")]
    pub fn watch(member: &Arc<Member>, health: &Health) { crate::app::cluster::add_health_checks(member, health) }
    #[deprecated(note = "use `command`")] pub use crate::app::cluster::command as order;
    #[deprecated(note = "use `placement`")] pub use crate::app::cluster::placement as place;
    #[deprecated(note = "use `ClusterHandle`")] pub type Group = crate::app::cluster::ClusterHandle;
    #[deprecated(note = "use `MembershipHistory`")] pub type News = crate::app::cluster::MembershipHistory;
    #[deprecated(note = "use `StandaloneReason`")] pub type Alone = crate::app::cluster::StandaloneReason;
}

pub mod app_cluster_placement {
    use std::sync::Arc;
    use actors::{ClusterContext, Node};
    use actors::peer::Peers;
    use cluster::{Member, Table};
    use crate::admin::cluster::StandaloneReason;
    #[deprecated(note = "use `cluster_context`")]
    pub fn among(member: &Member, peers: Arc<Peers>, standalone: StandaloneReason) -> ClusterContext {
        crate::app::cluster::placement::cluster_context(member, peers, standalone)
    }
    #[deprecated(note = "use `watch_tables`")]
    pub fn follow(member: Arc<Member>, node: Node, before: Arc<Table>) {
        crate::app::cluster::placement::watch_tables(member, node, before)
    }
    #[deprecated(note = "use `drain_slots`")]
    pub async fn give_away(member: &Member) -> bool { crate::app::cluster::placement::drain_slots(member).await }
    #[deprecated(note = "use `is_drained`")] pub fn is_given(member: &Member) -> bool { crate::app::cluster::placement::is_drained(member) }
}

pub mod app_data {
    use std::path::PathBuf;
    use std::sync::Arc;
    use std::time::Duration;
    use store::{Embedded, Journal};
    use crate::app::data::Opened;
    use crate::config::Config;
    #[deprecated(note = "use `highest_grant`")]
    pub async fn granted(journal: &dyn Journal, slots: u16) -> anyhow::Result<u64> { crate::app::data::highest_grant(journal, slots).await }
    #[deprecated(note = "use `from_embedded`")]
    pub async fn over(store: Arc<Embedded>, config: &Config) -> anyhow::Result<Opened> {
        crate::app::data::from_embedded(store, config).await
    }
    #[deprecated(note = "use `embedded_store_dir`")]
    pub fn own_store(config: &Config) -> Option<PathBuf> { crate::app::data::embedded_store_dir(config) }
    #[deprecated(note = "use `describe_location`")] pub fn place(config: &Config) -> String { crate::app::data::describe_location(config) }
    #[deprecated(note = "use `projection_pacing`")]
    pub fn project_calmly(config: &Config) -> Duration { crate::app::data::projection_pacing(config) }
    #[deprecated(note = "use `projection_intervals`")]
    pub fn project_every(config: &Config) -> (Duration, Duration) { crate::app::data::projection_intervals(config) }
}

pub mod app_memory {
    #[deprecated(note = "use `Thresholds`")] pub type Bounds = crate::app::memory::Thresholds;
}

impl Invites {
    #[deprecated(note = "use `start_member`")]
    pub async fn begin<F>(
        &self,
        folder: &Path,
        own_address: Option<&str>,
        start: impl Fn(Option<Token>) -> F,
    ) -> anyhow::Result<Member> where F: Future<Output = Result<Member, cluster::member::Error>> {
        self.start_member::<F>(folder, own_address, start).await
    }
    #[deprecated(note = "use `publish_tokens`")] pub async fn keep(self, member: Arc<Member>) { self.publish_tokens(member).await }
}

impl Core {
    #[deprecated(note = "use `update`")] pub fn look(&mut self, used_bytes: u64) -> Measures { self.update(used_bytes) }
}

impl Level {
    #[deprecated(note = "use `accepts_sockets`")] pub fn takes_sockets(self) -> bool { self.accepts_sockets() }
}

impl Memory {
    #[deprecated(note = "use `sample`")] pub fn look(&self) -> Measures { self.sample() }
}
