// Calls and streams of the dashboard's server.

/** Failure is an error that the server has reported. */
export class Failure extends Error {
  /** @param {{message: string, code?: string}} said */
  constructor(said) {
    super(said.message);
    this.code = said.code ?? "";
  }
}

const gone = { code: "Gone", message: "the command peer dashboard has ended, or does not answer" };

/** The token is kept for other tabs. Storage belongs to one port, and a token ends with its server. */
const token = () => localStorage.getItem("token") ?? "";

/**
 * Makes a call, and returns its answer.
 * @param {string} name
 * @param {object} request
 * @param {{signal?: AbortSignal, token?: string}} [options]
 * @returns {Promise<any>}
 */
export async function call(name, request, options = {}) {
  const headers = { Authorization: `Bearer ${options.token ?? token()}` };
  let answer;
  try {
    const response = await fetch(`/api/${name}`, { method: "POST", headers, body: JSON.stringify(request), signal: options.signal });
    answer = await response.json();
    if (response.ok) return answer;
  } catch {
    throw new Failure(gone);
  }
  throw new Failure(answer);
}

/**
 * Starts a session with the token of the link, or else with the stored one. It removes the token from the address bar.
 * @returns {Promise<import("./types.js").Session>}
 */
export async function startSession() {
  const given = /^#token=(\w+)$/.exec(location.hash)?.[1];
  if (given) history.replaceState(null, "", "#/");

  const session = await call("session", {}, { token: given });
  if (given) localStorage.setItem("token", given);
  return session;
}

/**
 * Opens a stream. onEnd is called once, unless the caller closes the stream.
 * @param {string} name
 * @param {object} request
 * @param {(message: any) => void} onMessage
 * @param {(failure?: Failure) => void} onEnd
 * @returns {{send: (message: object) => void, close: () => void}}
 */
export function open(name, request, onMessage, onEnd) {
  const socket = new WebSocket(`ws://${location.host}/api/${name}`, ["starling", `token.${token()}`]);
  const unsent = [request];
  const flush = () => {
    if (socket.readyState !== WebSocket.OPEN) return;
    for (const message of unsent.splice(0)) socket.send(JSON.stringify(message));
  };
  const close = () => {
    socket.onmessage = socket.onclose = null;
    socket.onopen = () => socket.close();
    if (socket.readyState === WebSocket.OPEN) socket.close();
  };

  socket.onopen = flush;
  socket.onclose = () => onEnd(new Failure(gone));
  socket.onmessage = (event) => {
    const message = JSON.parse(event.data);
    if (!message.end) return onMessage(message);
    close();
    onEnd(message.error && new Failure(message.error));
  };

  /** @param {object} message */
  const send = (message) => {
    unsent.push(message);
    flush();
  };
  return { send, close };
}

/** @param {string} base64 */
export const bytesOf = (base64) => Uint8Array.from(atob(base64), (c) => c.charCodeAt(0));

/** @param {Uint8Array} bytes */
export const base64Of = (bytes) => btoa(Array.from(bytes, (b) => String.fromCharCode(b)).join(""));
