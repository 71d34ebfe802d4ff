// Shares a browser's connections between its tabs. Over HTTP/1.1 it opens six to a server, and requests beyond those wait.

/** The other two connections remain for short requests. */
const SLOTS = 4;

export type Release = () => void;

/** Takes the right to keep a response open. Resolves with undefined if other tabs or clients have them all. */
export async function takeSlot(base: string): Promise<Release | undefined> {
  // Node has locks too, but no such limit. A page without HTTPS has no locks.
  const locks = globalThis.location && globalThis.navigator?.locks;
  if (!locks) return () => undefined;
  for (let slot = 0; slot < SLOTS; slot++) {
    const release = await new Promise<Release | undefined>((resolve) => {
      const hold = (lock: Lock | null): unknown => (lock ? new Promise<void>((release) => resolve(release)) : resolve(undefined));
      // A sandboxed frame may not use locks.
      locks.request(`hubbub.stream.${slot} ${base}`, { ifAvailable: true }, hold).catch(() => resolve(() => undefined));
    });
    if (release) return release;
  }
  return undefined;
}
