// A dropdown menu of actions.

import { DropdownMenu } from 'radix-ui';
import { useCallback, useRef, useState, type ReactElement, type ReactNode } from 'react';
import { say, spoken } from '../words';
import { Icon, type IconName } from './Icon';

/** Must match the media query in touch.css. */
const BOTTOM_SHEETS = '(pointer: coarse) and (width < 40rem)';
const BACKDROP = '[data-radix-popper-content-wrapper]';

export interface MenuItem {
  label: string;
  icon: IconName;
  danger?: boolean;
  onSelect: () => void;
}

/** A bottom sheet's backdrop must stay until the click, which would otherwise reach the page behind it. */
function ignoreBackdrop(event: Event): void {
  if (event.target instanceof Element && event.target.matches(BACKDROP)) event.preventDefault();
}

/** `children` is the button that opens the menu. Items that are `false` are left out. */
export function Menu({
  items,
  header,
  children,
}: {
  items: readonly (MenuItem | false)[];
  header?: ReactNode;
  children: ReactElement;
}): ReactNode {
  const [open, setOpen] = useState(false);
  const opensOnClick = useRef(false);
  const selected = useRef<MenuItem | null>(null);
  // The action runs after focus is back on the button, so that a dialog it opens returns focus there too.
  const runSelected = (): void => {
    if (selected.current) queueMicrotask(selected.current.onSelect);
    selected.current = null;
  };
  const closeOnBackdropClick = useCallback((content: HTMLElement | null): (() => void) => {
    const backdrop = content?.closest(BACKDROP);
    const close = (event: Event): void => {
      if (event.target === backdrop) setOpen(false);
    };
    backdrop?.addEventListener('click', close);
    return () => backdrop?.removeEventListener('click', close);
  }, []);
  // A modal menu would inject a <style> element, which the content security policy blocks.
  return (
    <DropdownMenu.Root modal={false} open={open} onOpenChange={setOpen} dir={spoken().direction}>
      {/* A touch may be the start of a scroll, and a bottom sheet may appear under a mouse button, whose release would select an item.
          Both open the menu on click instead of on pointer down. */}
      <DropdownMenu.Trigger
        asChild
        onPointerDown={(event) => {
          opensOnClick.current = event.pointerType === 'touch' || matchMedia(BOTTOM_SHEETS).matches;
          if (opensOnClick.current) event.preventDefault();
        }}
        onClick={() => {
          if (opensOnClick.current) setOpen(!open);
        }}
      >
        {children}
      </DropdownMenu.Trigger>
      <DropdownMenu.Portal>
        <DropdownMenu.Content
          align="end"
          sideOffset={4}
          collisionPadding={8}
          loop
          ref={closeOnBackdropClick}
          onPointerDownOutside={ignoreBackdrop}
          onCloseAutoFocus={runSelected}
          className="card z-40 max-h-(--radix-dropdown-menu-content-available-height) w-64 overflow-y-auto p-1.5 outline-none"
        >
          {header && <DropdownMenu.Label className="border-line px-2.5 py-2 not-last:mb-1 not-last:border-b">{header}</DropdownMenu.Label>}
          {items.map(
            (item) =>
              item && (
                <DropdownMenu.Item
                  key={item.label}
                  onSelect={() => {
                    selected.current = item;
                  }}
                  className={`menu-item cursor-pointer -outline-offset-2 data-highlighted:bg-hover ${item.danger ? 'text-danger' : ''}`}
                >
                  <Icon name={item.icon} size={18} />
                  {item.label}
                </DropdownMenu.Item>
              ),
          )}
        </DropdownMenu.Content>
      </DropdownMenu.Portal>
    </DropdownMenu.Root>
  );
}

/** The "…" button at the end of a list row, or a spacer if the row has no actions. */
export function RowMenu({ name, items }: { name: string; items: readonly (MenuItem | false)[] }): ReactNode {
  if (!items.some(Boolean)) return <span className="icon-btn invisible" />;
  return (
    <Menu items={items}>
      <button type="button" className="icon-btn" aria-label={say('form.actions', { name })}>
        <Icon name="more" />
      </button>
    </Menu>
  );
}
