//! The released constructors of S3 storage, which build their own HTTP client.

use std::io;

use crate::storage::{Bucket, Storage};

impl Storage {
    /// Does not contact the service, so that a node starts during an outage.
    pub fn s3(bucket: &Bucket<'_>) -> io::Result<Self> {
        Self::s3_with_addressing(bucket, false)
    }

    /// With `virtual_hosted`, the bucket's name is the first label of the host name, instead of the first segment of the path.
    pub fn s3_with_addressing(bucket: &Bucket<'_>, virtual_hosted: bool) -> io::Result<Self> {
        Self::s3_with_roots(bucket, virtual_hosted, &[])
    }

    /// `roots_pem`: certificate authorities to trust besides the system's; may be empty.
    pub fn s3_with_roots(bucket: &Bucket<'_>, virtual_hosted: bool, roots_pem: &[u8]) -> io::Result<Self> {
        let roots = reqwest::Certificate::from_pem_bundle(roots_pem).map_err(io::Error::other)?;
        Self::s3_with_client(bucket, virtual_hosted, move || reqwest::Client::builder().tls_certs_merge(roots.clone()))
    }
}
