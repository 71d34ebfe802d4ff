// Leaves the SDK's loader of `SharedLink` out of the first load. The web client passes that class itself.

import type { Plugin } from 'vite';

export function withoutDeferredLink(): Plugin {
  return {
    name: 'hubbub-without-deferred-link',
    load: { filter: { id: /\/sdk\/src\/deferred-link\.ts$/ }, handler: () => "export { SharedLink as DeferredLink } from './shared';" },
  };
}
