//! The change feed and durable jobs on the database that `HUBBUB_CQL` names.

#[path = "features/failover.rs"]
mod failover;
#[allow(dead_code, reason = "the `features` tests use the rest")]
#[path = "features/fixture.rs"]
mod fixture;

mod cql {
    use std::sync::Arc;
    use std::time::Duration;

    use store::{Cql, CqlConfig};

    #[test]
    fn failover_on_the_database() {
        let address = std::env::var("HUBBUB_CQL").expect("HUBBUB_CQL names a database, such as 127.0.0.1:9042");
        let config = CqlConfig::new(address.split(',').map(str::to_owned).collect(), format!("features_{}", std::process::id()));
        let (config, runtime) = (CqlConfig { timeout: Duration::from_secs(60), ..config }, tokio::runtime::Runtime::new().unwrap());
        runtime.block_on(store::cql::migrate(&config, 1)).unwrap();
        crate::failover::run(|| crate::fixture::store(Arc::new(runtime.block_on(Cql::open(&config)).unwrap())));
    }
}
