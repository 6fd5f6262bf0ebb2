import { existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, statSync, utimesSync } from "node:fs"
import { once } from "node:events"
import { createServer, get, type IncomingMessage } from "node:http"
import type { AddressInfo } from "node:net"
import { join } from "node:path"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Logger, Redacted } from "effect"
import { TestClock } from "effect/testing"
import { vi } from "vitest"
import { earlyBuildLayer } from "../../../server/console/build.ts"
import { makeConsole } from "../../../server/console/serve.ts"
import { packageRoot } from "../../../server/package.ts"
import { assertServesConsole } from "../../support/console-files.ts"
import { temporaryFolder, writeFiles } from "../../support/process.ts"
import { waitUntil } from "../../support/wait.ts"
import { serveFake } from "../serve-fake.ts"

const CACHE = "node_modules/.cache/blockwatcher-console"
const DAY_MS = 86_400_000
const MAIN = "server/console/app/main.ts"

/** A checkout with a tiny console. */
const checkout = Effect.fnUntraced(function* ({ hasVite = true } = {}) {
  const root = yield* temporaryFolder
  yield* writeFiles(root, {
    "package.json": { type: "module" },
    "server/console/vite.config.ts": "export default { root: `${import.meta.dirname}/app`, base: './' }",
    "server/console/app/index.html": '<script type="module" src="./main.ts"></script>',
    [MAIN]: "alert('first')",
  })
  mkdirSync(join(root, "node_modules"))
  if (hasVite) symlinkSync(join(packageRoot, "node_modules/vite"), join(root, "node_modules/vite"))
  return root
})

