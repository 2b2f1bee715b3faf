// Numbers and times as people read them.

/**
 * Returns a number with about three digits.
 * @param {number} n
 */
export const figure = (n) => (n >= 100 ? Math.round(n).toLocaleString("en") : String(Number(n.toPrecision(n >= 1 ? 3 : 2))));

/** @param {number | string} bytes */
export function size(bytes) {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  const power = Math.min(Math.floor(Math.log2(Math.max(Number(bytes), 1)) / 10), units.length - 1);
  return `${figure(Number(bytes) / 1024 ** power)} ${units[power]}`;
}

/** @param {number} ms */
export function duration(ms) {
  if (ms < 1000) return `${figure(ms)} ms`;
  if (ms < 10e3) return `${(ms / 1000).toFixed(1)} s`;
  if (ms < 90e3) return `${Math.round(ms / 1000)} s`;
  if (ms < 90 * 60e3) return `${Math.round(ms / 60e3)} min`;
  if (ms < 48 * 3600e3) return `${Math.round(ms / 3600e3)} h`;
  return `${Math.round(ms / 86400e3)} days`;
}

/**
 * Says how long ago a time was, or how soon it comes.
 * @param {number} ms
 * @param {number} now
 */
export function relative(ms, now) {
  if (Math.abs(ms - now) < 10e3) return ms <= now + 1000 ? "just now" : "in a moment";
  return ms < now ? `${duration(now - ms)} ago` : `in ${duration(ms - now)}`;
}

/**
 * @param {number} n
 * @param {string} noun
 */
export const count = (n, noun) => `${n.toLocaleString("en")} ${noun}${n === 1 ? "" : "s"}`;

/**
 * Begins a text with a capital, unless it begins with the name of a file or object.
 * @param {string} text
 */
export const capital = (text) => (/^\w+[./]\w/.test(text) ? text : text.charAt(0).toUpperCase() + text.slice(1));
