interface Tenant<Item> {
  /** The number of the tenant's items, running or not. */
  itemCount: number;
  running: number;
  /** First come, first served. */
  readonly waiting: Item[];
}

/**
 * Shares the slots for concurrent probes among tenants, which are usually namespaces. Half of the slots are open to
 * all. The rest are reserved for tenants that use less than their equal share, so a tenant with thousands of
 * unresponsive servers delays no other.
 */
export class FairShare<Item extends { readonly tenant: string }> {
  readonly #limit: number;
  /** In round-robin order: a tenant that gets a slot moves to the end. */
  readonly #tenants = new Map<string, Tenant<Item>>();
  #running = 0;

  constructor(limit: number) {
    this.#limit = limit;
  }

  get running(): number {
    return this.#running;
  }

  register({ tenant }: Item): void {
    this.#tenantOf(tenant).itemCount++;
  }

  /** The item must not be running. */
  unregister(item: Item): void {
    const tenant = this.#tenantOf(item.tenant);
    const index = tenant.waiting.indexOf(item);
    if (index >= 0) tenant.waiting.splice(index, 1);
    tenant.itemCount--;
    if (tenant.itemCount === 0) this.#tenants.delete(item.tenant);
  }

  /** Takes a slot. @returns false if the item has to wait, in which case `release` returns it when a slot is free */
  acquire(item: Item): boolean {
    const tenant = this.#tenantOf(item.tenant);
    const hasFreeSlot = this.#hasFreeSlot(tenant);
    if (hasFreeSlot) {
      tenant.running++;
      this.#running++;
    } else tenant.waiting.push(item);
    return hasFreeSlot;
  }

  /** Frees the item's slot. @returns a waiting item for which a slot is now free */
  release(item: Item): Item | undefined {
    this.#running--;
    this.#tenantOf(item.tenant).running--;
    for (const [name, tenant] of this.#tenants) {
      if (tenant.waiting.length === 0 || !this.#hasFreeSlot(tenant)) continue;
      this.#tenants.delete(name);
      this.#tenants.set(name, tenant);
      return tenant.waiting.shift();
    }
    return undefined;
  }

  #hasFreeSlot({ running }: Tenant<Item>): boolean {
    if (this.#running >= this.#limit) return false;
    return this.#running < this.#limit / 2 || running < this.#limit / this.#tenants.size;
  }

  #tenantOf(name: string): Tenant<Item> {
    return this.#tenants.getOrInsertComputed(name, () => ({ itemCount: 0, running: 0, waiting: [] }));
  }
}
