// The addresses of a client, its connections, and one HTTP request to one of them.
// It uses node:http, because fetch normalizes paths and hides whether a request was sent.

import http from "node:http";
import https from "node:https";
import { createSecureContext } from "node:tls";

import { fail, isRecord, unlessThrown } from "./errors.mjs";
import { RetryBudget } from "./retries.mjs";

/** This is far above any result, and only protects against a server that is no gateway. */
export const REPLY_BYTES_MAX = 16 * 2 ** 20;
export const EVENT_STREAM = "text/event-stream";
const IDLE_MS_MAX = 60_000; // A gateway closes an idle connection after 75 s.

/** Node.js sends each character of a header as one byte. */
export const headerValue = (text) => Buffer.from(text).toString("latin1");

/** No error quotes the address, which may have a password. */
function urlOf(address, index) {
  const isText = typeof address === "string" && /^[^\s?#@\\/][^\s?#@\\]*$/.test(address);
  const isBare = isText && /^[^/]+:\d+(\/|$)/.test(address);
  const url = isText && unlessThrown(() => new URL(isBare ? `http://${address}` : address));
  if (url && (isBare || /^https?:\/\/[^/]/i.test(address)) && url.port !== "0") return url;
  const expected = '"host:port", or an http or https URL without a user, a query or a fragment';
  fail(`address ${index + 1} is invalid; expected ${expected}`);
}

function authorizationOf(token) {
  if (token === undefined) return {};
  if (typeof token === "string" && /^\P{Cc}+$/u.test(token.trim())) {
    return { Authorization: `Bearer ${headerValue(token.trim())}` };
  }
  fail("the token is invalid; expected a string with one line of text");
}

/** One request. `onEnd` is called once, when it has an `error`, a `body` or a `stream`. */
class Attempt {
  isSent = false; // True once any of the request's bytes can have left this process.
  status;
  body;
  isJson; // The reply's Content-Type says so.
  retryAfter = 0; // The seconds in that header of the reply.
  stream; // The response, if it has events.
  error;
  #outgoing;
  #onEnd;

  constructor(url, outgoing, { body, isStream }, onEnd) {
    this.url = url;
    this.#outgoing = outgoing;
    this.#onEnd = onEnd;
    outgoing.on("socket", (socket) => {
      const event = socket.encrypted ? "secureConnect" : "connect";
      if (socket.connecting) socket.once(event, () => (this.isSent = true));
      else this.isSent = !socket.pending;
    });
    outgoing.on("error", (error) => this.#end({ error }));
    outgoing.on("response", (response) => this.#receive(response, isStream));
    outgoing.end(body);
  }

  /** Ends it with an error, of which `onEnd` learns. */
  cutOff() {
    this.#end({ error: new Error("no reply") });
    this.abandon();
  }

  abandon() {
    this.#onEnd = undefined;
    this.#outgoing.destroy();
  }

  #receive(response, isStream) {
    const { statusCode: status, headers } = response;
    const retryAfter = headers["retry-after"] ?? "0";
    this.retryAfter = /^\d+$/.test(retryAfter) ? Number(retryAfter) : 1; // A proxy may send a date.
    response.on("error", (error) => this.#end({ error }));
    if (isStream && status === 200 && headers["content-type"]?.startsWith(EVENT_STREAM)) {
      this.#end({ status, stream: response });
      return;
    }
    const chunks = [];
    let size = 0;
    response.on("data", (chunk) => {
      chunks.push(chunk);
      size += chunk.length;
      if (size > REPLY_BYTES_MAX) response.destroy(new Error("the reply exceeds 16 MiB"));
    });
    const isJson = /^application\/json\s*(;|$)/i.test(headers["content-type"] ?? "");
    response.on("end", () => this.#end({ status, isJson, body: String(Buffer.concat(chunks)) }));
  }

  #end(outcome) {
    const onEnd = this.#onEnd;
    if (!onEnd) return;
    this.#onEnd = undefined;
    Object.assign(this, outcome);
    onEnd();
  }
}

export class Gateways {
  urls;
  preferred; // Each call begins with this one of `urls`.
  budget = new RetryBudget();
  #authorization;
  #agents;

  constructor(addresses, token, tls) {
    const list = typeof addresses === "string" ? [addresses] : addresses;
    if (!Array.isArray(list) || list.length === 0) {
      fail('connect expects an address or an array of them, such as ["127.0.0.1:8081"]');
    }
    this.urls = Array.from(list, urlOf);
    this.preferred = this.urls[Math.floor(Math.random() * list.length)];
    this.#authorization = authorizationOf(token);
    if (tls !== undefined && !isRecord(tls)) fail("tls is an object, as in `tls: { ca }`");
    if (tls && this.urls.some(({ protocol }) => protocol === "http:")) {
      fail("with the option tls, each address must begin with https://");
    }
    const options = { keepAlive: true, timeout: IDLE_MS_MAX };
    const secureContext = tls && createSecureContext(tls);
    this.#agents = {
      "http:": new http.Agent(options),
      "https:": new https.Agent({ ...options, secureContext, ...tls }),
    };
  }

  /** Lets later calls avoid an address that has failed. */
  leave(url) {
    const next = this.urls[(this.urls.indexOf(url) + 1) % this.urls.length];
    if (this.preferred === url) this.preferred = next;
  }

  /** A request with a `body` is a POST. */
  send(url, request, onEnd) {
    const outgoing = (url.protocol === "https:" ? https : http).request(url, {
      agent: this.#agents[url.protocol],
      method: request.body ? "POST" : "GET",
      path: url.pathname.replace(/\/+$/, "") + request.target,
      headers: { ...this.#authorization, ...request.headers },
    });
    return new Attempt(url, outgoing, request, onEnd);
  }

  close() {
    for (const agent of Object.values(this.#agents)) agent.destroy();
  }
}
