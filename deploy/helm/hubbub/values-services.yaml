# Adds an existing bucket and OpenSearch to values-scylladb.yaml. See docs/operate/kubernetes.md.

config:
  # Without a bucket, uploads, pictures and data exports are off. For a service other than Amazon S3, also set s3_endpoint.
  files:
    s3_bucket: hubbub
    s3_region: eu-central-1
  # Without OpenSearch, searches find only recent messages.
  search:
    opensearch_url: https://opensearch.search.svc:9200
    opensearch_username: hubbub

# A Secret with HUBBUB_FILES_S3_ACCESS_KEY, HUBBUB_FILES_S3_SECRET and HUBBUB_SEARCH_OPENSEARCH_PASSWORD.
envSecret: hubbub-env
