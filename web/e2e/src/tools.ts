// Optional programs. A test that needs a missing one is skipped, and `cargo xtask test` names the program.

import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { beforeAll, beforeEach, TestRunner } from 'vitest';
import { currentPart } from './current-part';

type Tool = 'exiftool' | 'ffmpeg' | 'ffprobe' | 'openssl' | 'python3' | 'vips';

const isInstalled = (tool: Tool): boolean =>
  (process.env.PATH ?? '').split(delimiter).some((directory) => existsSync(join(directory, tool)));

/** Skips the running test if a tool is missing. The test must not be concurrent. */
export function needs(...tools: Tool[]): void {
  if (currentPart() === 'quick') throw new Error(`a quick test cannot use ${tools.join(' or ')}; give it { tags: 'extended' }`);
  const missing = tools.find((tool) => !isInstalled(tool));
  if (!missing) return;
  TestRunner.getCurrentTest()?.context.skip(`needs ${missing}`);
  throw new Error(`${missing} is missing; outside a test, use beforeAllWith`);
}

/** Returns the standard output, or skips the running test if the tool is missing. */
export function runTool(tool: Tool, args: string[], input?: Buffer): Buffer {
  needs(tool);
  return execFileSync(tool, args, { maxBuffer: 1 << 24, ...(input && { input }) });
}

/** A `beforeAll` hook that needs a tool. If that is missing, every test of the file is skipped. */
export function beforeAllWith(tool: Tool, setUp: () => Promise<void>): void {
  if (isInstalled(tool)) beforeAll(setUp);
  else beforeEach(({ skip }) => skip(`needs ${tool}`));
}
