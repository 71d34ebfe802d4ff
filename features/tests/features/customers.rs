//! A customer's role in channels, and what a tenant's next customer costs.
//!
//! `web/e2e/api/customers.test.ts` covers what customers can see.

use std::sync::Arc;

use actors::worker_queue::{WorkerCommand, WorkerQueue};
use actors::{Config, ConnectRequest, Node};
use features::Host;
use features::moderation::Moderation;
use features::tenants::{self, Contacts, Permission, Policy, Tenants, issuer_in};
use schema::authz::Action;
use schema::client::RoomCommand;
use schema::record::{ManagedAccount, RoomRow, Table, Tenancy, TenancyKind, TenantEntry};
use schema::rest::LinkedIdentity;
use schema::{ConnectionId, DeviceId, ErrorCode, LoginId, RoomId, RoomKind, RoomSettings, UserId};
use store::{Expect, RecordsExt, SimStore, Write};
use uuid::Uuid;

use crate::counting::Counting;
use crate::moderation::{create, submit, user};

/// The tables that grow with a tenant. Background work uses others.
const TABLES: [Table; 4] = [Table::Tenants, Table::Members, Table::ManagedAccounts, Table::AuthorSpans];

#[derive(Debug, PartialEq)]
struct Cost {
    reads: usize,
    writes: usize,
    /// Subscriptions, and durable events for any connection.
    deliveries: usize,
    workspace_events: u64,
}

struct Shop {
    store: Arc<Counting<SimStore>>,
    node: Node,
    host: Host,
    moderation: Moderation,
    queue: WorkerQueue,
    workspace: RoomId,
    agent: UserId,
}

impl Shop {
    async fn open() -> Self {
        let store = Counting::new(Arc::new(SimStore::default()));
        let (journal, records) = store.store();
        let queue = WorkerQueue::new(0, 1 << 20, || {});
        let node = Node::start(Config { slots: 4, ..Config::default() }, journal, records, vec![queue.clone()]).await.unwrap();
        let host = Host::new(node.clone());
        let policy = Policy { contacts: Contacts::Workspace, denied_by_default: vec![Permission::SearchDirectory], ..Policy::default() };
        let moderation = Moderation::start_with(&host, Tenants::with_policy(host.clone(), policy));
        let agent = user(&host).await;
        let workspace = create(&host, agent, RoomKind::Workspace, &[]).await.unwrap();
        node.flush().await.unwrap();
        Self { store, node, host, moderation, queue, workspace, agent }
    }

    async fn connect(&self, user: UserId, index: u32) {
        let connection = ConnectionId { worker: 0, generation: 0, index };
        let request = ConnectRequest { user, device: DeviceId::default(), login: LoginId::default(), connection, resume: Vec::new() };
        self.node.attach(request).await.unwrap();
    }

    /// Writes the rows that `sign_up` leaves in the tenant's table.
    async fn fill(&self, customers: usize) {
        let records = self.host.records();
        for _ in 0..customers {
            let tenancy = Tenancy { kind: TenancyKind::User, id: Uuid::now_v7(), workspace: self.workspace };
            let entry = TenantEntry { outside: true, ..tenancy.into() };
            records.store(&tenancy, Expect::Absent).await.unwrap();
            records.store(&entry, Expect::Absent).await.unwrap();
        }
    }

    /// A customer signs up, returns and connects. The agent then finds them and reads their profile.
    async fn sign_up(&self, connection: u32) -> Cost {
        let (workspace, tenants) = (self.workspace, &self.moderation.tenants);
        let head = self.node.head(workspace).await.unwrap();
        self.deliveries();
        self.store.take();

        let customer = user(&self.host).await;
        let identity = LinkedIdentity { issuer: issuer_in(Some(workspace), "shop"), subject: customer.to_string() };
        self.host
            .records()
            .store(&ManagedAccount { user: customer, identities: vec![identity], ..ManagedAccount::default() }, Expect::Absent)
            .await
            .unwrap();
        tenants::assign(&self.host, TenancyKind::User, customer.0, workspace).await.unwrap();
        assert!(tenants.place_outside(workspace, customer, Some(false)).await.unwrap());
        assert!(tenants.place_outside(workspace, customer, None).await.unwrap());
        self.connect(customer, connection).await;
        assert_eq!(tenants.outside_users_among(workspace, &[self.agent, customer]).await.unwrap(), [customer]);
        assert!(tenants.visible(self.agent, &[customer]).await.unwrap().contains(&customer));
        assert!(tenants.visible(customer, &[self.agent]).await.unwrap().is_empty());

        let counts = self.store.take();
        let count = |tables: &[Table]| tables.iter().filter(|table| TABLES.contains(table)).count();
        Cost {
            reads: count(&counts.reads),
            writes: count(&counts.writes) + count(&counts.conditional),
            deliveries: self.deliveries(),
            workspace_events: self.node.head(workspace).await.unwrap() - head,
        }
    }

