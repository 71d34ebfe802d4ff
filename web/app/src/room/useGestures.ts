// Gestures on a message: a long press or a right click opens its menu, and a sideways swipe replies.

import { useEffect, useRef, type DOMAttributes, type PointerEvent } from 'react';

const HOLD_MS = 450;
/** A resting finger moves this much. */
const TREMBLE_PX = 10;
const SWIPE_PX = 64;

export function useGestures(onMenu: (box: DOMRect) => void, onSwipe: () => void): DOMAttributes<HTMLElement> {
  const timer = useRef<ReturnType<typeof setTimeout>>(undefined);
  const origin = useRef<{ x: number; y: number } | null>(null);
  const held = useRef(false);
  const hadSelection = useRef(false);
  useEffect(() => () => clearTimeout(timer.current), []);
  const end = (event: PointerEvent<HTMLElement>): void => {
    clearTimeout(timer.current);
    origin.current = null;
    event.currentTarget.style.translate = '';
  };
  return {
    onPointerDown(event) {
      end(event);
      held.current = false;
      // On macOS, the right click itself selects a word.
      hadSelection.current = getSelection()?.type === 'Range' && getSelection()!.containsNode(event.currentTarget, true);
      if (event.pointerType === 'mouse' || !event.isPrimary) return;
      const box = event.currentTarget.getBoundingClientRect();
      origin.current = { x: event.clientX, y: event.clientY };
      timer.current = setTimeout(() => {
        held.current = true;
        origin.current = null;
        navigator.vibrate?.(8);
        onMenu(box);
      }, HOLD_MS);
    },
    onPointerMove(event) {
      if (!origin.current) return;
      const [x, y] = [event.clientX - origin.current.x, event.clientY - origin.current.y];
      if (Math.hypot(x, y) <= TREMBLE_PX) return;
      clearTimeout(timer.current);
      if (Math.abs(x) > Math.abs(y)) event.currentTarget.style.translate = `${Math.max(-SWIPE_PX, Math.min(SWIPE_PX, x))}px`;
    },
    onPointerUp(event) {
      if (origin.current && Math.abs(event.clientX - origin.current.x) >= SWIPE_PX) onSwipe();
      end(event);
    },
    onPointerCancel: end,
    // Lifting the finger must not click the menu item that has appeared under it.
    onTouchEnd(event) {
      if (held.current && event.cancelable) event.preventDefault();
    },
    onContextMenu(event) {
      if (origin.current || held.current) return event.preventDefault();
      if (event.shiftKey || hadSelection.current || (event.target as Element).closest('a, img, video, audio')) return;
      event.preventDefault();
      onMenu(new DOMRect(event.clientX, event.clientY));
    },
  };
}
