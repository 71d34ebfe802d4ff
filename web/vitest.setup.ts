// Vitest has no option for the default timeout of `vi.waitFor` and `vi.waitUntil`, which is one second.

import { vi } from 'vitest';
import { WAIT_MS } from './deadlines.ts';

type Options = Parameters<typeof vi.waitFor>[1];

const { waitFor, waitUntil } = vi;
const withDeadline = (options: Options): Options => (typeof options === 'number' ? options : { timeout: WAIT_MS, ...options });

vi.waitFor = (callback, options) => waitFor(callback, withDeadline(options));
vi.waitUntil = (callback, options) => waitUntil(callback, withDeadline(options));
