/** What the page shows is in the fragment of its URL, so links survive a reload and the back button works. */

export interface PageRoute {
  readonly tab?: string | undefined;
  /** The id of the open service. */
  readonly service?: string | undefined;
  readonly search?: string | undefined;
  /** `cards` or `table`. Without it, the number of services decides. */
  readonly layout?: string | undefined;
  readonly page?: string | undefined;
}

export function parseRoute(fragment: string): PageRoute {
  return Object.fromEntries(new URLSearchParams(fragment.replace(/^#/, '')));
}

export function linkTo(route: PageRoute): string {
  const entries = Object.entries(route).filter((entry): entry is [string, string] => Boolean(entry[1]));
  return `#${new URLSearchParams(entries).toString().replaceAll('%2F', '/')}`;
}
