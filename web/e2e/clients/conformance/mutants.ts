// Bugs to plant in copies of the installed TypeScript SDK, each with the scenario that must catch it.

import { copyFile, cp, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Driver } from './driver-process';
import { typescriptDriverDirectory } from './languages';

export interface Mutant {
  bug: string;
  scenario: string;
  /** A compiled file in the package's `dist`, and text that occurs in it exactly once. */
  file: string;
  original: string;
  replacement: string;
}

export const MUTANTS: Mutant[] = [
  {
    bug: 'no de-duplication',
    scenario: 'duplicated events and overlapping batches',
    file: 'rooms.js',
    original: 'this.onEvent(said.event);',
    replacement: "said.event.seq <= this.all.get(said.event.room).log.head ? this.emit('event', said.event) : this.onEvent(said.event);",
  },
  {
    bug: 'no gap fill',
    scenario: 'a long gap with live traffic during the catch-up',
    file: 'delivery.js',
    original: 'const next = cursor.seq + 1;',
    replacement: 'const next = Math.max(cursor.seq + 1, logOf(room).spans.at(-1)?.from ?? 0);',
  },
  {
    bug: 'a new cmid on each resend',
    scenario: 'an unknown outcome',
    file: 'outbox.js',
    original: 'this.options.send({ cmid,',
    replacement: 'this.options.send({ cmid: uuidv7(),',
  },
  {
    bug: 'pipelining without prev',
    scenario: 'a temporary error among pipelined sends',
    file: 'outbox.js',
    original: '{ prev: sent.prev }',
    replacement: '{}',
  },
  {
    bug: 'replaying history from before the join',
    scenario: 'new rooms while connected',
    file: 'join-search.js',
    original: 'return (search.candidate ?? 1) - 1;',
    replacement: 'return 0;',
  },
];

/** Runs `run` with a driver whose SDK has the bug. Rejects if the mutation no longer applies. */
export async function withMutant(mutant: Mutant, run: (driver: Driver) => Promise<void>): Promise<void> {
  const installed = await typescriptDriverDirectory();
  const directory = await mkdtemp(join(tmpdir(), 'hubbub-mutant-'));
  try {
    // The copy is nearer to the driver than the installed package, whose dependencies it finds one level up.
    const [driverFile, sdk] = [join(directory, 'mutant/driver.mjs'), join(directory, 'mutant/node_modules/@hubbub/sdk')];
    await symlink(join(installed, 'node_modules'), join(directory, 'node_modules'));
    await cp(join(installed, 'node_modules/@hubbub/sdk'), sdk, { recursive: true, filter: (path) => !path.endsWith('.d.ts') });
    await copyFile(join(installed, 'driver.mjs'), driverFile);
    const file = join(sdk, 'dist', mutant.file);
    const parts = (await readFile(file, 'utf8')).split(mutant.original);
    if (parts.length !== 2) throw new Error(`\`${mutant.original}\` occurs ${parts.length - 1} times in ${mutant.file}; update mutants.ts`);
    await writeFile(file, parts.join(mutant.replacement));
    const driver = new Driver([process.execPath, driverFile]);
    await run(driver).finally(() => driver.stop());
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}
