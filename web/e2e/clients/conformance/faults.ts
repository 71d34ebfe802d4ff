// The rules that a scenario installs in its proxy. Each counts its matches, so that the scenario can prove that the fault happened.

export interface Rule<Item, Context> {
  /** Completes the sentence "the proxy never …". */
  name: string;
  match: (item: Item, context: Context) => unknown;
  /** Runs in place of forwarding the item. Without it, the item is lost. */
  action?: (item: Item, context: Context) => void;
  /** How many items the rule applies to. The default is all of them, until `end`. */
  times?: number;
}

export class Fault<Item = unknown> {
  /** The items that the rule has matched, oldest first. */
  readonly hits: Item[] = [];
  active = true;

  constructor(readonly name: string) {}

  end(): void {
    this.active = false;
  }
}

/** The rules for one kind of traffic. The first one that matches an item takes it. */
export class Rules<Item, Context> {
  private readonly rules: [Rule<Item, Context>, Fault<Item>][] = [];

  get faults(): Fault<Item>[] {
    return this.rules.map(([, fault]) => fault);
  }

  add(rule: Rule<Item, Context>): Fault<Item> {
    const fault = new Fault<Item>(rule.name);
    this.rules.push([rule, fault]);
    return fault;
  }

  /** Returns false if no rule took the item, which the caller must then forward. */
  apply(item: Item, context: Context): boolean {
    const found = this.rules.find(([rule, fault]) => fault.active && rule.match(item, context));
    if (!found) return false;
    const [rule, fault] = found;
    if (fault.hits.push(item) === rule.times) fault.end();
    rule.action?.(item, context);
    return true;
  }
}
