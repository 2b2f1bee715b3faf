import { useEffect, useMemo, useState } from "preact/hooks";
import { call } from "./server.js";

/**
 * @template T
 * @typedef {{value?: T, failure?: import("./server.js").Failure}} Answer
 */

/**
 * Makes a call, and again when version changes. One call runs at a time, so a slow answer is never dropped for a newer question.
 * The last value stays while the next one is on its way, and beside a failure.
 * @param {string} name
 * @param {object | undefined} request without one, there is no call
 * @param {unknown} [version]
 * @returns {Answer<any>}
 */
export function useAnswer(name, request, version) {
  const text = JSON.stringify(request);
  const question = useMemo(() => ({ running: false, again: false, stop: new AbortController() }), [name, text]);
  const [last, setLast] = useState({ question, answer: /** @type {Answer<any>} */ ({}) });

  useEffect(() => () => question.stop.abort(), [question]);
  useEffect(() => {
    const { signal } = question.stop;
    const ask = async () => {
      question.running = true;
      while (request && question.again && !signal.aborted) {
        question.again = false;
        const answer = await call(name, request, { signal }).then((value) => ({ value }), (failure) => ({ failure }));
        if (signal.aborted) return;
        setLast((old) => ({ question, answer: { value: old.question === question ? old.answer.value : undefined, ...answer } }));
      }
      question.running = false;
    };

    question.again = true;
    if (!question.running) ask();
  }, [question, version]);

  return last.question === question ? last.answer : {};
}

/**
 * Returns a version that changes every so many seconds, by the time of the overviews.
 * @param {{now: number}} cluster
 * @param {number} seconds
 */
export const every = (cluster, seconds) => Math.floor(cluster.now / seconds / 1000);
