import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { monitorProblems } from "../../../../../../core/definitions/compile/monitor.ts"
import { unreadOf } from "../../../../../../core/model/fields.ts"
import type { SourcePlugin } from "../../../../../../core/plugin/contract/source.ts"
import { describeFields } from "../../../../../../core/rules/predicate/vocabulary.ts"
import evmMempool from "../../../../../../plugins/sources/evm-mempool/index.ts"
import evmRpc from "../../../../../../plugins/sources/evm-rpc/index.ts"
import type { Selector } from "../../../../../../plugins/sources/evm-rpc/selectors/selector.ts"
import { bloomOf } from "../../../../../../server/devnet/simulated/bloom.ts"
import { SimulatedChain } from "../../../../../../server/devnet/simulated/chain.ts"
import type { NodeFault } from "../../../../../../server/devnet/simulated/fault.ts"
import { onObjects } from "../../../../../../server/devnet/simulated/faults/answers.ts"
import { simulatedNode } from "../../../../../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER, transfer, transfer721 } from "../../../../../../server/devnet/simulated/transfer.ts"
import type { LogSpec } from "../../../../../../server/devnet/simulated/view.ts"
import { created, CREATED, FACTORY } from "../../../../../support/factory.ts"
import { waitUntil } from "../../../../../support/wait.ts"
import { omit, three } from "../../following/audit/omitting.ts"
import { jsonOf, makeSource, quick, scan, shapeOf, watching } from "../../driver.ts"
import { live } from "../../live.ts"
import { callData, TRANSFER_CALL } from "../../selectors/scanning.ts"
import { nodeWith } from "../traces/payments.ts"
import { monitor, watch } from "./watch.ts"

const paid = { address: addressOf(2), event: TRANSFER }
const messages = { kind: "event", address: addressOf(1), event: TRANSFER, logs: { paid } } as const
const calls = { kind: "call", function: TRANSFER_CALL, logs: { paid } } as const
const UNPAID = "size(logs.paid) == 0"

/** A chain with one block, whose first transaction is a call with these logs. */
const chainWith = (...logs: ReadonlyArray<LogSpec>) =>
  new SimulatedChain().mine(
    1,
    logs.map((log) => ({ transaction: 0, ...log })),
    [{ to: addressOf(1), input: callData(addressOf(3), 1) }],
  )

const onReceipts = (says: string, change: (receipt: any) => object): NodeFault => ({
  name: "changed-receipts",
  says,
  answer: onObjects((object) => ("logs" in object ? { ...object, ...change(object) } : object)),
})

/** For each event of block 1: the values in `logs.paid`, or why they were not read. */
const valuesIn = Effect.fnUntraced(function* (selector: Selector, ...nodes: ReadonlyArray<{ readonly url: string }>) {
  const source = yield* makeSource({ ...quick, urls: nodes.map(({ url }) => url) })
  const [batch] = yield* scan(source, 1, 1, watching(selector))
  return batch!.events.map(
    (event) =>
      unreadOf(event.fields()) ?? jsonOf(selector, event).logs.paid?.map(({ args }: any) => Number(args.value)),
  )
})

