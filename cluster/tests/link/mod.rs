//! Tests of the link's guarantees over each transport, and of TLS-specific behaviour.

mod busy;
mod conformance;
mod core;
mod fixture;
mod golden;
mod mesh;
mod partition;
mod rogue;
mod tls;

mod sim {
    use crate::link::fixture::Sim;
    crate::link::conformance::suite!(Sim);
}

mod tcp {
    use crate::link::fixture::Tcp;
    crate::link::conformance::suite!(Tcp);
}
