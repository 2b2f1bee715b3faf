// The one watch of the page. All parts follow its overviews.
import { Failure, open, startSession } from "./server.js";

/**
 * @typedef {object} WatchState
 * @property {import("./types.js").Overview} [overview] the last one, which is outdated while lost is set
 * @property {import("./types.js").Session} [session]
 * @property {string} [lost] why there is no watch now
 * @property {boolean} [paused] the overview is from before the tab was hidden
 * @property {boolean} [locked] the page has no valid token
 */

const retryMs = 2000;
/** A watch without a message for this long is taken to be dead. */
const silenceMs = 60e3;

/** @type {Set<(state: WatchState) => void>} */
const listeners = new Set();

/** @param {WatchState} change */
function update(change) {
  watch.state = { ...watch.state, ...change };
  for (const listener of listeners) listener(watch.state);
}

/** Ends the present watch, or the wait for the next one. */
let stop = () => {};

/** @param {Error} [cause] */
function retry(cause) {
  stop();
  update({ lost: cause?.message ?? "the peer has ended the watch" });
  const timer = setTimeout(connect, retryMs);
  stop = () => clearTimeout(timer);
}

async function connect() {
  try {
    update({ session: await startSession(), locked: false });
  } catch (error) {
    if (error instanceof Failure && error.code === "NoToken") return update({ locked: true });
    return retry(/** @type {Error} */ (error));
  }

  stop();
  follow();
}

function follow() {
  let timer = 0;
  const expect = () => {
    clearTimeout(timer);
    timer = setTimeout(() => retry(new Error("the peer does not answer")), silenceMs);
  };
  /** @param {import("./types.js").Overview} overview */
  const show = (overview) => {
    expect();
    if (!overview.partial || !watch.state.overview) update({ overview, lost: undefined, paused: false });
  };

  const stream = open("overview", {}, show, retry);
  expect();
  stop = () => {
    clearTimeout(timer);
    stream.close();
  };
}

function pause() {
  stop();
  update({ paused: true });
}

function reconnect() {
  stop();
  connect();
}

export const watch = {
  /** @type {WatchState} */
  state: {},

  /** Starts the watch. A hidden tab has none, since each costs the peer time. */
  start() {
    addEventListener("hashchange", () => location.hash.startsWith("#token=") && reconnect());
    document.addEventListener("visibilitychange", () => (document.hidden ? pause() : reconnect()));
    connect();
  },

  /**
   * Calls a listener now and at each change, and returns the function that ends that.
   * @param {(state: WatchState) => void} listener
   */
  subscribe(listener) {
    listeners.add(listener);
    listener(watch.state);
    return () => void listeners.delete(listener);
  },
};
