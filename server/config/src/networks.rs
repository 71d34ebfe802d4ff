//! Serde support for lists of networks (`10.0.0.0/8`) and single addresses.

use std::net::IpAddr;

use ipnet::IpNet;
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serializer};

pub fn serialize<S: Serializer>(networks: &[IpNet], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(networks.iter().map(|network| match network.addr() {
        address if *network == IpNet::from(address) => address.to_string(),
        _ => network.to_string(),
    }))
}

pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<IpNet>, D::Error> {
    let written = Vec::<String>::deserialize(deserializer)?;
    written.iter().map(|text| read(text).map_err(D::Error::custom)).collect()
}

fn read(text: &str) -> Result<IpNet, String> {
    let address = text.parse::<IpAddr>().map(|address| IpNet::from(address.to_canonical()));
    let network = address.ok().or_else(|| text.parse().ok()).filter(|network| network.trunc() == *network);
    network.ok_or_else(|| format!("\"{text}\" is not a network such as \"10.0.0.0/8\" or an address such as \"10.0.0.1\""))
}

#[cfg(test)]
mod tests {
    use super::read;

    #[test]
    fn a_single_address_is_accepted_and_a_malformed_network_is_not() {
        assert!(read("::ffff:10.0.0.1").unwrap().contains(&"10.0.0.1".parse::<std::net::IpAddr>().unwrap()));
        assert!(read("10.0.0.0/8").unwrap().contains(&"10.9.8.7".parse::<std::net::IpAddr>().unwrap()));
        for mistyped in ["10.0.0.1/8", "10.0.0", "10.0.0.0/33", ""] {
            assert!(read(mistyped).unwrap_err().contains("is not a network"), "{mistyped}");
        }
    }
}
