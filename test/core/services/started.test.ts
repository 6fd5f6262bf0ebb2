import { Schema } from "effect"
import { afterAll, beforeAll, describe, expect, expectTypeOf, it } from "vitest"
import {
  Blockwatcher,
  type FeedItem,
  InvalidPosition,
  layerSqlite,
  NotFound,
  Redacted,
  Refused,
  type Started,
  Stopped,
} from "../../../core/index.ts"
import { runEffect, Secrets, SinkPlugin } from "../../../core/plugin/index.ts"
import { GraphqlServer } from "../../../server/index.ts"
import { freePort } from "../../support/free-port.ts"
import { allTransfers, transfer } from "../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../support/scripted-source.ts"

const start = (chain: ScriptedFeed) =>
  Blockwatcher.start({
    storage: layerSqlite({ path: ":memory:" }),
    plugins: [scriptedSource(chain)],
    resources: {
      networks: [{ id: "test", module: "scripted", config: {} }],
      monitors: [allTransfers([])],
      lists: [{ id: "customers", values: [] }],
    },
  })

/** Asks for all at once. */
const take = (items: AsyncIterator<FeedItem>, length: number): Promise<Array<FeedItem>> =>
  Promise.all(Array.from({ length }, async () => (await items.next()).value))

describe("a runtime without Effect", () => {
  const chain = new ScriptedFeed()
  let watcher: Started
  beforeAll(async () => void (watcher = await start(chain)))
  afterAll(() => watcher.stop())

  it("adds an address to a list, and records who did", async () => {
    const list = await watcher.with({ actor: "sign-up" }).resources.changeList("customers", { add: ["ann"] })
    expect(list.contains("ann")).toBe(true)
    expect(await watcher.resources.lists()).toMatchObject([{ id: "customers", count: 1 }])
    const { entries } = await watcher.auditLog.entries()
    expect(entries).toContainEqual(expect.objectContaining({ actor: "sign-up", operation: "changeList" }))
  })

  it("offers every service", async () => {
    const { deadLetters, activity, seeds, actions, cluster, resources, health, faults } = watcher
    const results = [deadLetters.groups(), activity.sinks([]), seeds.check([]), cluster.servers()]
    expect(await Promise.all(results)).toEqual([[], [], 0, []])
    expect([cluster.address, resources.seedFileOf("monitor", "none")]).toEqual([null, null])
    for (const read of [health, faults, actions.overview]) await expect(read()).resolves.toBeTypeOf("object")
    expect(cluster).not.toHaveProperty("handle")
    expectTypeOf(cluster).not.toHaveProperty("handle")
    expectTypeOf(resources.deleteList).toEqualTypeOf<(id: string) => Promise<void>>()
  })

  it("rejects with the errors of the services", async () => {
    const { resources, feed } = watcher
    await expect(resources.changeList("none", { add: ["ann"] })).rejects.toBeInstanceOf(NotFound)
    await expect(resources.putMonitor({ id: "half" })).rejects.toBeInstanceOf(Refused)
    await expect(feed.open({ after: "nonsense" })).rejects.toBeInstanceOf(InvalidPosition)
    await expect(Array.fromAsync(resources.backtest("none", { from: 1, to: 1 }))).rejects.toBeInstanceOf(NotFound)
  })

  it("has no gap and no repeat in a feed that is read late, left and resumed", async () => {
    const [early, late] = [await watcher.feed.open(), await watcher.feed.open({ monitor: "all" })]
    chain.append([transfer(1), transfer(2)], [transfer(3)])
    const all = await take(early, 3)
    chain.fork(1, "b", [], [])
    all.push(...(await take(early, 1)))
    expect(all.map(({ _tag }) => _tag)).toEqual(["MatchEmitted", "MatchEmitted", "MatchEmitted", "MatchRetracted"])
    const seen: Array<FeedItem> = []
    for await (const item of late) if (seen.push(item) === 1) break
    expect(await Array.fromAsync(late)).toEqual([])
    seen.push(...(await take(await watcher.feed.open({ after: seen[0]!.position }), 3)))
    expect(seen).toEqual(all)
  })

  it("ends loops and refuses calls after an abort", async () => {
    const controller = new AbortController()
    const { feed, resources } = watcher.with({ signal: controller.signal })
    const loop = Array.fromAsync(await feed.open())
    await resources.lists()
    controller.abort(new Error("enough"))
    expect(await loop).toEqual([])
    await expect(resources.deleteList("customers")).rejects.toThrow("enough")
    await expect(Array.fromAsync(resources.backtest("all", { from: 1, to: 1 }))).rejects.toThrow("enough")
    expect(await watcher.resources.lists()).toHaveLength(1)
  })

  it("ends its loops, calls and server when it stops", async () => {
    await using own = await start(new ScriptedFeed())
    const authenticate = async (token: Redacted.Redacted) =>
      Redacted.value(token) === "mine" ? ({ name: "me", scope: "admin" } as const) : null
    const { url } = await GraphqlServer.start(own, {
      host: "127.0.0.1",
      port: await freePort(),
      token: "secret",
      closeTimeoutMs: 1,
      authenticate,
    })
    const statusFor = async (token: string) =>
      (await fetch(`${url}?query={__typename}`, { headers: { authorization: `Bearer ${token}` } })).status
    const { feed, resources, actions } = own
    const endless = [await feed.open(), feed.checkpoints(), await resources.watchChanges(), actions.changes()]
    const loops = endless.map((items) => Array.fromAsync<unknown>(items))
    expect([await statusFor("secret"), await statusFor("mine"), await statusFor("other")]).toEqual([200, 200, 401])
    await Promise.all([own.stop(), ...loops])
    await expect(resources.lists()).rejects.toBeInstanceOf(Stopped)
    await expect(statusFor("secret")).rejects.toThrow("fetch failed")
  })
})

describe("a second runtime in a process", () => {
  it("reads the environment variables as they are when it starts", async ({ onTestFinished }) => {
    onTestFinished(() => void delete process.env["STARTED_SECRET"])
    const seen = new Set<string>()
    const reader = SinkPlugin.make({
      name: "reader",
      config: Schema.Struct({}),
      make: async () => {
        seen.add(Redacted.value(await runEffect(Secrets.use(({ resolve }) => resolve("env:STARTED_SECRET")))))
        return { timeoutMs: 1000, deliver: async () => {} }
      },
    })
    for (const value of ["first", "second"]) {
      process.env["STARTED_SECRET"] = value
      const runtime = await Blockwatcher.start({
        storage: layerSqlite({ path: ":memory:" }),
        plugins: [reader],
        resources: { sinks: [{ id: "reader", module: "reader", config: {} }] },
      })
      await runtime.stop()
    }
    expect([...seen]).toEqual(["first", "second"])
  })
})
