import { Effect, type Scope } from "effect"
import { type BrowserContext, chromium } from "playwright-core"
import { programPath } from "./programs.ts"

const isLoopback = (url: string): boolean =>
  !/^(https?|wss?):/.test(url) || /^(127\.|localhost$|\[::1\]$)/.test(new URL(url).hostname)

/** A browser with a profile of its own. */
export interface TestBrowser {
  readonly context: BrowserContext
  /** The external URLs that pages requested. All are blocked. */
  readonly outside: Array<string>
}

/** Starts Chromium, with or without its back/forward cache; it ends with the scope. */
const launch = Effect.fnUntraced(function* (hasPageCache: boolean): Effect.fn.Return<TestBrowser, never, Scope.Scope> {
  const browser = yield* Effect.acquireRelease(
    Effect.promise(() =>
      chromium.launch({
        executablePath: programPath("chromium"),
        ignoreDefaultArgs: hasPageCache ? ["--disable-back-forward-cache"] : [],
        args: [
          ...(hasPageCache ? ["--enable-bfcache"] : []),
          "--disable-gpu",
          "--disable-dev-shm-usage",
          "--disable-background-networking",
          "--disable-component-update",
          "--disable-domain-reliability",
          "--disable-sync",
          "--no-first-run",
          "--no-pings",
          "--font-render-hinting=none",
          "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost",
        ],
      }),
    ),
    (browser) => Effect.promise(() => browser.close()),
  )
  const outside: Array<string> = []
  const context = yield* Effect.promise(() => browser.newContext({ viewport: { width: 1280, height: 800 } }))
  yield* Effect.promise(() =>
    context.route(
      (url) => !isLoopback(url.href),
      (route) => {
        outside.push(route.request().url())
        return route.abort()
      },
    ),
  )
  context.on("page", (page) =>
    page.on("websocket", (socket) => {
      if (!isLoopback(socket.url())) outside.push(socket.url())
    }),
  )
  return { context, outside }
})

/** Starts Chromium; it ends with the scope. */
export const launchBrowser = launch(false)

/** Starts Chromium with its back/forward cache. Playwright cannot drive a page that comes from there until it has loaded again. */
export const launchCachingBrowser = launch(true)
