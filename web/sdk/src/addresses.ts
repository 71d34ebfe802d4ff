// Where the nodes of one installation are, and which of them is asked now: any of them will do. Pure.

export interface Address {
  /** `https://chat.example.org` */
  base: string;
  /** `wss://chat.example.org/v1/ws` */
  socket: string;
}

export const addressOf = (base: string): Address => ({ base, socket: `${base.replace(/^http/, 'ws')}/v1/ws` });

export class Addresses {
  /** The first that was passed: for a page, whose cookie is sent nowhere else. */
  readonly own: Address;
  /** The one in use, then the others in the order in which they will be tried. */
  private readonly all: Address[];

  constructor(known: readonly Address[]) {
    this.all = [...known];
    this.own = known[0]!;
    if (!this.own) throw new Error('`base` must name a node');
  }

  get now(): Address { return this.all[0]!; }
  get count(): number { return this.all.length; }

  /** More of them, as origins: a node said so. */
  learn(origins: readonly string[]): void {
    for (const base of origins) if (!this.all.some((known) => known.base === base)) this.all.splice(1 + Math.random() * this.count, 0, addressOf(base));
  }

  /** Puts the addresses in a random order, so that clients spread over the nodes. */
  shuffle(random: () => number = Math.random): void {
    for (const address of this.all.splice(0)) this.all.splice(random() * (this.count + 1), 0, address);
  }

  /** Moves on to another address: to `named` if it was passed or learned, and otherwise to the next one. */
  next(named?: string): void {
    const index = this.all.findIndex((known) => known.base === named);
    this.all.push(...this.all.splice(0, Math.max(1, index)));
  }
}
