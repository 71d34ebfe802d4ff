// The package's entry point in Node, whose version 20 has no global WebSocket.

import { Client as PortableClient, type ClientInit } from './client';
import { open } from './node-socket';

export * from './index';

export class Client extends PortableClient {
  constructor(options: ClientInit) {
    super({ ...options, open: options.open ?? open });
  }
}
