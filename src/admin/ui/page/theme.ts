import { useState } from 'preact/hooks';

const themes = ['auto', 'light', 'dark'];

/** @returns the theme, and a function that chooses the next. The browser remembers it, if it may store data. */
export function useTheme(): readonly [string, () => void] {
  const [theme, setTheme] = useState(() => withStorage((storage) => storage.getItem('theme')) ?? 'auto');
  document.documentElement.dataset['theme'] = theme;
  const chooseNext = (): void => {
    const next = themes[(themes.indexOf(theme) + 1) % themes.length] ?? 'auto';
    withStorage((storage) => storage.setItem('theme', next));
    setTheme(next);
  };
  return [theme, chooseNext];
}

function withStorage<Result>(use: (storage: Storage) => Result): Result | undefined {
  try {
    return use(localStorage);
  } catch {
    return undefined;
  }
}
