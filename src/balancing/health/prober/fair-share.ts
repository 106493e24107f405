interface Tenant<Item> {
  /** The number of the tenant's items, running or not. */
  members: number;
  running: number;
  /** First come, first served. */
  readonly waiting: Item[];
}

/**
 * Shares the slots for concurrent probes among tenants. Half of the slots are open to all. The rest are reserved for
 * tenants that use less than their equal share, so a tenant with thousands of unresponsive servers delays no other.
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

  join({ tenant }: Item): void {
    this.#tenantOf(tenant).members++;
  }

  /** The item must not be running. */
  quit(item: Item): void {
    const tenant = this.#tenantOf(item.tenant);
    const place = tenant.waiting.indexOf(item);
    if (place >= 0) tenant.waiting.splice(place, 1);
    tenant.members--;
    if (tenant.members === 0) this.#tenants.delete(item.tenant);
  }

  /** @returns false if the item has to wait, in which case `leave` returns it when a slot is free */
  enter(item: Item): boolean {
    const tenant = this.#tenantOf(item.tenant);
    const hasPlace = this.#hasPlace(tenant);
    if (hasPlace) {
      tenant.running++;
      this.#running++;
    } else tenant.waiting.push(item);
    return hasPlace;
  }

  /** @returns a waiting item for which a slot is now free */
  leave(item: Item): Item | undefined {
    this.#running--;
    this.#tenantOf(item.tenant).running--;
    for (const [name, tenant] of this.#tenants) {
      if (tenant.waiting.length === 0 || !this.#hasPlace(tenant)) continue;
      this.#tenants.delete(name);
      this.#tenants.set(name, tenant);
      return tenant.waiting.shift();
    }
    return undefined;
  }

  #hasPlace({ running }: Tenant<Item>): boolean {
    if (this.#running >= this.#limit) return false;
    return this.#running < this.#limit / 2 || running < this.#limit / this.#tenants.size;
  }

  #tenantOf(name: string): Tenant<Item> {
    let tenant = this.#tenants.get(name);
    if (tenant === undefined) this.#tenants.set(name, (tenant = { members: 0, running: 0, waiting: [] }));
    return tenant;
  }
}
