// Watches and starves React in a page that runs the production build.

import type { Page } from 'playwright-core';

interface Fiber {
  type: unknown;
  flags: number;
  child: Fiber | null;
  sibling: Fiber | null;
  alternate: Fiber | null;
}

declare global {
  /** How many components have rendered inside and outside `<main>`. */
  var renders: { main: number; other: number };
}

/** An init script. It uses the hook through which React reports each commit to its developer tools. */
export function countRenders(): void {
  const PERFORMED_WORK = 1;
  globalThis.renders = { main: 0, other: 0 };
  const visit = (fiber: Fiber, area: 'main' | 'other'): void => {
    if (fiber.flags & PERFORMED_WORK) renders[area]++;
    if (fiber.child === fiber.alternate?.child) return;
    for (let child = fiber.child; child; child = child.sibling) visit(child, fiber.type === 'main' ? 'main' : area);
  };
  const onCommitFiberRoot = (_: number, root: { current: Fiber }): void => visit(root.current, 'other');
  Object.assign(globalThis, { __REACT_DEVTOOLS_GLOBAL_HOOK__: { supportsFiber: true, inject: () => 1, onCommitFiberRoot } });
}

/** Frames are drawn during `action`, but React's scheduler, which wakes itself through a message port, gets no turn. */
export async function withStarvedScheduler(page: Page, action: () => Promise<void>): Promise<void> {
  const gate = await page.evaluateHandle(() => {
    const original = Object.getOwnPropertyDescriptor(MessagePort.prototype, 'postMessage')!;
    const waiting: [MessagePort, unknown][] = [];
    MessagePort.prototype.postMessage = function (this: MessagePort, message: unknown): void {
      waiting.push([this, message]);
    };
    return {
      open(): void {
        Object.defineProperty(MessagePort.prototype, 'postMessage', original);
        for (const [port, message] of waiting) port.postMessage(message);
      },
    };
  });
  try {
    await action();
  } finally {
    await gate.evaluate((held) => held.open());
  }
}
