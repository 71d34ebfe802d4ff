// Finds a service's program in PATH, or installs it from conda-forge into the user's cache directory.

import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, join } from 'node:path';

const inPath = (program: string): boolean => (process.env.PATH ?? '').split(delimiter).some((folder) => existsSync(join(folder, program)));

/** `spec` is a package and version, such as `seaweedfs=4.18`. */
export function condaProgram(spec: string, program: string): string {
  if (inPath(program)) return program;
  const prefix = join(process.env.XDG_CACHE_HOME ?? join(homedir(), '.cache'), 'hubbub', spec.replaceAll('=', '-').replaceAll('*', ''));
  const path = join(prefix, 'bin', program);
  if (existsSync(path)) return path;
  const installer = ['micromamba', 'conda'].find(inPath);
  if (!installer) throw new Error(`${program} is missing: install ${spec}, or micromamba so that the tests can`);
  execFileSync(installer, ['create', '--yes', '--quiet', '--prefix', prefix, '--override-channels', '--channel', 'conda-forge', spec]);
  return path;
}
