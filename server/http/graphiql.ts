import type { IncomingMessage, ServerResponse } from "node:http"
import { promisify } from "node:util"
import { gzip } from "node:zlib"
import { Clock, Effect } from "effect"
import { SESSION_SCRIPT } from "./browser-session.ts"
import { hasBasic } from "./credentials.ts"
import { COUNTDOWN, COUNTDOWN_HEADER, ReorgSchedule } from "./graphiql-countdown.ts"
import { EXAMPLES } from "./graphiql-examples.ts"
import { FETCHER_SCRIPT } from "./graphiql-fetcher.ts"
import { TOKEN_HEADERS, TOKEN_SCRIPT } from "./graphiql-token.ts"
import { acceptsGzip } from "./reply.ts"

/** Keeps the page from loading anything from other sites. */
const CONTENT_SECURITY_POLICY = [
  "default-src 'none'",
  "script-src 'unsafe-inline' 'unsafe-eval' blob:",
  "worker-src blob:",
  "style-src 'unsafe-inline'",
  "img-src data:",
  "font-src data:",
  "connect-src 'self' ws: wss:",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join("; ")

/**
 * Keeps tabs in place, because GraphiQL shifts a tab the first time it is pressed, which loses the click. The logo gives way
 * to them.
 */
const TABS_STYLE = `<style>
.graphiql-tab:focus-within{transform:none!important}
.graphiql-logo{display:none}
</style>`

/** The call in Yoga's page that starts GraphiQL. Its options are JSON, so they cannot carry a function. */
const START = "YogaGraphiQL.renderYogaGraphiQL("

const startScript = (hasToken: boolean) => `<script>
const start = async (root, options) => {
  const token = await keepToken(${hasToken})
  ${START}root, {
    ...options,
    ...token.options,
    fetcher: makeFetcher(token),
    // Yoga's listener copies the editor's text into the URL, though it may hold a secret, or be too long for a request.
    onEditQuery: undefined,
  })
}
</script>`

const render = async (
  hasToken: boolean,
  isDevnet: boolean,
  isBehindBasic: boolean,
): Promise<{ readonly plain: Buffer; readonly gzipped: Buffer }> => {
  const { renderGraphiQL } = await import("@graphql-yoga/render-graphiql")
  const headers = hasToken ? TOKEN_HEADERS : null
  const additions = [TABS_STYLE, isDevnet ? COUNTDOWN : "", TOKEN_SCRIPT, FETCHER_SCRIPT, startScript(hasToken)]
  const page = renderGraphiQL({
    title: "blockwatcher",
    ...(headers === null ? {} : { defaultHeaders: headers }),
    defaultTabs: EXAMPLES.map((query) => ({ query, headers })),
  })
  // It comes first, so that a link's token leaves the address bar before the large page has arrived.
  const session = `<meta name="behind-basic" content="${isBehindBasic}"><script>${SESSION_SCRIPT}</script>`
  const plain = Buffer.from(
    page
      .replace(START, "start(")
      .replace("<title>", () => `${session}<title>`)
      .replace("</head>", () => `${additions.join("")}</head>`),
  )
  return { plain, gzipped: await promisify(gzip)(plain) }
}

/** Whether the request comes from a browser that opens the page. */
export const wantsGraphiql = ({ method, headers }: IncomingMessage): boolean =>
  (method === "GET" || method === "HEAD") && (headers.accept ?? "").includes("text/html")

/** Serves the page, which is rendered on first use: the module is large and most servers never need it. */
export const makeGraphiql = Effect.fnUntraced(function* (hasToken: boolean) {
  const reorg = yield* ReorgSchedule
  const cachedPage = (isBehindBasic: boolean) =>
    Effect.cached(Effect.promise(() => render(hasToken, reorg !== null, isBehindBasic)))
  const usual = yield* cachedPage(false)
  const behindBasic = yield* cachedPage(true)
  return Effect.fnUntraced(function* (request: IncomingMessage, response: ServerResponse) {
    const { plain, gzipped } = yield* hasBasic(request.headers) ? behindBasic : usual
    const compressed = acceptsGzip(request)
    const body = compressed ? gzipped : plain
    if (reorg !== null)
      response.setHeader(COUNTDOWN_HEADER, Math.ceil((reorg.dueAt - (yield* Clock.currentTimeMillis)) / 1000))
    response.writeHead(200, {
      "content-type": "text/html; charset=utf-8",
      "content-length": body.byteLength,
      "content-security-policy": CONTENT_SECURITY_POLICY,
      "referrer-policy": "no-referrer",
      "x-content-type-options": "nosniff",
      vary: "accept, accept-encoding",
      ...(compressed ? { "content-encoding": "gzip" } : {}),
    })
    response.end(request.method === "HEAD" ? undefined : body)
  })
})