describe("the other logs of a transaction", () => {
  live(
    "leave out the event's own log, however the node numbers it, and those of other transactions",
    Effect.gen(function* () {
      const own = [1, 2, 2].map((value) => transfer(1, 5, 6, value))
      const chain = chainWith(...own, transfer721(9, 5, 6, 7), { ...transfer(1, 5, 6, 4), transaction: 1 })
      const shifted = onReceipts("counts system logs in receipts", ({ logs }) => ({
        logs: logs.map((log: any) => ({ ...log, logIndex: `0x${Number(log.logIndex) + 1}` })),
      }))
      for (const node of [yield* nodeWith(chain), yield* nodeWith(chain, shifted)])
        for (const list of [{ event: TRANSFER }, { event: TRANSFER, address: "$address" }])
          assert.deepStrictEqual(yield* valuesIn({ ...messages, logs: { paid: list } }, node), [
            [2, 2],
            [1, 2],
            [1, 2],
            [],
          ])
    }),
  )

  const dropping = (at: number) => (receipt: any) => ({ logs: receipt.logs.toSpliced(at, 1) })
  for (const [reason, selector, change] of [
    ["the logs should be a list", calls, () => ({ logs: null })],
    ["lacks the log that was selected", messages, () => ({ logs: [] })],
    ["lacks logs that eth_getLogs returns", calls, () => ({ logs: [] })],
    ["lacks log 1", messages, dropping(1)],
    [
      "lacks logs that its bloom announces",
      messages,
      ({ logs }: any) => ({
        logs: logs.slice(0, 1),
        logsBloom: bloomOf(logs.flatMap(({ address, topics }: any) => [address, ...topics])),
      }),
    ],
    [
      "has a log that is not hex",
      messages,
      ({ logs }: any) => ({ logs: logs.map((log: any) => ({ ...log, data: "0xzz" })) }),
    ],
  ] as const)
    live(
      `come from another node, or stay unread: ${reason}`,
      Effect.gen(function* () {
        const other = { ...transfer(8, 8, 8, 8), transaction: 1 }
        const chain = chainWith(transfer(1, 5, 6, 1), transfer(2, 5, 6, 7), transfer(3, 5, 6, 1), other)
        const faulty = yield* nodeWith(chain, onReceipts(reason, change))
        assert.deepStrictEqual(yield* valuesIn(selector, faulty, yield* nodeWith(chain)), [[7]])
        const [unread] = yield* valuesIn(selector, faulty)
        assert.match(unread, new RegExp(`^logs: no node answered for block 1 .*${reason}`))
      }),
    )

  live(
    "are not trusted to a bloom that has every bit",
    Effect.gen(function* () {
      const saturated = onReceipts("sets every bit", () => ({ logsBloom: `0x${"f".repeat(512)}` }))
      assert.deepStrictEqual(yield* valuesIn(messages, yield* nodeWith(chainWith(transfer(1, 5, 6, 1)), saturated)), [
        [],
      ])
    }),
  )

  live(
    "make a dead letter and an error, and no match, if they cannot be known",
    Effect.gen(function* () {
      const message = transfer(1, 5, 6, 1)
      const many = Array.from({ length: 1001 }, () => transfer(2, 5, 6, 1))
      const noReceipts = (method: string) => (method.includes("Receipt") ? { result: null } : undefined)
      for (const [chain, reason, fault] of [
        [chainWith(message), "does not have the receipt of transaction", noReceipts],
        [
          chainWith(message, transfer721(2, 5, 6, 7)),
          "would fit: event Transfer(address indexed from, address indexed to, uint256 indexed value)",
        ],
        [chainWith(message, { ...transfer(2, 5, 6, 7), data: "0x" }), "do not decode as the selector describes them"],
        [chainWith(message, ...many), "logs.paid: the transaction has 1,001 such logs, but the limit is 1,000"],
        [chainWith({ ...message, transaction: null }), "logs.paid"],
      ] as const)
        yield* Effect.scoped(
          Effect.gen(function* () {
            const node = yield* simulatedNode(chain)
            if (fault !== undefined) node.fault = fault
            const { resources, events, untilDead, deadReasons } = yield* watch({ url: node.url }, [
              monitor("m", messages, UNPAID),
            ])
            yield* untilDead(1)
            assert.include((yield* deadReasons)[0], reason)
            assert.include((yield* resources.monitors)[0]!.error, reason)
            assert.isEmpty(events("m"))
          }),
        )
    }),
  )

  live(
    "of several contracts are in the order of execution",
    Effect.gen(function* () {
      const chain = chainWith(...[3, 2, 1, 4, 3, 2].map((contract, i) => transfer(contract, 5, 6, i)))
      const address = [addressOf(2), "$address", addressOf(3)]
      const selector = { ...messages, logs: { paid: { event: TRANSFER, address } } }
      assert.deepStrictEqual(yield* valuesIn(selector, yield* nodeWith(chain)), [[0, 1, 4, 5]])
    }),
  )

  live(
    "are shown up to a limit for each monitor and transaction, which changes no match",
    Effect.gen(function* () {
      const own = Array.from({ length: 52 }, (_, i) => transfer(1, 5, 6, i))
      // It counts as 1,000 logs.
      const long = { ...transfer(2, 5, 6, 1), data: `0x${"00".repeat(256 * 999)}` }
      const next = [own[0]!, transfer(2, 5, 6, 1)].map((log) => ({ ...log, transaction: 1 }))
      const node = yield* simulatedNode(chainWith(...own, long, ...next))
      const LAST = "size(logs.paid) == args.value - 50"
      const { reach, events, deadReasons, resources } = yield* watch({ url: node.url }, [
        monitor("all", messages, "size(logs.paid) == 1"),
        monitor("last", messages, LAST),
        { ...monitor("edge", messages, LAST), gate: { type: "edge" } },
      ])
      yield* reach(1)
      const sizes = (id: string) => events(id).map(({ logs }) => logs.paid?.length ?? null)
      assert.deepStrictEqual(sizes("all"), [...Array.from({ length: 50 }, () => 1), null, null, 1])
      assert.deepStrictEqual(sizes("last"), [1])
      assert.deepStrictEqual(sizes("edge"), [null, 1])
      assert.isEmpty(yield* deadReasons)
      const verdicts = (yield* resources.explain("last", { block: 1 })).map(({ verdict }) => verdict)
      assert.deepStrictEqual(verdicts.slice(-3), ["PREDICATE_FALSE", "MATCHED", "PREDICATE_FALSE"])
    }),
  )

  live(
    "cost one receipt for all monitors, and only for events that could still match",
    Effect.gen(function* () {
      const node = yield* simulatedNode(new SimulatedChain().mine(5, (number) => [transfer(1, 5, 6, number)]))
      const source = yield* makeSource({ ...quick, url: node.url })
      const receipts = Effect.fnUntraced(function* (...selectors: ReadonlyArray<Selector>) {
        const mayMatch = ({ args }: any) => args.value === 3n
        const interests = selectors.map((selector, i) => ({ id: `${i}`, selector, mayMatch }))
        yield* scan(source, 1, 5, { version: 1, interests })
        return node.count("eth_getTransactionReceipt") + node.count("eth_getBlockReceipts")
      })
      const { logs: _, ...plain } = messages
      assert.strictEqual(yield* receipts(plain), 0)
      assert.strictEqual(yield* receipts(plain, messages, messages), 1)
      const { reach, events } = yield* watch({ url: node.url }, [
        monitor("m", messages, `${UNPAID} && args.value == 4`),
      ])
      yield* reach(5)
      assert.lengthOf(events("m"), 1)
      assert.strictEqual(node.count("eth_getTransactionReceipt"), 2)
    }),
  )

  for (const by of ["audit", "recheck"])
    live(
      `are added to an event that the ${by} finds late`,
      Effect.gen(function* () {
        const chain = chainWith(...three(1)).mine(3, three)
        const node = yield* simulatedNode(chain)
        omit(node, 1)
        const late = monitor("late", { ...messages, logs: { paid: { event: TRANSFER } } }, "args.value == 11")
        const config = { url: node.url, ...(by === "audit" ? { audit: "receipts" } : {}) }
        const { reach, events, resources } = yield* watch(config, [late])
        yield* reach(4)
        if (by === "recheck") yield* resources.recheckNetwork("mainnet", { from: 1 })
        yield* waitUntil("the log is found", () => events("late").length > 0)
        assert.deepStrictEqual(
          events("late").map(({ logs }) => logs.paid.map(({ args }: any) => args.value)),
          [["10", "12"]],
        )
      }),
    )

  live(
    "leave out the own log of a listed factory's contract",
    Effect.gen(function* () {
      const node = yield* simulatedNode(chainWith(created(0xc1), transfer(0xc1, 5, 6, 1), transfer(2, 5, 6, 2)))
      const address = { factory: { address: { list: "factories" }, event: CREATED, param: "pool", start: 1 } }
      const { resources } = yield* watch({ url: node.url }, [])
      yield* resources.putList({ id: "factories", values: [FACTORY] })
      const tested = monitor("m", { ...messages, address, logs: { paid: { event: TRANSFER } } })
      assert.deepStrictEqual(
        (yield* resources.testMonitor(tested, 1)).map(({ event }: any) =>
          event.logs.paid.map(({ args }: any) => args.value),
        ),
        [["2"]],
      )
    }),
  )

  it("are offered to the editor, and do not change a match's id", () => {
    const { fields, identity } = shapeOf(messages)
    assert.deepInclude(describeFields(fields), { path: "logs.paid[0].args.value", type: "int", optional: true })
    assert.deepStrictEqual(identity, shapeOf({ kind: "event", event: TRANSFER }).identity)
  })
})

