//! Configures the S3 client, either for a waiting user or for a bulk transfer.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey};
use object_store::{ClientOptions, RetryConfig};

use super::connector::{Connector, NewClient, Workload};
use super::content_md5::Signer;
use super::{Bucket, Storage, bulk, identity};

const DEFAULT_REGION: &str = "us-east-1";

impl Storage {
    /// Does not contact the service, so that a node starts during an outage. With `virtual_hosted`, the bucket's name is the first label of
    /// the host name, instead of the first segment of the path.
    /// `new_client` sets up TLS and proxies, for HTTP/1.1.
    pub fn s3_with_client(
        bucket: &Bucket<'_>,
        virtual_hosted: bool,
        new_client: impl Fn() -> reqwest::ClientBuilder + Send + Sync + 'static,
    ) -> io::Result<Self> {
        Self::open_bucket(bucket, virtual_hosted, Arc::new(new_client), Workload::Interactive)
    }

    /// Like [`Self::s3_with_client`], but waits for minutes on a slow link or a failing service.
    pub fn s3_for_bulk(
        bucket: &Bucket<'_>,
        virtual_hosted: bool,
        new_client: impl Fn() -> reqwest::ClientBuilder + Send + Sync + 'static,
    ) -> io::Result<Self> {
        Self::open_bucket(bucket, virtual_hosted, Arc::new(new_client), Workload::Bulk)
    }

    fn open_bucket(bucket: &Bucket<'_>, virtual_hosted: bool, new_client: NewClient, workload: Workload) -> io::Result<Self> {
        let retry = match workload {
            Workload::Interactive => RetryConfig { max_retries: 2, retry_timeout: Duration::from_secs(10), ..RetryConfig::default() },
            Workload::Bulk => bulk::RETRY,
        };
        let builder = builder_of(bucket, virtual_hosted).with_retry(retry);
        let connector = Connector { new_client, workload, signer: None };
        // The library reveals its source of credentials only on a finished client.
        let credentials = builder.clone().with_http_connector(connector.clone()).build()?.credentials().clone();
        let region = builder.get_config_value(&AmazonS3ConfigKey::Region).unwrap_or_else(|| DEFAULT_REGION.to_owned());
        let builder = builder.with_credentials(credentials.clone()).with_region(&region);
        let objects = builder.with_http_connector(Connector { signer: Some(Signer { credentials, region }), ..connector }).build()?;
        Ok(Self { objects: Arc::new(objects), directory: None, bucket: Some(identity::of_bucket(bucket)), reserve_bytes: 0, key: None })
    }
}

fn builder_of(bucket: &Bucket<'_>, virtual_hosted: bool) -> AmazonS3Builder {
    let mut builder = match bucket.access_key {
        "" => AmazonS3Builder::from_env(),
        key => AmazonS3Builder::new().with_access_key_id(key).with_secret_access_key(bucket.secret),
    };
    if !bucket.endpoint.is_empty() {
        let endpoint = bucket.endpoint.trim_end_matches('/');
        let host = format!("://{}.", bucket.name);
        let lacks_name = virtual_hosted && !endpoint.contains(&host);
        builder = builder.with_endpoint(if lacks_name { endpoint.replacen("://", &host, 1) } else { endpoint.to_owned() });
    }
    if virtual_hosted {
        builder = builder.with_virtual_hosted_style_request(true);
    }
    // Not every service has multi-object deletion, and most files have only a few parts.
    builder = builder.with_disable_bulk_delete(true);
    if !bucket.region.is_empty() {
        builder = builder.with_region(bucket.region);
    }
    let client = ClientOptions::new().with_allow_http(bucket.endpoint.starts_with("http://"));
    builder.with_bucket_name(bucket.name).with_client_options(client)
}
