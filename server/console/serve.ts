import { randomBytes } from "node:crypto"
import { readFile } from "node:fs/promises"
import type { IncomingMessage, ServerResponse } from "node:http"
import { extname, join } from "node:path"
import { promisify } from "node:util"
import { gzip } from "node:zlib"
import { Effect, Exit, Fiber } from "effect"
import { hasBasic } from "../http/credentials.ts"
import { acceptsGzip, notFound, sendRefusal } from "../http/reply.ts"
import { builtConsole, ConsoleUnavailable, EarlyBuild, filesIn } from "./build.ts"

const ASSETS = "/assets/"

const TYPES: Readonly<Record<string, string>> = {
  ".css": "text/css; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".svg": "image/svg+xml",
  ".woff2": "font/woff2",
}

/**
 * How long after a failed build it is tried again. That is no sooner, because a request for the page needs no token.
 */
const RETRY_AFTER = "10 seconds"

/** The console loads nothing from the internet. */
const policy = (nonce: string): string =>
  [
    "default-src 'none'",
    `script-src 'self' 'nonce-${nonce}'`,
    `style-src 'self' 'nonce-${nonce}'`,
    "img-src 'self'",
    "font-src 'self'",
    "connect-src 'self'",
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
  ].join("; ")

interface Content {
  readonly type: string
  readonly plain: Buffer
  readonly gzipped?: Buffer
}

/**
 * Reads a build into memory and compresses its assets. Requests are answered from there, so no path of theirs reaches
 * the file system.
 */
const readBuild = async (folder: string) => {
  const readAsset = async (name: string): Promise<readonly [string, Content]> => {
    const plain = await readFile(join(folder, ASSETS, name))
    const gzipped = await promisify(gzip)(plain, { level: 9 })
    const type = TYPES[extname(name)] ?? "application/octet-stream"
    return [ASSETS + name, { type, plain, ...(gzipped.length < plain.length && { gzipped }) }]
  }
  // One after another, the files would wait for hundreds of turns of a busy event loop.
  const assets = new Map(await Promise.all(filesIn(join(folder, ASSETS)).map(readAsset)))
  return { page: await readFile(join(folder, "index.html"), "utf8"), assets }
}

const load = Effect.fnUntraced(
  function* (root: string) {
    const folder = yield* builtConsole(root)
    return yield* Effect.tryPromise({
      try: () => readBuild(folder),
      catch: (cause) =>
        new ConsoleUnavailable({ message: "The console's files cannot be read. Install blockwatcher again.", cause }),
    })
  },
  Effect.tapError(({ message }) => Effect.logWarning(message)),
)

const send = (request: IncomingMessage, response: ServerResponse, status: number, content: Content, cache: string) => {
  const gzipped = acceptsGzip(request) ? content.gzipped : undefined
  const body = gzipped ?? content.plain
  response.writeHead(status, {
    "content-type": content.type,
    "content-length": body.byteLength,
    "cache-control": cache,
    "referrer-policy": "no-referrer",
    "x-content-type-options": "nosniff",
    vary: "accept-encoding",
    ...(gzipped && { "content-encoding": "gzip" }),
  })
  response.end(body)
}

export const isConsolePath = (path: string): boolean => path === "/" || path.startsWith(ASSETS)

/**
 * Serves the console of the package at `root`. It is loaded as soon as an early build ends. Without one, it is loaded
 * for the first request, so that a server whose console nobody opens pays nothing.
 */
export const makeConsole = Effect.fnUntraced(function* (root: string, prefix = "") {
  const scope = yield* Effect.scope
  const earlyBuild = yield* EarlyBuild
  const loadOnceBuilt = earlyBuild === null ? load(root) : Effect.andThen(Fiber.await(earlyBuild), load(root))
  // In the server's scope, so that a stop ends the build.
  const loading = Effect.flatMap(Effect.forkIn(loadOnceBuilt, scope), Fiber.join)
  const build = yield* Effect.cachedWithTTL(loading, (exit) => (Exit.isSuccess(exit) ? Infinity : RETRY_AFTER))
  if (earlyBuild !== null) yield* Effect.forkScoped(build)

  return (path: string, request: IncomingMessage, response: ServerResponse): Effect.Effect<void> => {
    if (request.method !== "GET" && request.method !== "HEAD")
      return Effect.sync(() => sendRefusal(response, notFound(prefix)))
    const nonce = randomBytes(16).toString("base64")
    response.setHeader("content-security-policy", policy(nonce))
    const sendPage = (status: number, type: string, text: string) =>
      send(request, response, status, { type: `${type}; charset=utf-8`, plain: Buffer.from(text) }, "no-store")
    const filledIn = (page: string) =>
      page.replaceAll("CSP_NONCE", nonce).replace("IS_BEHIND_BASIC", String(hasBasic(request.headers)))
    return Effect.match(build, {
      onFailure: ({ message }) =>
        sendPage(503, "text/plain", `${message}\n\nThe API and GraphiQL work, at ${prefix}/graphql.\n`),
      onSuccess: ({ page, assets }) => {
        if (path === "/") return sendPage(200, "text/html", filledIn(page))
        const asset = assets.get(path)
        if (asset === undefined) return sendRefusal(response, notFound(prefix))
        send(request, response, 200, asset, "public, max-age=31536000, immutable")
      },
    }).pipe(Effect.onInterrupt(() => Effect.sync(() => response.destroy())))
  }
})
