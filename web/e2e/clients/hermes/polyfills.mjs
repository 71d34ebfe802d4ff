// Installs the `fetch` and `AbortController` that React Native ships. The host provides `hostRequest` in place of the native network module.

import 'whatwg-fetch';
import { AbortController, AbortSignal } from 'abort-controller/dist/abort-controller.js';

class XMLHttpRequest {
  headers = {};

  open(method, url) {
    Object.assign(this, { method, url });
  }

  setRequestHeader(name, value) {
    this.headers[name] = value;
  }

  getAllResponseHeaders() {
    return `content-type: ${this.type}`;
  }

  abort() {
    this.onabort();
  }

  send(body) {
    globalThis.hostRequest(this.url, { method: this.method, headers: this.headers, body }).then(
      ({ status, type, text }) => Object.assign(this, { status, type, response: text }).onload(),
      () => this.onerror(),
    );
  }
}

Object.assign(globalThis, { AbortController, AbortSignal, XMLHttpRequest });

// React Native has a console, and its `AbortSignal` calls `assert` when it has listeners. Hermes alone has none.
globalThis.console ??= {
  assert(holds, message) {
    if (!holds) throw new Error(message);
  },
};
