// Reads the state of the cluster.

import type { Ask } from './rest';
import type { ClusterStatus } from './types';

/** For administrators: `new ClusterApi(client.auth.ask)`. */
export class ClusterApi {
  private readonly ask: Ask;

  constructor(ask: Ask) {
    this.ask = ask;
  }

  /** Nodes, slots, health, backlogs and the last hour's load. Each call queries every node. */
  status(): Promise<ClusterStatus> {
    return this.ask('/v1/admin/cluster');
  }
}
