// Loads code on first use. A failure is never remembered: the next use and the next reconnect both try again.
// React's own `lazy` keeps a rejection until the page is reloaded, and holds back a first render for 300 ms.

import { useEffect, useState, type ComponentType, type FC, type PropsWithChildren, type ReactNode } from 'react';
import { create } from 'zustand';
import { retryStyles, useRetries } from './retries';

export class LoadError extends Error {}

type Select<Module, Props> = (module: Module) => ComponentType<Props>;
type DefaultExport<Props> = () => Promise<{ default: ComponentType<Props> }>;

export interface Chunk<Module> {
  load: () => Promise<Module>;
  /** Undefined until the module has loaded. Nothing is requested unless it is `needed`. */
  useModule: (needed?: boolean) => Module | undefined;
  /** A component that the user asked for. If it cannot load, it throws a `LoadError` to the nearest `Boundary`. */
  lazy: <Props extends object>(select: Select<Module, Props>) => FC<Props>;
  /** A component that the page can do without. Until it has loaded, it draws only its children. */
  optional: <Props extends object>(select: Select<Module, Props>) => FC<Props>;
}

/** Once the module has loaded, all of its components mount without a delay. */
export function chunk<Module>(source: () => Promise<Module>): Chunk<Module> {
  const useLoaded = create<{ module?: Module }>(() => ({}));
  let request: Promise<Module> | undefined;

  function load(): Promise<Module> {
    retryStyles();
    request ??= source().then(
      (module) => {
        useLoaded.setState({ module });
        return module;
      },
      (cause: unknown) => {
        request = undefined;
        throw new LoadError('a chunk could not be loaded', { cause });
      },
    );
    return request;
  }

  function useModule(needed = true, onError?: (error: LoadError) => void): Module | undefined {
    const module = useLoaded((state) => (needed ? state.module : undefined));
    const missing = needed && module === undefined;
    useEffect(() => {
      if (!missing) return undefined;
      const attempt = (): void => void load().catch((error: LoadError) => onError?.(error));
      attempt();
      return useRetries.subscribe(attempt);
    }, [missing, onError]);
    return module;
  }

  function draw<Props extends object>(Component: ComponentType<Props>, props: Props): ReactNode {
    return <Component {...props} />;
  }

  return {
    load,
    useModule,
    lazy: (select) =>
      function Lazy(props) {
        const [error, setError] = useState<LoadError>();
        const module = useModule(true, setError);
        if (error) throw error;
        return module === undefined ? null : draw(select(module), props);
      },
    optional: (select) =>
      function Optional(props) {
        const module = useModule();
        return module === undefined ? (props as PropsWithChildren).children : draw(select(module), props);
      },
  };
}

export const lazy = <Props extends object>(source: DefaultExport<Props>): FC<Props> => chunk(source).lazy((module) => module.default);

export const optional = <Props extends object>(source: DefaultExport<Props>): FC<Props> =>
  chunk(source).optional((module) => module.default);

const menus: (() => Promise<unknown>)[] = [];

/** A chunk that a message's tools open. `preloadMenus` fetches it ahead of use, so that a menu does not grow after it has opened. */
export function menuChunk<Module>(source: () => Promise<Module>): Chunk<Module> {
  const menu = chunk(source);
  menus.push(menu.load);
  return menu;
}

export function preloadMenus(): void {
  for (const load of menus.splice(0)) load().catch(() => undefined);
}
