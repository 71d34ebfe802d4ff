// Browsers with their own storage, whose pages run the provider's client against a `FakeServer`.

import { AsyncLocalStorage } from 'node:async_hooks';
import { IDBFactory } from 'fake-indexeddb';
import { beforeEach, vi } from 'vitest';
import type { Client } from '../src';
import type { Drafts } from '../src/browser';
import { PageState } from '../src/browser/page-state';
import { newClient } from './fake-client';
import type { FakeServer, FakeSocket } from './fake-server';

/** The page whose code is running. It decides what the storage globals refer to. */
const running = new AsyncLocalStorage<FakePage>();

beforeEach(() => {
  const { setTimeout: schedule } = globalThis;
  vi.stubGlobal('setTimeout', (run: () => void, ms: number) => schedule(AsyncLocalStorage.bind(run), ms));
  vi.stubGlobal('indexedDB', { open: (name: string) => running.getStore()!.storage.databases.open(name) });
  vi.stubGlobal('window', {
    get localStorage() {
      return running.getStore()!.storage.items;
    },
  });
});

/** As in a browser, the items are its enumerable properties. */
class Items {
  getItem(key: string): string | null {
    return (Reflect.get(this, key) as string | undefined) ?? null;
  }
  setItem(key: string, value: string): void {
    Reflect.set(this, key, value);
  }
  removeItem(key: string): void {
    Reflect.deleteProperty(this, key);
  }
}

export class FakeBrowser {
  readonly items = new Items();
  readonly databases = new IDBFactory();
  readonly sockets: FakeSocket[] = [];
  isOnline = true;
  forbidsStorage = false;

  disconnect(code: number = 1006): void {
    for (const socket of this.sockets.splice(0)) socket.end(code);
  }

  goOffline(): void {
    this.isOnline = false;
    this.disconnect();
  }
}

export class FakePage {
  readonly client: Client;
  readonly drafts: Drafts;
  private isClosed = false;

  constructor(
    server: FakeServer,
    readonly browser: FakeBrowser = new FakeBrowser(),
    persist: boolean = true,
    base: string = 'http://server',
  ) {
    const open = (): WebSocket => {
      const socket = server.open() as unknown as FakeSocket;
      socket.push = AsyncLocalStorage.bind(socket.push.bind(socket));
      socket.end = AsyncLocalStorage.bind(socket.end.bind(socket));
      browser.sockets.push(socket);
      if (!browser.isOnline) setTimeout(() => socket.end(1006), 1);
      return socket as unknown as WebSocket;
    };
    this.client = this.run(() => newClient(server, { open, base }));
    const state = new PageState(this.client);
    this.drafts = state.drafts;
    if (persist) this.run(() => state.persist());
    this.run(() => this.client.start());
  }

  get storage(): FakeBrowser {
    if (this.isClosed || this.browser.forbidsStorage) throw new Error('no access to storage');
    return this.browser;
  }

  run<T>(action: (page: FakePage) => T): T {
    return running.run(this, action, this);
  }

  close(): void {
    this.isClosed = true;
    this.client.stop();
  }
}
