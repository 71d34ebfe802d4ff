# The production setup: three nodes on an existing ScyllaDB cluster of at least three nodes. See docs/operate/scylladb.md.
#   kubectl create secret generic hubbub-scylla --from-file=password=./password
#   helm install chat deploy/helm/hubbub --values deploy/helm/hubbub/values-scylladb.yaml

replicaCount: 3

store:
  backend: cql
  cql:
    # Replace with your cluster's client service.
    contactPoints: ["scylla-client.scylla.svc:9042"]
    user: hubbub
    secret: hubbub-scylla
    replication: 3

# Uploads and data exports need a bucket that all nodes share, and searching all history needs OpenSearch:
# config:
#   files: {s3_bucket: hubbub, s3_region: eu-central-1}
#   search: {opensearch_url: "https://opensearch.search.svc:9200", opensearch_username: hubbub}
# envSecret: hubbub-env   # with HUBBUB_FILES_S3_ACCESS_KEY, HUBBUB_FILES_S3_SECRET and HUBBUB_SEARCH_OPENSEARCH_PASSWORD
