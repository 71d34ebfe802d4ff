// The package's entry point in Node, where the client connects through `node-socket.ts`.

import { Client as PortableClient, type ClientInit } from './client';
import { open } from './node-socket';

export * from './index';

export class Client extends PortableClient {
  constructor(options: ClientInit) {
    super({ ...options, open: options.open ?? open });
  }
}
