//! Adds `Content-MD5` to uploads, because a bucket with Object Lock requires a checksum.
//!
//! The library offers only `x-amz-checksum-*`, which some compatible services refuse. Amazon S3 refuses an unsigned `Content-MD5`, so the
//! request is signed again.

use std::error::Error;

use async_trait::async_trait;
use aws_lc_rs::digest::{Context, SHA256};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use futures_util::TryStreamExt;
use http_body_util::BodyExt;
use md5::{Digest, Md5};
use object_store::aws::{AwsAuthorizer, AwsCredentialProvider};
use object_store::client::{HttpClient, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService};
use reqwest::Method;

#[derive(Clone, Debug)]
pub struct Signer {
    pub credentials: AwsCredentialProvider,
    pub region: String,
}

#[derive(Debug)]
pub(crate) struct ContentMd5 {
    pub inner: HttpClient,
    pub signer: Signer,
}

#[async_trait]
impl HttpService for ContentMd5 {
    async fn call(&self, mut request: HttpRequest) -> Result<HttpResponse, HttpError> {
        // S3 Express signs with session credentials, and has no Object Lock.
        if is_upload(&request) && !request.headers().contains_key("x-amz-s3session-token") {
            self.add_header(&mut request).await.map_err(|error| HttpError::new_boxed(HttpErrorKind::Request, error))?;
        }
        self.inner.execute(request).await
    }
}

impl ContentMd5 {
    async fn add_header(&self, request: &mut HttpRequest) -> Result<(), Box<dyn Error + Send + Sync>> {
        let chunks: Vec<Bytes> = request.body().clone().into_data_stream().try_collect().await?;
        let hash = move || {
            let mut md5 = Md5::new();
            let mut sha256 = Context::new(&SHA256);
            for chunk in &chunks {
                md5.update(chunk);
                sha256.update(chunk);
            }
            (STANDARD.encode(md5.finalize()), sha256.finish())
        };
        let (md5, sha256) = tokio::task::spawn_blocking(hash).await?;
        request.headers_mut().insert("content-md5", md5.parse()?);
        if request.headers_mut().remove("authorization").is_some() {
            let credential = self.signer.credentials.get_credential().await?;
            let signs_payload = request.headers().get("x-amz-content-sha256").is_none_or(|hash| hash != "UNSIGNED-PAYLOAD");
            let authorizer = AwsAuthorizer::new(&credential, "s3", &self.signer.region).with_sign_payload(signs_payload);
            authorizer.try_authorize(request, Some(sha256.as_ref()))?;
        }
        Ok(())
    }
}

fn is_upload(request: &HttpRequest) -> bool {
    request.method() == Method::PUT && !request.headers().contains_key("x-amz-copy-source")
}
