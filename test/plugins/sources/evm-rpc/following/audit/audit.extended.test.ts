import { assert, describe } from "@effect/vitest"
import { Effect } from "effect"
import type { LateBatch } from "../../../../../../core/plugin/contract/source.ts"
import { endOf } from "../../../../../../core/model/cursor.ts"
import { SimulatedChain } from "../../../../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../../../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER, transfer } from "../../../../../../server/devnet/simulated/transfer.ts"
import { created, CREATED, FACTORY } from "../../../../../support/factory.ts"
import { waitUntil } from "../../../../../support/wait.ts"
import { drive, makeSource, positions, quick, transferInterests, watching } from "../../driver.ts"
import { live } from "../../live.ts"
import { omit, three } from "./omitting.ts"

const audited = { ...quick, audit: "receipts" }

const found = (late: ReadonlyArray<LateBatch>) => positions(late.flatMap(({ events }) => events))

describe("the audit of receipts", () => {
  live(
    "hands over late what a node left out, far from the head and near it, once",
    Effect.gen(function* () {
      const chain = new SimulatedChain().mine(300, three)
      const node = yield* simulatedNode(chain)
      node.blockTimestamps = false
      omit(node, 7, 150, 295, 303)
      const source = yield* makeSource({ ...audited, url: node.url, max_block_range: 50 })
      const { driven } = yield* drive(source)
      yield* waitUntil("the head is reached", () => driven.upTo === 300)
      chain.mine(8, three)
      yield* waitUntil("all are found", () => found(driven.late).length === 4)
      assert.deepStrictEqual(found(driven.late), ["7:1", "150:1", "295:1", "303:1"])
      for (const { events, resume, interests } of driven.late) {
        const [event] = events
        const block = chain.at(event!.cursor.primary)!
        assert.deepStrictEqual(resume, [{ primary: block.number, hash: block.hash }])
        assert.strictEqual(event!.time, block.timestamp * 1000)
        assert.strictEqual((event!.fields()["args"] as any).value, BigInt(block.number * 10 + 1))
        assert.strictEqual(interests, 1)
      }
      chain.mine(4, three)
      yield* waitUntil("the audit goes on", () => node.count("eth_getBlockReceipts") >= 309 && driven.upTo === 312)
      assert.strictEqual(driven.late.length, 4)
      assert.strictEqual(driven.events.length, 3 * 312 - 4)
    }),
  )

  live(
    "asks another provider than the one that answered, and leaves that one aside",
    Effect.gen(function* () {
      const chain = new SimulatedChain().mine(20, three)
      const [lazy, good] = [yield* simulatedNode(chain), yield* simulatedNode(chain)]
      omit(lazy, 12)
      const source = yield* makeSource({ ...audited, urls: [lazy.url, good.url] })
      const { driven } = yield* drive(source)
      yield* waitUntil("it is found", () => found(driven.late).length === 1)
      assert.deepStrictEqual(found(driven.late), ["12:1"])
      assert.strictEqual(lazy.count("eth_getBlockReceipts"), 0)
      chain.mine(1, three)
      yield* waitUntil("the other one is asked", () => good.count("eth_getLogs") > 0)
    }),
  )

  live(
    "finds a contract of a factory whose creation a node left out, with what it logged since",
    Effect.gen(function* () {
      const chain = new SimulatedChain()
        .mine(99, () => [transfer(20, 1, 2, 1)])
        .mine(1, () => [created(21), created(20), transfer(20, 1, 2, 1)])
        .mine(110, () => [transfer(20, 1, 2, 1)])
      const node = yield* simulatedNode(chain)
      omit(node, 100)
      const source = yield* makeSource({ ...audited, url: node.url, max_block_range: 50 })
      const factory = { address: FACTORY, event: CREATED, param: "pool" }
      const { driven } = yield* drive(source, {
        interests: watching({ kind: "event", event: TRANSFER, address: { factory } }),
      })
      yield* waitUntil("the audit is at the head", () => found(driven.late).length + driven.events.length >= 108)
      chain.mine(4, () => [transfer(20, 1, 2, 1)])
      yield* waitUntil("the audit goes on", () => found(driven.late).length + driven.events.length === 115)
      const all = [...found(driven.late), ...positions(driven.events)]
      assert.deepStrictEqual(new Set(all), new Set(["100:2", ...Array.from({ length: 114 }, (_, i) => `${101 + i}:0`)]))
      assert.lengthOf(all, 115)
      for (const handed of [driven.batches, driven.late]) {
        const children = handed.flatMap(({ records = [] }) => records.map(({ value }) => value))
        assert.isTrue(children.includes(addressOf(20)), "it is recorded with what comes first")
      }
    }),
  )

  live(
    "finds that a factory told of a contract earlier than was known, and what it logged from then on",
    Effect.gen(function* () {
      const chain = new SimulatedChain()
        .mine(49, () => [transfer(20, 1, 2, 1)])
        .mine(1, () => [created(21), created(20), transfer(20, 1, 2, 1)])
        .mine(29, () => [transfer(20, 1, 2, 1)])
        .mine(1, () => [created(20), transfer(20, 1, 2, 1)])
        .mine(120, () => [transfer(20, 1, 2, 1)])
      const node = yield* simulatedNode(chain)
      omit(node, 50)
      const source = yield* makeSource({ ...audited, url: node.url, max_block_range: 50 })
      const factory = { address: FACTORY, event: CREATED, param: "pool" }
      const { driven } = yield* drive(source, {
        interests: watching({ kind: "event", event: TRANSFER, address: { factory } }),
      })
      yield* waitUntil("all are found", () => driven.events.length === 121 && found(driven.late).length === 30)
      assert.deepStrictEqual(found(driven.late), ["50:2", ...Array.from({ length: 29 }, (_, i) => `${51 + i}:0`)])
      chain.mine(4, () => [transfer(20, 1, 2, 1)])
      yield* waitUntil("the new place is recorded", () => driven.upTo === 204)
      const places = driven.batches.flatMap(({ records = [] }) =>
        records.flatMap(({ value, cursor }) => (value === addressOf(20) ? [cursor.primary] : [])),
      )
      assert.strictEqual(places.at(-1), 50)
    }),
  )

  live(
    "waits at a provider that has other blocks, and finds nothing in blocks that are gone",
    Effect.gen(function* () {
      const chain = new SimulatedChain().mine(20, three)
      const node = yield* simulatedNode(chain)
      omit(node, 18, 19)
      const source = yield* makeSource({ ...audited, url: node.url, max_block_range: 50 })
      const { driven } = yield* drive(source)
      yield* waitUntil("the head is reached", () => driven.upTo === 20)
      chain.reorg(4, { length: 8, logs: three })
      yield* waitUntil("the fork is found", () => driven.outcome !== undefined)
      assert.strictEqual(driven.outcome!._tag, "Invalidated")
      assert.deepStrictEqual(found(driven.late), [])
      omit(node, 18)
      const again = yield* drive(source, {
        cursor: endOf(16),
        anchors: driven.anchors.filter(({ primary }) => primary <= 16),
      })
      yield* waitUntil("it is found on the new fork", () => found(again.driven.late).some((one) => one === "18:1"))
      const late = again.driven.late.find(({ events }) => events.some(({ cursor }) => cursor.primary === 18))!
      assert.deepStrictEqual(late.resume, [{ primary: 18, hash: chain.at(18)!.hash }])
    }),
  )

  live(
    "continues where an earlier run has stopped, by what is wanted now",
    Effect.gen(function* () {
      const chain = new SimulatedChain().mine(200, three)
      const node = yield* simulatedNode(chain)
      const source = yield* makeSource({ ...audited, url: node.url })
      omit(node, 197)
      const earlier = yield* Effect.scoped(
        Effect.tap(drive(source), ({ driven }) =>
          Effect.gen(function* () {
            yield* waitUntil("the audit is at the head", () => found(driven.late).length === 1)
            chain.mine(1, three)
            yield* waitUntil("the next block is read", () => driven.upTo === 201)
          }),
        ),
      )
      const { anchors, batches } = earlier.driven
      const records = [
        ...new Map(batches.flatMap((batch) => batch.records ?? []).map((record) => [record.key, record])).values(),
      ]
      chain.mine(3, three)
      const { driven } = yield* drive(source, { cursor: endOf(201), anchors, records, interests: transferInterests(5) })
      yield* waitUntil("the last blocks are audited", () => found(driven.late).includes("201:2"))
      // The audit of block 198 began with the last batch.
      assert.oneOf(found(driven.late)[0], ["198:0", "199:0"])
      assert.isTrue(driven.late.every(({ interests }) => interests === 5))
    }),
  )

  live(
    "begins with the journal if no earlier run has stored its position",
    Effect.gen(function* () {
      const chain = new SimulatedChain().mine(300, three)
      const node = yield* simulatedNode(chain)
      const source = yield* makeSource({ ...audited, url: node.url })
      const anchors = Array.from({ length: 96 }, (_, i) => 290 - 2 * i).map((primary) => ({
        primary,
        hash: chain.at(primary)!.hash,
      }))
      const { driven } = yield* drive(source, { cursor: endOf(290), anchors })
      yield* waitUntil("it is read anew", () => found(driven.late).length >= 3 * 191)
      assert.strictEqual(found(driven.late)[0], "100:0")
      assert.strictEqual(found(driven.late).length, 3 * 191)
    }),
  )

  live(
    "is off where no node has the method, which is told once and stops nothing",
    Effect.gen(function* () {
      const chain = new SimulatedChain().mine(200, three)
      const node = yield* simulatedNode(chain)
      node.fault = (method) =>
        method === "eth_getBlockReceipts" ? { error: { code: -32601, message: "method not found" } } : undefined
      const source = yield* makeSource({ ...audited, url: node.url, max_block_range: 10 })
      const { driven } = yield* drive(source)
      yield* waitUntil("the head is reached", () => driven.upTo === 200)
      yield* waitUntil("it is told", () => driven.troubles.length > 0)
      chain.mine(5, three)
      yield* waitUntil("it goes on", () => driven.upTo === 205)
      assert.strictEqual(driven.troubles.length, 1)
      assert.match(driven.trouble!, /the audit is off: no node answers eth_getBlockReceipts/)
      assert.isAtMost(node.count("eth_getBlockReceipts"), 32)
    }),
  )

  live(
    "resumes without a gap when a node that refused block receipts from the start serves them",
    Effect.gen(function* () {
      const chain = new SimulatedChain().mine(10, three)
      const node = yield* simulatedNode(chain)
      omit(node, 2, 12)
      const omitting = node.fault
      node.fault = (method, params) =>
        method === "eth_getBlockReceipts" ? { error: { code: -32000, message: "not now" } } : omitting(method, params)
      const { driven } = yield* drive(yield* makeSource({ ...audited, url: node.url }))
      yield* waitUntil("the audit is off", () => driven.trouble !== null)
      chain.mine(5, three)
      yield* waitUntil("the head is reached", () => driven.upTo === 15)
      node.fault = omitting
      yield* waitUntil("the audit has caught up", () => found(driven.late).length === 2 && driven.trouble === null)
      assert.deepStrictEqual(found(driven.late), ["2:1", "12:1"])
    }),
  )

  live(
    "does not take an empty list for the receipts of a block with logs",
    Effect.gen(function* () {
      const chain = new SimulatedChain().mine(20, three)
      const node = yield* simulatedNode(chain)
      omit(node, 8)
      const omitting = node.fault
      let empty = 1
      node.fault = (method, params) =>
        method === "eth_getBlockReceipts" && params[0] === "0x8" && empty-- > 0
          ? { result: [] }
          : omitting(method, params)
      const { driven } = yield* drive(yield* makeSource({ ...audited, url: node.url }))
      yield* waitUntil("the omitted log is found", () => driven.late.length > 0)
      assert.strictEqual(driven.late[0]!.events[0]!.cursor.primary, 8)
    }),
  )

  live(
    "asks a node that has answered for receipts again after it refused once",
    Effect.gen(function* () {
      const chain = new SimulatedChain().mine(200, three)
      const node = yield* simulatedNode(chain)
      omit(node, 208)
      const omitting = node.fault
      let refusals = 0
      node.fault = (method, params) =>
        method === "eth_getBlockReceipts" && chain.head.number > 200 && refusals++ < 1
          ? { error: { code: -32000, message: "receipts of the block cannot be derived" } }
          : omitting(method, params)
      const source = yield* makeSource({ ...audited, url: node.url })
      const { driven } = yield* drive(source)
      yield* waitUntil("receipts came", () => driven.upTo === 200 && node.count("eth_getBlockReceipts") >= 190)
      chain.mine(20, three)
      yield* waitUntil("it is found", () => found(driven.late).length === 1)
      assert.deepStrictEqual(found(driven.late), ["208:1"])
      assert.strictEqual(driven.trouble, null)
    }),
  )

  live(
    "that cannot go on holds up nothing, and goes on when it can",
    Effect.gen(function* () {
      const chain = new SimulatedChain().mine(200, three)
      const node = yield* simulatedNode(chain)
      omit(node, 198)
      const omitting = node.fault
      let isDown = true
      node.fault = (method, params) =>
        method === "eth_getBlockReceipts" && isDown
          ? { error: { code: -32000, message: "no backend is currently healthy to serve traffic" } }
          : omitting(method, params)
      const source = yield* makeSource({ ...audited, url: node.url, max_block_range: 10 })
      const { driven } = yield* drive(source)
      yield* waitUntil("the head is reached", () => driven.upTo === 200)
      isDown = false
      chain.mine(5, three)
      yield* waitUntil("it is found", () => found(driven.late).length === 1)
      assert.deepStrictEqual(found(driven.late), ["198:1"])
    }),
  )
})
