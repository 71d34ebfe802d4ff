// Runs a service until the test stops it.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { until } from './notified';

/** Resolves, once the program listens on the loopback port, to a function that kills it. */
export async function startDaemon(program: string, args: string[], port: number): Promise<() => Promise<void>> {
  const child = spawn(program, args, { stdio: 'ignore' });
  const stop = async (): Promise<void> => {
    if (child.kill('SIGKILL')) await once(child, 'exit');
  };
  await once(child, 'spawn');
  try {
    await until(async () => {
      const socket = connect(port, '127.0.0.1');
      await once(socket, 'connect');
      socket.destroy();
    });
  } catch (error) {
    await stop();
    throw error;
  }
  return stop;
}