describe("a monitor is refused", () => {
  const problemsOf = (selector: any, predicate: string | null = null, plugin: SourcePlugin = evmRpc) =>
    monitorProblems(plugin, { selector, predicate, gate: null })
      .map(({ path, message }) => `${path}: ${message}`)
      .join("\n")

  it.for([
    [{ paid: { address: addressOf(2) } }, "logs.paid.event"],
    [{ paid: { event: "Transfer" } }, "logs.paid.event: "],
    [{ paid: { event: "*" } }, "logs.paid.address: is missing"],
    [{ paid: { ...paid, address: "0x12" } }, "logs.paid.address: expected an address"],
    [{ paid: { ...paid, address: [] } }, "logs.paid.address: is empty"],
    [{ paid: { ...paid, address: ["$args.value"] } }, "logs.paid.address.0: '$args.value' has the type int"],
    [{ paid: { ...paid, address: "$token" } }, "'$token' is not a placeholder"],
    [{ paid: { ...paid, address: { list: "tokens" } } }, "l.address in list('ID')"],
    [{ "1st": paid }, "a name must begin with a letter"],
    [Object.fromEntries(Array.from({ length: 17 }, (_, i) => [`l${i}`, paid])), "has 17 names, but the limit is 16"],
  ] as const)("with the logs %j", ([logs, problem]) => assert.include(problemsOf({ ...messages, logs }), problem))

  it("if it uses logs or inner calls where there are none", () => {
    assert.include(problemsOf({ kind: "event", event: TRANSFER }, UNPAID), 'add "logs"')
    assert.include(problemsOf(messages, "logs.paid[0].args.amount > 0"), "amount")
    assert.include(problemsOf({ kind: "transaction", logs: { paid } }), "logs")
    assert.include(problemsOf(calls, null, evmMempool), "logs: evm-mempool reads no receipts")
    assert.include(problemsOf({ kind: "transaction", depth: "any" }, null, evmMempool), "no inner calls yet")
    assert.include(problemsOf({ kind: "transaction" }, "via == 'call'"), '"depth": "any"')
    assert.include(problemsOf({ kind: "transaction", involves: "0x12" }), "involves: '0x12' is not an address")
  })
})
