/** Numbers, times and names for users. An unknown figure is a dash, never 0. */
import type { ObjectRef } from '#api';

type Figure = number | null | undefined;

const unknownFigure = '–';
const exactFormat = new Intl.NumberFormat('en', { maximumFractionDigits: 1 });
const compactFormat = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 });
const clockFormat = new Intl.DateTimeFormat(undefined, { timeStyle: 'medium', hourCycle: 'h23' });

export function formatFigure(value: Figure): string {
  return typeof value === 'number'
    ? (value < 100_000 ? exactFormat : compactFormat).format(value)
    : unknownFigure;
}

export function formatBitRate(bytesPerSecond: Figure): string {
  if (typeof bytesPerSecond !== 'number') return unknownFigure;
  const bits = Number((bytesPerSecond * 8).toPrecision(3));
  const power = Math.min(4, Math.max(0, Math.floor(Math.log10(bits) / 3)));
  return `${exactFormat.format(bits / 1000 ** power)} ${['', 'k', 'M', 'G', 'T'][power]}bit/s`;
}

export function formatCount(count: number, noun: string): string {
  return `${exactFormat.format(count)} ${noun}${count === 1 ? '' : 's'}`;
}

export function formatDuration(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1000));
  if (seconds < 120) return `${seconds}\u00a0s`;
  if (seconds < 7200) return `${Math.round(seconds / 60)} min`;
  return seconds < 172_800 ? `${Math.round(seconds / 3600)} h` : `${Math.round(seconds / 86_400)} days`;
}

/** Whether a time is real. The default status of a new object has the year 1970 as a placeholder. */
export function isKnownTime(time: string | undefined): time is string {
  return Date.parse(time ?? '') > 0;
}

export function formatAge(time: string, nowMs: number): string {
  return isKnownTime(time) ? formatDuration(nowMs - Date.parse(time)) : unknownFigure;
}

export function formatClock(ms: number): string {
  return clockFormat.format(ms);
}

export function formatName({ namespace, name }: ObjectRef): string {
  return namespace === undefined ? name : `${namespace}/${name}`;
}

/** Joins the parts that exist. */
export function joinParts(...parts: readonly (string | false | undefined)[]): string {
  return parts.filter(Boolean).join(' · ');
}

/** The first few of a list that may be long. */
export function formatShortList(items: readonly string[], max: number): string {
  const rest = items.length - max;
  return items.slice(0, max).join(', ') + (rest > 0 ? ` and ${exactFormat.format(rest)} more` : '');
}
