import { readFile } from "node:fs/promises"
import { stripTypeScriptTypes } from "node:module"
import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { launchBrowser } from "../../support/browser.ts"
import { waitForCheckpoint } from "../../support/network.ts"
import { startRuntime } from "../../support/runtime.ts"
import { allTransfers, transfer } from "../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../support/scripted-source.ts"
import { waitFor } from "../../support/wait.ts"
import { startFront, startMock, TOKEN } from "./support.ts"

const pageFor = (url: string) => `<script type="module">
  import { follow } from "/client/index.ts"
  window.seen = []
  await follow({ url: "${url}", token: "wrong" }).next().catch(({ code }) => seen.push(code))
  const onConnect = () => seen.length === 1 && seen.push("connected")
  for await (const change of follow({ url: "${url}", token: "${TOKEN}", onConnect }))
    seen.push(change.match?.event.args.value ?? change.type)
</script>`

it.live("follow runs in a page of another origin, without a bundler, across a restart and a fork", () =>
  Effect.gen(function* () {
    const feed = new ScriptedFeed()
    const resources = { networks: [{ id: "test", module: "scripted", config: {} }], monitors: [allTransfers([])] }
    const runtime = yield* startRuntime({ plugins: [scriptedSource(feed)], resources })
    const { url, serve, cut } = yield* startFront
    const origin = yield* startMock(async ({ url: path = "" }, response) => {
      if (!path.startsWith("/client/")) return void response.setHeader("content-type", "text/html").end(pageFor(url))
      const source = await readFile(join(import.meta.dirname, "../../..", path), "utf8")
      response.setHeader("content-type", "text/javascript").end(stripTypeScriptTypes(source))
    })
    const { context } = yield* launchBrowser
    const page = yield* Effect.promise(() => context.newPage())
    const seen = Effect.promise(() => page.evaluate<Array<string>>("window.seen ?? []"))
    const until = (count: number) => waitFor(`${count} are seen`, seen, ({ length }) => length >= count)

    yield* Effect.scoped(Effect.all([serve(runtime, [origin]), Effect.promise(() => page.goto(origin)), until(2)]))
    feed.append([transfer(1)], [transfer(2)])
    yield* waitForCheckpoint(runtime, "test", 2)
    yield* serve(runtime, [origin])
    yield* until(4)
    cut()
    feed.fork(1, "b", [transfer(3)])
    assert.deepStrictEqual(yield* until(6), ["UNAUTHENTICATED", "connected", "1", "2", "revert", "3"])
  }),
)
