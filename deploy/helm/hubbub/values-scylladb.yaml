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

# With this file alone, uploads, pictures and data exports are off, and searches find only recent messages. Add values-services.yaml.
