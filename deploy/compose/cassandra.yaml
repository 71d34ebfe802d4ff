# Single-node Cassandra. Replaces the image's defaults, which acknowledge writes up to 10 s before syncing them.

cluster_name: hubbub
seed_provider:
  - class_name: org.apache.cassandra.locator.SimpleSeedProvider
    parameters:
      - seeds: cassandra
partitioner: org.apache.cassandra.dht.Murmur3Partitioner
endpoint_snitch: SimpleSnitch
num_tokens: 16
data_file_directories: [/var/lib/cassandra/data]
commitlog_directory: /var/lib/cassandra/commitlog
hints_directory: /var/lib/cassandra/hints
saved_caches_directory: /var/lib/cassandra/saved_caches
# Sync the commit log before acknowledging a write.
commitlog_sync: batch
# Two round trips per lightweight transaction instead of four.
paxos_variant: v2
