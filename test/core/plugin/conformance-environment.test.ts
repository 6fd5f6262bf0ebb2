import { join } from "node:path"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { vi } from "vitest"
import {
  type ConformanceCheck,
  endOf,
  type InterestSet,
  pluginTools,
  sinkConformance,
  SinkPlugin,
  sourceConformance,
  SourcePlugin,
} from "../../../core/plugin/index.ts"
import { temporaryFolder, writeFiles } from "../../support/process.ts"
import { respond, startReceiver } from "../../support/receiver.ts"

const config = Schema.Struct({ url: Schema.String })

/** Has one event at each height, up to the one that its server reports. */
const source = SourcePlugin.make({
  name: "heights",
  config,
  selector: Schema.Struct({}),
  describe: () => ({ fields: { kind: "record", fields: { height: { kind: "number" } } }, identity: ["height"] }),
  make: async (given) => {
    const { secret, request } = pluginTools()
    const url = await secret(given.url)
    const newest = async () => Number((await request({ method: "GET", url })).headers["x-height"])
    const read = (from: number, to: number, { version, interests }: InterestSet<unknown>) => ({
      events: Array.from({ length: interests.length === 0 ? 0 : to - from + 1 }, (_, i) => from + i).map((height) => ({
        cursor: { primary: height, secondary: 0 },
        index: 0,
        interests: interests.map(({ id }) => id),
        time: height * 1000,
        fields: () => ({ height }),
      })),
      upTo: endOf(to),
      resume: [],
      interests: version,
    })
    return {
      start: async () => endOf(await newest()),
      run: async (run) => {
        const last = await newest()
        for (let next = run.resume.cursor.primary + 1; next <= last; next++)
          await run.emit(read(next, next, await run.interests))
        return new Promise<never>(() => {})
      },
      scan: async ({ from, to, interests }) => [read(from, Math.min(to, await newest()), interests)],
    }
  },
})

const sink = SinkPlugin.make({
  name: "relay",
  config,
  make: async (given) => {
    const { secret, request } = pluginTools()
    const url = await secret(given.url)
    return {
      timeoutMs: 15_000,
      deliver: async (_event, { body }) => void (await request({ method: "POST", url, body })),
    }
  },
})

const failuresOf = (checks: ReadonlyArray<ConformanceCheck>) =>
  Effect.forEach(checks, ({ name, effect }) =>
    Effect.match(effect, { onSuccess: () => [], onFailure: ({ reason }) => [`${name}: ${reason}`] }),
  ).pipe(Effect.map((failures) => failures.flat()))

describe("a conformance suite without an environment", () => {
  it.live("lets a source read a server on loopback", () =>
    Effect.gen(function* () {
      const server = yield* startReceiver()
      server.always(respond(200, { headers: { "x-height": "20" } }))
      const checks = sourceConformance({
        plugin: source,
        config: { url: server.origin },
        refusedConfigs: [{}],
        selectors: [{}],
        refusedSelectors: [null],
        range: { from: 1, to: 10 },
      })
      assert.deepStrictEqual(yield* failuresOf(checks), [])
    }),
  )

  it.live("lets a sink read its secrets from variables and files, and post to a server on loopback", () =>
    Effect.gen(function* () {
      const [{ origin, requests }, folder] = [yield* startReceiver(), yield* temporaryFolder]
      yield* writeFiles(folder, { url: `${origin}/file` })
      yield* Effect.addFinalizer(() => Effect.sync(() => vi.unstubAllEnvs()))
      vi.stubEnv("RELAY_URL", `${origin}/variable`)
      for (const url of ["env:RELAY_URL", `file:${join(folder, "url")}`]) {
        const checks = sinkConformance({ plugin: sink, config: { url }, refusedConfigs: [{ url: "env:RELAY_UNSET" }] })
        assert.deepStrictEqual(yield* failuresOf(checks), [])
      }
      assert.deepStrictEqual([...new Set(requests.map(({ path }) => path))], ["/variable", "/file"])
    }),
  )
})