    /// The number since the last call.
    fn deliveries(&self) -> usize {
        let mut commands = Vec::new();
        self.queue.take(&mut commands);
        commands.iter().filter(|command| matches!(command, WorkerCommand::Join { .. } | WorkerCommand::Batch { .. })).count()
    }
}

#[tokio::test]
async fn a_new_customer_costs_the_same_after_100_000_others() {
    let shop = Shop::open().await;
    shop.connect(shop.agent, 0).await;
    assert_eq!(shop.deliveries(), 1, "the agent is subscribed to the workspace");
    // The first customer also loads the node's caches.
    shop.sign_up(1).await;
    let early = shop.sign_up(2).await;
    assert_eq!((early.writes, early.deliveries, early.workspace_events), (4, 0, 0));

    shop.fill(100_000).await;
    let (listed, next) = shop.moderation.tenants.outside_users(shop.workspace, None, 1_000).await.unwrap();
    assert_eq!((listed.len(), next.is_some()), (1_000, true));
    // Filling may outlast an entry of those caches.
    shop.sign_up(3).await;
    assert_eq!(shop.sign_up(4).await, early);
}

#[tokio::test]
async fn a_room_of_unreadable_kind_does_not_fail_the_search_for_hidden_rooms() {
    let shop = Shop::open().await;
    let customer = user(&shop.host).await;
    let damaged = create(&shop.host, shop.agent, RoomKind::Group, &[]).await.unwrap();
    let intact = create(&shop.host, shop.agent, RoomKind::Group, &[]).await.unwrap();
    shop.node.flush().await.unwrap();
    let garbage = Write { key: RoomRow::key_of(damaged), stamp: 2, value: Some("garbage".into()) };
    shop.host.records().put_many(vec![garbage]).await.unwrap();
    let identity = LinkedIdentity { issuer: issuer_in(Some(shop.workspace), "shop"), subject: customer.to_string() };
    shop.host
        .records()
        .store(&ManagedAccount { user: customer, identities: vec![identity], ..ManagedAccount::default() }, Expect::Absent)
        .await
        .unwrap();
    shop.store.take();
    // Every connect of a customer makes this lookup.
    assert!(shop.node.reader().without_hidden(customer, vec![damaged, intact]).await.unwrap().contains(&intact));
    assert!(shop.store.take().reads.contains(&Table::Rooms), "the lookup reads the kinds");
}

#[tokio::test]
async fn a_customer_is_a_guest_outside_their_channels() {
    let shop = Shop::open().await;
    let host = &shop.host;
    let customer = user(host).await;
    let identity = LinkedIdentity { issuer: "shop".into(), subject: customer.to_string() };
    host.records()
        .store(&ManagedAccount { user: customer, identities: vec![identity], ..ManagedAccount::default() }, Expect::Absent)
        .await
        .unwrap();
    submit(host, UserId::SYSTEM, shop.workspace, RoomCommand::Invite { user: customer }).await.unwrap();
    let settings = RoomSettings { name: "staff".into(), workspace: Some(shop.workspace), public: true, ..RoomSettings::default() };
    let creation = RoomCommand::Create { kind: RoomKind::Channel, settings, members: Vec::new() };
    let channel = RoomId(Uuid::now_v7());
    let refusal = async |command: RoomCommand| submit(host, customer, channel, command).await.unwrap_err().code;

    assert_eq!(refusal(creation.clone()).await, ErrorCode::Forbidden);
    submit(host, shop.agent, channel, creation).await.unwrap();
    assert_eq!(refusal(RoomCommand::Join).await, ErrorCode::NotFound);
    submit(host, UserId::SYSTEM, channel, RoomCommand::Invite { user: customer }).await.unwrap();
    assert_eq!(host.authorize(customer, channel, Action::Pin).await, Ok(()));
    submit(host, shop.agent, channel, RoomCommand::Kick { user: customer }).await.unwrap();
    assert_eq!(refusal(RoomCommand::Join).await, ErrorCode::NotFound);
}