/** Serves the console of a folder, and returns a function that gets a path. */
const serve = Effect.fnUntraced(function* (root: string) {
  const answer = yield* makeConsole(root)
  const run = Effect.runForkWith(yield* Effect.provide(Effect.context<never>(), Logger.layer([])))
  const server = createServer((request, response) => run(answer(request.url!, request, response)))
  yield* Effect.acquireRelease(
    Effect.promise(() => once(server.listen(0, "127.0.0.1"), "listening")),
    () => Effect.sync(() => server.close().closeAllConnections()),
  )
  return (path: string) =>
    Effect.promise(async () => {
      const response = await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`)
      return { status: response.status, text: await response.text() }
    })
})

const scriptOf = Effect.fnUntraced(function* (ask: Effect.Success<ReturnType<typeof serve>>) {
  const { text } = yield* ask("/")
  return (yield* ask(/\/assets\/[^"]+/.exec(text)?.[0] ?? assert.fail(text))).text
})

describe("in a checkout, the console", () => {
  it.live("is built for the first request, by several servers at once, and again only after a change", () =>
    Effect.gen(function* () {
      const root = yield* checkout()
      const servers = [yield* serve(root), yield* serve(root)]
      assert.isFalse(existsSync(join(root, CACHE)))
      for (const script of yield* Effect.forEach(servers, scriptOf, { concurrency: 2 })) assert.include(script, "first")
      const [build, ...others] = readdirSync(join(root, CACHE))
      assert.isEmpty(others)

      yield* writeFiles(root, { [`${CACHE}/${build}/index.html`]: "cached" })
      assert.strictEqual((yield* (yield* serve(root))("/")).text, "cached")

      yield* writeFiles(root, { [MAIN]: "alert('second')" })
      assert.include(yield* scriptOf(yield* serve(root)), "second")
      assert.include(yield* scriptOf(servers[0]!), "first")
    }),
  )

  it.live("keeps its build and other servers' drafts if the clock is far ahead of the file system's", () =>
    Effect.gen(function* () {
      const root = yield* checkout()
      yield* writeFiles(root, { [`${CACHE}/old/index.html`]: "", [`${CACHE}/other-draft/index.html`]: "" })
      const yesterday = new Date(statSync(root).mtimeMs - DAY_MS)
      utimesSync(join(root, CACHE, "old"), yesterday, yesterday)
      const { now } = Date
      yield* Effect.acquireRelease(
        Effect.sync(() => vi.spyOn(Date, "now").mockImplementation(() => now() + 90 * DAY_MS)),
        (clock) => Effect.sync(() => clock.mockRestore()),
      )
      assert.include(yield* scriptOf(yield* serve(root)), "first")
      assert.match(readdirSync(join(root, CACHE)).toSorted().join(), /^[\da-f]+,other-draft$/)
    }),
  )

  it.effect("says why its build failed, and is built again after a while", () =>
    Effect.gen(function* () {
      const root = yield* checkout()
      yield* writeFiles(root, { [MAIN]: 'import "./absent.ts"' })
      const ask = yield* serve(root)
      const { status, text } = yield* ask("/")
      assert.strictEqual(status, 503)
      assert.match(text, /build failed[^]*absent\.ts[^]*GraphiQL work/)
      assert.isEmpty(readdirSync(join(root, CACHE)))

      yield* writeFiles(root, { [MAIN]: "alert('repaired')" })
      assert.strictEqual((yield* ask("/")).status, 503)
      yield* TestClock.adjust("11 seconds")
      assert.include(yield* scriptOf(ask), "repaired")
    }),
  )

  it.live("says that it needs the development dependencies, or a folder to write to", () =>
    Effect.gen(function* () {
      const bare = yield* serve(yield* checkout({ hasVite: false }))
      assert.include((yield* bare("/")).text, "npm ci --include=dev")
      // Permissions would not stop root.
      const root = yield* checkout()
      yield* writeFiles(root, { "node_modules/.cache": "a file" })
      assert.include((yield* (yield* serve(root))("/")).text, `must be able to write to ${CACHE}`)
    }),
  )
})

describe("an early build of the console", () => {
  /** Notes its process in `builds`, writes its first file, and does not go on until the file `go` exists. */
  const HELD_CONFIG = `
    import { appendFileSync, existsSync, writeFileSync } from "node:fs"
    import { setTimeout } from "node:timers/promises"
    writeFileSync(process.argv.at(-1) + "/index.html", "half")
    appendFileSync("builds", process.pid + " ")
    while (!existsSync("go")) await setTimeout(20)
    export default { root: import.meta.dirname + "/app", base: "./" }`

  const startHeldBuild = Effect.fnUntraced(function* (root: string) {
    yield* writeFiles(root, { "server/console/vite.config.ts": HELD_CONFIG, builds: "" })
    const context = yield* Layer.build(earlyBuildLayer(root))
    const builds = () => readFileSync(join(root, "builds"), "utf8").match(/\d+/g) ?? []
    yield* waitUntil("Vite runs", () => builds().length > 0)
    return { context, builds }
  })

  it.live("begins before the server, which starts meanwhile and does not build again", () =>
    Effect.gen(function* () {
      const root = yield* checkout()
      const { context, builds } = yield* startHeldBuild(root)
      const ask = yield* Effect.provide(serve(root), context)
      const [script] = yield* Effect.all([scriptOf(ask), writeFiles(root, { go: "" })], { concurrency: 2 })
      assert.include(script, "first")
      assert.lengthOf(builds(), 1)
    }),
  )

  it.live("ends with a stop, and leaves no process and no file", () =>
    Effect.gen(function* () {
      const root = yield* checkout()
      const { builds } = yield* Effect.scoped(
        Effect.tap(startHeldBuild(root), ({ context }) => Effect.provide(serve(root), context)),
      )
      assert.throws(() => process.kill(Number(builds()[0]), 0), "ESRCH")
      assert.isEmpty(readdirSync(join(root, CACHE)))
    }),
  )

  it.live("is repeated if it dies", () =>
    Effect.gen(function* () {
      const root = yield* checkout()
      const { context, builds } = yield* startHeldBuild(root)
      process.kill(Number(builds()[0]), "SIGKILL")
      yield* writeFiles(root, { go: "" })
      assert.include(yield* scriptOf(yield* Effect.provide(serve(root), context)), "first")
      assert.lengthOf(readdirSync(join(root, CACHE)), 1)
    }),
  )
})

describe("the server", () => {
  it("gives the console to anyone, with a strict policy, and no other file", async ({ onTestFinished }) => {
    const { origin, address, close } = await serveFake({ token: Redacted.make("s3cret") })
    onTestFinished(close)
    const files = await assertServesConsole(`${origin}/`)

    const nonces = new Set<string>()
    for (const path of ["/", "/?from=chat"]) {
      const page = await fetch(origin + path)
      const policy = page.headers.get("content-security-policy")!
      const nonce = /'nonce-([^']{20,})'/.exec(policy)![1]!
      nonces.add(nonce)
      assert.notMatch(policy, /unsafe|\*|data:/)
      assert.match(policy, /^default-src 'none'.*frame-ancestors 'none'/)
      assert.strictEqual(page.headers.get("cache-control"), "no-store")
      assert.include(await page.text(), `content="${nonce}"`)
    }
    assert.strictEqual(nonces.size, 2)

    const script = files.find(({ pathname }) => pathname.endsWith(".js"))!
    const headersFor = async (encoding: string) =>
      Object.fromEntries((await fetch(script, { method: "HEAD", headers: { "accept-encoding": encoding } })).headers)
    assert.include(await headersFor("br, gzip"), {
      "content-encoding": "gzip",
      "content-type": "text/javascript; charset=utf-8",
      "cache-control": "public, max-age=31536000, immutable",
    })
    for (const encoding of ["identity", "gzip;q=0"]) assert.notProperty(await headersFor(encoding), "content-encoding")

    // `fetch` would resolve the dots itself.
    for (const path of ["/assets/", "/assets/../index.html", "/assets/%2e%2e/index.html", "/assets/%", "/main.tsx"]) {
      const response = await new Promise<IncomingMessage>((resolve) => get({ ...address, path }, resolve))
      assert.strictEqual(response.resume().statusCode, 404, path)
    }
    assert.strictEqual((await fetch(origin, { method: "POST" })).status, 404)
  })
})
