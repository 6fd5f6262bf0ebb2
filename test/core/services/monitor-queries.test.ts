import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import type { MonitorSearch, Resources } from "../../../core/index.ts"
import log from "../../../plugins/sinks/log/index.ts"
import evmRpc from "../../../plugins/sources/evm-rpc/index.ts"
import { USDC } from "../../support/constants.ts"
import { resourcesOf, startRuntime } from "../../support/runtime.ts"
import { ScriptedFeed, scriptedSource } from "../../support/scripted-source.ts"
import { waitFor } from "../../support/wait.ts"

const abi = ["Paused", "Upgraded"].map((name) => ({ type: "event", name, inputs: [] }))

const scripted = (id: string, more: object = {}) => ({ id, network: "s", selector: { name: id }, sinks: [], ...more })
/** Disabled, so that no node is asked. */
const onChain = (id: string, selector: object) => scripted(id, { network: "evm", enabled: false, selector })

const start = Effect.fnUntraced(function* (monitors: ReadonlyArray<any>) {
  const feed = new ScriptedFeed()
  const networks = [
    { id: "s", module: "scripted", config: {} },
    { id: "evm", module: "evm-rpc", config: { chain_id: 1, urls: ["http://127.0.0.1:1"] } },
  ]
  const resources = { networks, monitors, sinks: [{ id: "log", module: "log", config: {} }] }
  return {
    feed,
    resources: resourcesOf(yield* startRuntime({ plugins: [scriptedSource(feed), evmRpc, log], resources })),
  }
})

const idsOf = (resources: Resources["Service"], search: MonitorSearch) =>
  Effect.map(resources.searchMonitors(search), ({ items }) => items.map(({ node }) => node.id))

describe("searchMonitors", () => {
  it.live("finds every word in ids, titles, labels and selectors, in any case", () =>
    Effect.gen(function* () {
      const { resources } = yield* start([
        onChain("usdc", { kind: "event", address: [USDC], event: "event Transfer(address indexed from)" }),
        onChain("proxy", { kind: "event", address: [USDC], abi }),
        scripted("big", { title: "Große Überweisung (1.5%)", labels: { team: "Security" } }),
      ])
      for (const [search, expected] of [
        [{}, ["big", "proxy", "usdc"]],
        [{ text: " \n" }, ["big", "proxy", "usdc"]],
        [{ network: "evm" }, ["proxy", "usdc"]],
        [{ text: ` ${USDC.toLowerCase()} ` }, ["proxy", "usdc"]],
        [{ text: "TRANSFER 0xa0b8" }, ["usdc"]],
        [{ text: "upgraded" }, ["proxy"]],
        [{ text: "u\u0308berw (1.5%)" }, ["big"]],
        [{ text: "team=security" }, ["big"]],
        [{ text: "security", network: "evm" }, []],
        [{ text: ".*" }, []],
        [{ match: {} }, ["big", "proxy", "usdc"]],
        [{ match: { labels: { team: "Security" } } }, ["big"]],
        [{ match: { networks: ["evm"], monitors: ["big", "usdc"] } }, ["usdc"]],
      ] as const) {
        assert.deepStrictEqual(yield* idsOf(resources, search), [...expected], JSON.stringify(search))
      }
      assert.deepStrictEqual(yield* resources.monitorCounts, [
        { id: "s", count: 1 },
        { id: "evm", count: 2 },
      ])
      yield* resources.putMonitor(scripted("big", { title: "Small" }))
      assert.deepStrictEqual(yield* idsOf(resources, { text: "team=security" }), [])
    }),
  )

  it.live("pages without a gap while monitors come and go, and refuses bad input", () =>
    Effect.gen(function* () {
      const { resources } = yield* start(["d", "b", "a", "c"].map((id) => scripted(id)))
      const page = yield* resources.searchMonitors({ first: 2 })
      assert.deepInclude(page, { hasNextPage: true, totalCount: 4 })
      yield* resources.deleteMonitor("b")
      yield* resources.putMonitor(scripted("bb"))
      const after = page.endCursor!
      assert.deepStrictEqual(yield* idsOf(resources, { after }), ["bb", "c", "d"])
      assert.isFalse((yield* resources.searchMonitors({ after, first: 3 })).hasNextPage)
      const failureOf = (search: MonitorSearch) => Effect.flip(resources.searchMonitors(search))
      assert.strictEqual((yield* failureOf({ after: "nonsense" }))._tag, "InvalidPosition")
      assert.include((yield* failureOf({ text: "x".repeat(501) })).message, "at most 500")
      assert.include((yield* failureOf({ first: 0 })).message, "first: is 0")
    }),
  )
})

it.live("the monitors with problems follow events, templates, routes, edits and deletions", () =>
  Effect.gen(function* () {
    const { sinks: _, ...unrouted } = scripted("unrouted")
    const { feed, resources } = yield* start([
      unrouted,
      scripted("fine"),
      scripted("divides", { predicate: "1 / args.value > 0" }),
      scripted("worded", { message: "{% if event.name %}{% endif %}" }),
    ])
    const expect = Effect.fnUntraced(function* (...ids: ReadonlyArray<string>) {
      yield* waitFor(
        `the problems are those of ${ids}`,
        idsOf(resources, { withProblems: true }),
        (found) => `${found}` === `${ids}`,
      )
      const all = (yield* resources.monitors).filter(({ error, warning }) => error ?? warning)
      assert.sameDeepMembers([...(yield* resources.monitorsWithProblems)], all)
    })
    feed.append([])
    yield* waitFor("they take effect", resources.monitors, (all) =>
      all.every(({ effectiveFrom }) => effectiveFrom !== null),
    )
    yield* expect("unrouted")
    feed.append([{ name: "divides", value: 0n }])
    yield* expect("divides", "unrouted")
    yield* resources.message({ id: "1", monitor: "worded", network: "s", event: { name: "worded" } })
    yield* expect("divides", "unrouted", "worded")
    yield* resources.putRoute({ id: "all", match: {}, sinks: ["log"] })
    yield* expect("divides", "worded")
    yield* resources.deleteMonitor("worded")
    yield* resources.putMonitor(scripted("divides"))
    yield* expect()
  }),
)
