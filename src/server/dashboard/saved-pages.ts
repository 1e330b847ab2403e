/** Keeps the lease table's page in the tab's history entry, which survives a reload. A shared link opens the first page. */

/** Returns the saved `after` of each page up to the current one. */
export function loadPages(): string[] {
  const state: unknown = history.state;
  return Array.isArray(state) ? state.map(String) : [''];
}

/** Browsers limit the rate at which an entry may change, so only a change is written. */
export function savePages(pages: readonly string[]): void {
  if (JSON.stringify(pages) !== JSON.stringify(loadPages())) history.replaceState(pages, '');
}
