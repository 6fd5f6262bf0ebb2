/* The standard `fetch`, on requests that obey the egress policy. */
import { Effect } from "effect"
import { type HttpFailure, type HttpRequest, type HttpResponse, parseHttpUrl } from "./http.ts"

// An import of node:http would also load Node's own copy of undici, which takes about 40 ms.
const { STATUS_CODES } = process.getBuiltinModule("node:http")

/** The largest body of a response, as for the `fetch` of a plugin's function. */
const MAX_BYTES = 5_000_000
const TIMEOUT_MS = 30_000
const MAX_REDIRECTS = 5
const REDIRECTS = new Set([301, 302, 303, 307, 308])
const WITHOUT_BODY = new Set([204, 205, 304])

/** The headers that follow a redirect to another origin. Any other may hold a key, which that origin must not get. */
const HARMLESS_HEADERS = new Set(["accept", "accept-language", "user-agent"])

type Outgoing = Omit<HttpRequest, "timeoutMs">

const redirected = (request: Outgoing, status: number, location: string): Outgoing => {
  const { body, ...rest } = request
  const url = URL.parse(location, request.url.href)
  if (url === null) throw new TypeError(`${request.url.origin}: it redirects to an invalid URL`)
  const becomesGet = status === 303 ? request.method !== "HEAD" : status < 303 && request.method === "POST"
  const isSameOrigin = url.origin === request.url.origin
  if (!isSameOrigin && !becomesGet && body !== undefined)
    throw new TypeError(`${request.url.origin}: it redirects a request with a body to ${url.origin}; use that URL`)
  const isKept = ([name]: [string, string]) =>
    isSameOrigin ? !(becomesGet && name.startsWith("content-")) : HARMLESS_HEADERS.has(name)
  const headers = Object.fromEntries(Object.entries(request.headers).filter(isKept))
  return becomesGet ? { ...rest, method: "GET", url, headers } : { ...request, url, headers }
}

const responseOf = ({ status, headers, body }: HttpResponse, url: URL, isRedirected: boolean): Response => {
  const content = WITHOUT_BODY.has(status) ? null : (body as Uint8Array<ArrayBuffer>)
  const response = new Response(content, { status, statusText: STATUS_CODES[status] ?? "", headers })
  // The usual error quotes a few characters of the body. A secret that is cut there could not be masked.
  const json = async (): Promise<unknown> => {
    const text = await response.text()
    try {
      return JSON.parse(text)
    } catch {
      throw new SyntaxError(`${url.origin}: the response (HTTP ${status}) is not JSON`)
    }
  }
  return Object.defineProperties(response, {
    url: { value: url.href },
    redirected: { value: isRedirected },
    json: { value: json },
  })
}

/** Implements `fetch` over `send`. Each redirect is a request of its own, so the policy judges its address too. */
export const fetchWith = async (
  send: (request: Outgoing, signal: AbortSignal) => Promise<HttpResponse>,
  input: string | URL | Request,
  init?: RequestInit,
): Promise<Response> => {
  const url = parseHttpUrl(input instanceof Request ? input.url : String(input))
  if (url === null) throw new TypeError("fetch needs a URL that starts with http:// or https://")
  // `Request` refuses a URL with a login, and quotes it.
  const given = new Request(input instanceof Request ? input : url.origin, init)
  let request: Outgoing = {
    method: given.method as HttpRequest["method"],
    url,
    headers: { accept: "*/*", ...Object.fromEntries(given.headers) },
    ...(given.body !== null && { body: new Uint8Array(await given.arrayBuffer()) }),
    maxBytes: MAX_BYTES,
    overflow: "fail",
    gzip: true,
  }
  for (let redirects = 0; redirects <= MAX_REDIRECTS; redirects++) {
    const response = await send(request, given.signal)
    const { location } = response.headers
    if (location === undefined || !REDIRECTS.has(response.status) || given.redirect === "manual")
      return responseOf(response, request.url, redirects > 0)
    if (given.redirect === "error") throw new TypeError(`${url.origin}: it redirects, which this request forbids`)
    request = redirected(request, response.status, location)
  }
  throw new TypeError(`${url.origin}: it redirects more than ${MAX_REDIRECTS} times`)
}

/** Fails with the signal's reason once it aborts. */
const aborted = (signal: AbortSignal) =>
  Effect.callback<never, unknown>((resume, ended) => {
    const abort = () => resume(Effect.fail(signal.reason))
    if (signal.aborted) abort()
    else signal.addEventListener("abort", abort, { signal: ended })
  })

/** Implements `fetch` over the service `Egress`. `run` runs each request. */
export const fetchThrough = (
  egress: { readonly request: (request: HttpRequest) => Effect.Effect<HttpResponse, HttpFailure> },
  run: (request: Effect.Effect<HttpResponse, unknown>) => Promise<HttpResponse>,
  input: string | URL | Request,
  init?: RequestInit,
): Promise<Response> =>
  fetchWith(
    (request, signal) => run(Effect.raceFirst(aborted(signal), egress.request({ ...request, timeoutMs: TIMEOUT_MS }))),
    input,
    init,
  )
