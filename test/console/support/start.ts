import { join } from "node:path"
import { Context, Effect, Layer, Logger } from "effect"
import type { Page } from "playwright-core"
import { builtInDirectories } from "../../../core/plugin/loader/builtin.ts"
import { SCOPES, type Scope } from "../../../server/access/caller.ts"
import { GraphqlServer } from "../../../server/http.ts"
import { seedStatusLayer } from "../../../server/seeds/status.ts"
import { launchBrowser } from "../../support/browser.ts"
import { graphqlData } from "../../support/graphql.ts"
import { temporaryFolder, writeFiles } from "../../support/process.ts"
import { startRuntime } from "../../support/runtime.ts"

export type ConsoleOptions = Parameters<typeof startRuntime>[0] & {
  /** Whether the server needs a token. Each scope then has one, with the scope's name. */
  readonly tokens?: boolean
}

export const tokenOf = (scope: Scope): string => `the-${scope}-token`

/** The browser logs these for refused requests and lost connections, which tests cause on purpose. */
const NETWORK_ERROR = /^(Failed to load resource|WebSocket connection to)/

/** Starts a runtime with the built-in plugins, its server and a browser. They end with the scope. */
export const startConsole = Effect.fnUntraced(
  function* ({ tokens = false, ...options }: ConsoleOptions) {
    const { context, outside } = yield* launchBrowser
    const runtime = yield* startRuntime({
      pluginDirectories: builtInDirectories,
      egress: { loopback: true, allow: [] },
      ...options,
    })
    const folder = yield* temporaryFolder
    const tokensFile = join(folder, "tokens.json")
    const entries = SCOPES.map((scope) => ({
      name: scope,
      scope,
      token: tokenOf(scope),
      ...(scope === "subscribe" && { monitors: [] }),
    }))
    yield* writeFiles(folder, { "tokens.json": entries })
    const server = yield* GraphqlServer.layer({
      host: "127.0.0.1",
      port: 0,
      open: true,
      tokensFile: tokens ? tokensFile : null,
      closeTimeoutMs: 100,
    }).pipe(Layer.provideMerge(seedStatusLayer), Layer.provideMerge(Layer.succeedContext(runtime)), Layer.build)
    const { url, consoleUrl } = Context.get(server, GraphqlServer)

    const troubles: Array<string> = []
    context.setDefaultTimeout(30_000)
    context.on("weberror", (error) => troubles.push(error.error().stack ?? error.error().message))
    // Violations of the CSP are among them.
    context.on("console", (message) => {
      if (message.type() === "error" && !NETWORK_ERROR.test(message.text())) troubles.push(message.text())
    })

    return {
      runtime,
      url,
      consoleUrl,
      tokensFile,
      context,
      /** Runs an effect with the runtime's services. */
      run: Effect.runPromiseWith(server),
      /** Sends an operation as the admin, and returns its data. */
      api: <Data = any>(query: string, variables: Readonly<Record<string, unknown>> = {}): Promise<Data> =>
        graphqlData<Data>(url, query, variables, { authorization: `Bearer ${tokenOf("admin")}` }),
      /** Opens a view such as `/sinks?x=1` in a new tab, signed in with a scope. Null does not sign in. */
      open: async (view = "/", scope: Scope | null = "admin"): Promise<Page> => {
        const page = await context.newPage()
        await page.emulateMedia({ reducedMotion: "reduce" })
        if (tokens && scope !== null) {
          // Only once, so that the page can sign out.
          await page.addInitScript(
            `if (!sessionStorage.opened) Object.assign(sessionStorage, { opened: 1, "blockwatcher token /": "${tokenOf(scope)}" })`,
          )
        }
        const response = await page.goto(`${consoleUrl}#${view}`, { timeout: 90_000 })
        if (!response!.ok()) throw new Error(await response!.text())
        return page
      },
      /** Returns and forgets the pages' errors, violations of the CSP, and requests to other hosts. */
      takeTroubles: (): ReadonlyArray<string> => [...troubles.splice(0), ...outside.splice(0)],
    }
  },
  Effect.provide(Logger.layer([])),
)

export type TestConsole = Effect.Success<ReturnType<typeof startConsole>>
