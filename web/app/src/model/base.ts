// Where the client is mounted. Behind a proxy with a path prefix, the server puts the prefix into the page's <base> element.

/** The path prefix without a trailing slash: `/chat`, or empty at the root. */
export const basePath = (): string => (document.querySelector('base')?.getAttribute('href') ?? '').replace(/\/$/, '');

/** The absolute URL of a path in the app, such as `/r/{room}`. */
export const appUrl = (path: string): string => `${location.origin}${basePath()}${path}`;

/** The absolute URL of a path on the server, such as `/v1/me`. A statically hosted client names its server in `index.html`. */
export function serverUrl(path: string): string {
  const configured = document.querySelector('meta[name="hubbub-server"]')?.getAttribute('content')?.trim();
  return configured ? `${new URL(configured, location.origin).href.replace(/\/+$/, '')}${path}` : appUrl(path);
}
