// Starts the drivers of the bundled SDKs from their installed packages, or the driver that the environment names.

import { copyFile, symlink } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { cached, REPOSITORY } from '../packages/cache';
import { DART, installDart } from '../packages/dart';
import { installKotlin } from '../packages/kotlin';
import { installNpm } from '../packages/npm';
import { installPython } from '../packages/python';
import { Driver } from './driver-process';

export const TYPESCRIPT_DRIVER = 'web/e2e/clients/conformance/driver.mjs';

/** A directory with the TypeScript driver, whose `node_modules` holds the installed SDK. */
export async function typescriptDriverDirectory(): Promise<string> {
  const installed = await installNpm();
  return cached(`driver-${basename(installed)}`, [TYPESCRIPT_DRIVER], async (directory) => {
    await symlink(join(installed, 'node_modules'), join(directory, 'node_modules'));
    await copyFile(join(REPOSITORY, TYPESCRIPT_DRIVER), join(directory, 'driver.mjs'));
  });
}

/** Each function builds and installs only its own package. The caller must stop the driver. */
export const BUNDLED_DRIVERS = {
  async typescript(): Promise<Driver> {
    return new Driver([process.execPath, join(await typescriptDriverDirectory(), 'driver.mjs')]);
  },
  async python(): Promise<Driver> {
    const python = await installPython();
    return new Driver([python, '-I', join(REPOSITORY, 'python/conformance/driver.py')]);
  },
  async kotlin(): Promise<Driver> {
    const { classpath } = await installKotlin();
    // The driver is short-lived, so the optimising compiler and a parallel collector would only cost CPU time.
    return new Driver(['java', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-cp', classpath, 'hubbub.conformance.DriverKt']);
  },
  async dart(): Promise<Driver> {
    return new Driver([...DART, 'run', join(await installDart(), 'conformance_driver.dill')]);
  },
};

/** The drivers to test, by language. */
export function selectDrivers(env: NodeJS.ProcessEnv): Record<string, () => Promise<Driver>> {
  const { HUBBUB_CONFORMANCE_DRIVER: command, HUBBUB_CONFORMANCE_LANGUAGE: language } = env;
  if (command && language) throw new Error('set either HUBBUB_CONFORMANCE_DRIVER or HUBBUB_CONFORMANCE_LANGUAGE, not both');
  if (command) return { custom: async () => new Driver(['sh', '-c', command], REPOSITORY) };
  const selected = Object.entries(BUNDLED_DRIVERS).filter(([name]) => !language || name === language);
  if (selected.length === 0) throw new Error(`HUBBUB_CONFORMANCE_LANGUAGE must be one of ${Object.keys(BUNDLED_DRIVERS).join(', ')}`);
  return Object.fromEntries(selected);
}
