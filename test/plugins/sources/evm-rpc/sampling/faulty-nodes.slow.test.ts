import { assert, describe } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Egress, HttpFailure } from "../../../../../core/plugin/egress.ts"
import evmRpc from "../../../../../plugins/sources/evm-rpc/index.ts"
import { resolveEndpoints } from "../../../../../plugins/shared/json-rpc/index.ts"
import { readState } from "../../../../../plugins/sources/evm-rpc/reading/state/reader.ts"
import { makeClients } from "../../../../../plugins/sources/evm-rpc/rpc/client.ts"
import { makeNodes } from "../../../../../plugins/sources/evm-rpc/rpc/nodes.ts"
import { stateRequest } from "../../../../../plugins/sources/evm-rpc/selectors/reads/request.ts"
import { SimulatedChain } from "../../../../../server/devnet/simulated/chain.ts"
import type { NodeFault } from "../../../../../server/devnet/simulated/fault.ts"
import * as faults from "../../../../../server/devnet/simulated/faults/state.ts"
import { noBatches } from "../../../../../server/devnet/simulated/faults/transport.ts"
import { type InjectedAnswer, type SimulatedNode, simulatedNode } from "../../../../../server/devnet/simulated/node.ts"
import { codeOf } from "../../../../../server/devnet/simulated/state.ts"
import { addressOf, TRANSFER, transfer } from "../../../../../server/devnet/simulated/transfer.ts"
import { memoryAnswers } from "../../../../support/memory-answers.ts"
import { waitUntil } from "../../../../support/wait.ts"
import { drive, makeSource, quick, scan, watching } from "../driver.ts"
import { live } from "../live.ts"
import { assetsOf, countingChain, countStateRequests, monitorOf, Receiver, stateOf, watch } from "./watch.ts"

const KINDS = ["view", "call", "balance", "storage", "code", "nonce"] as const
const WORDS = ["balance", "storage", "code", "nonce"] as const
const WORD_METHODS = ["eth_getBalance", "eth_getStorageAt", "eth_getCode", "eth_getTransactionCount"]
const DATA = {
  view: "0x12345678",
  call: "0x12345678",
  balance: "",
  code: "",
  nonce: "",
  storage: `0x${"0".repeat(64)}`,
}

const nodesOf = Effect.fnUntraced(function* (...list: ReadonlyArray<SimulatedNode>) {
  const config = Schema.decodeUnknownSync(evmRpc.config)({ ...quick, urls: list.map(({ url }) => url) })
  return yield* makeNodes(makeClients(yield* Egress, (yield* resolveEndpoints(config)).nodes, undefined), 1, 100)
})

/** Reads address 1 in each way, twice: a failure that looks like an outage is examined only when it recurs. */
const reader = Effect.fnUntraced(function* (...list: ReadonlyArray<SimulatedNode>) {
  const nodes = yield* nodesOf(...list)
  return (block: number, kinds: ReadonlyArray<(typeof KINDS)[number]> = KINDS) =>
    Effect.forEach(kinds, (kind) => {
      const request = stateRequest(kind, addressOf(1), DATA[kind])
      const read = readState(nodes, list[0]!.chain.at(block)!, [request])
      return Effect.map(Effect.andThen(read, read), ({ answers }) => {
        const answer = answers.get(request.key)
        return answer === undefined ? "unknown" : answer && Number(answer)
      })
    })
})

const all = <const A>(value: A) => KINDS.map(() => value)

const allWords = <const A>(value: A) => WORDS.map(() => value)

const nodeWith = (chain: SimulatedChain, ...some: ReadonlyArray<NodeFault>) =>
  Effect.tap(simulatedNode(chain), (node) => Effect.sync(() => node.misbehave(...some)))

/** Such a node shares no reads, but tells in which block a call ran. */
const ONLY_BLOCK_CHECKS = [faults.noStateOverrides("refuses"), faults.noRevertData()]

/** Four blocks share each timestamp. */
const fastChain = () => countingChain({ timestampOf: (number) => 1_700_000_000 + (number >> 2) })

const reads = {
  view: assetsOf(addressOf(1)),
  call: { address: addressOf(1), function: "function f() returns (uint256)" },
  balance: { balance: addressOf(1) },
  slot: { storage: addressOf(1), slot: 0, type: "uint256" },
  code: { code: addressOf(1) },
  nonce: { nonce: addressOf(1) },
}

describe("a read", () => {
  live(
    "takes no empty value of a block for which the node has no balances",
    Effect.gen(function* () {
      const chain = new SimulatedChain({ state: () => 0n }).mine(5)
      const isPruned = (at: any) => (chain.byHash(at.blockHash)?.number ?? Number(at)) <= 2
      for (const message of ["missing trie node", "failed to load version"])
        for (const fault of [faults.noStateOverrides("ignores"), faults.onlyPlainCalls()]) {
          const node = yield* nodeWith(chain, fault)
          node.fault = (method, [, at]) =>
            method === "eth_getBalance" && isPruned(at) ? { error: { code: -32_000, message } } : undefined
          const read = yield* reader(node)
          assert.deepStrictEqual(
            [yield* read(3), yield* read(2)],
            [all(0), all("unknown")],
            `${fault.name}: ${message}`,
          )
          const source = yield* makeSource({ ...quick, url: node.url })
          if (message !== "missing trie node") continue
          const [batch] = yield* scan(source, 2, 3, watching(stateOf({ reads: { x: reads.slot } })))
          assert.deepStrictEqual([batch!.events.length, batch!.skipped!.map(({ to }) => to)], [1, [2]])
        }
      const node = yield* simulatedNode(chain)
      node.fault = (method) =>
        method === "eth_getBalance" ? { error: { code: -32_601, message: "method not found" } } : undefined
      assert.deepStrictEqual(yield* (yield* reader(node))(2, ["storage"]), [0], "the method is not required")
    }),
  )

  live(
    "goes by number, however a node refuses block hashes and for whichever methods",
    Effect.gen(function* () {
      const chain = countingChain().mine(3)
      const requests = KINDS.map((kind) => stateRequest(kind, addressOf(1), DATA[kind]))
      const refusals: ReadonlyArray<InjectedAnswer> = [
        ...["could not parse block number", "header not found", "Internal error"].map((message) => ({
          error: { code: -32_000, message },
        })),
        { http: { status: 400, body: "Bad Request" } },
      ]
      for (const refusal of refusals)
        for (const methods of [/call|Balance|Storage|Code|Count/, /Storage/, /Code/]) {
          const node = yield* simulatedNode(chain)
          node.fault = (method, params) =>
            methods.test(method) && params.some((one) => one.blockHash) ? refusal : undefined
          const read = readState(yield* nodesOf(node), chain.at(2)!, requests)
          const { answers } = yield* Effect.andThen(read, read)
          assert.deepStrictEqual([...answers.values()].map(Number), all(1002), JSON.stringify(refusal))
        }
    }),
  )

  live(
    "takes no value from a node that answers from its head",
    Effect.gen(function* () {
      const chain = fastChain().mine(23)
      const honest = yield* simulatedNode(chain)
      for (const more of [
        [],
        [faults.onlyPlainCalls()],
        [faults.noStateOverrides("ignores"), noBatches()],
        [faults.stateByNumberOnly(), faults.onlyPlainCalls()],
      ]) {
        const node = yield* nodeWith(chain, faults.stateOfHead(), ...more)
        const read = yield* reader(node)
        const says = more.map(({ name }) => name).join()
        assert.deepStrictEqual(yield* read(23), all(1023), says)
        for (const block of [22, 3, 0]) assert.deepStrictEqual(yield* read(block), all("unknown"), says)
        assert.deepStrictEqual(yield* (yield* reader(node, honest))(22), all(1022), says)
      }
    }),
  )

  live(
    "takes no balance, slot, code or nonce from the head of a node whose calls are right",
    Effect.gen(function* () {
      const chain = fastChain().mine(23)
      const honest = yield* simulatedNode(chain)
      for (const more of [[], [faults.noStateOverrides("refuses")], [faults.noStateOverrides("ignores"), noBatches()]])
        for (const [i, method] of WORD_METHODS.entries()) {
          const expected = KINDS.map((kind) => (kind === WORDS[i] ? "unknown" : 1022))
          const isShared = WORDS[i] === "storage" ? more.length === 0 : WORDS[i] !== "nonce"
          const node = yield* nodeWith(chain, faults.stateOfHead(new Set([method])), ...more)
          const read = yield* reader(node)
          assert.deepStrictEqual(
            [yield* read(23), yield* read(22)],
            [all(1023), isShared ? all(1022) : expected],
            method,
          )
          assert.deepStrictEqual(yield* (yield* reader(node))(22), expected, "the method has never agreed with the EVM")
          assert.deepStrictEqual(yield* (yield* reader(node, honest))(22), all(1022), method)
        }
    }),
  )

  live(
    "takes no balance, slot, code or nonce from the head of a node that refuses unknown blocks",
    Effect.gen(function* () {
      const chain = countingChain().mine(5)
      const node = yield* nodeWith(chain, faults.stateOfHead(new Set(WORD_METHODS)))
      node.fault = (_, params) =>
        params.some((one) => one.blockHash && !chain.byHash(one.blockHash))
          ? { error: { code: -32000, message: "header not found" } }
          : undefined
      const read = yield* reader(node)
      assert.deepStrictEqual(yield* read(5), all(1005))
      for (const block of [2, 4]) {
        assert.deepStrictEqual(yield* read(block, WORDS), [1000 + block, 1000 + block, 1000 + block, "unknown"])
        assert.deepStrictEqual(yield* (yield* reader(node))(block, WORDS), allWords("unknown"))
      }
    }),
  )

  live(
    "takes a balance that the EVM counts in another unit, and a slot of a node that answers null for unknown blocks",
    Effect.gen(function* () {
      const chain = countingChain().mine(5)
      const node = yield* nodeWith(chain, faults.noStateOverrides("refuses"))
      node.fault = (method, params) => {
        if (!WORD_METHODS.includes(method)) return undefined
        const at = params.at(-1)
        const block = at.blockHash ? chain.byHash(at.blockHash) : chain.head
        if (block === undefined) return { result: null }
        return method === "eth_getBalance" ? { result: `0x${(10 * (1000 + block.number)).toString(16)}` } : undefined
      }
      assert.deepStrictEqual(yield* (yield* reader(node))(3, WORDS), [10_030, 1003, 1003, 1003])
    }),
  )

  live(
    "takes a balance from a node that never answers for an unknown block",
    Effect.gen(function* () {
      const node = yield* nodeWith(countingChain().mine(2), ...ONLY_BLOCK_CHECKS)
      const egress = yield* Egress
      let timeouts = 0
      const request: typeof egress.request = (sent) => {
        const hash = /"blockHash":"(\w+)"/.exec(String(sent.body))?.[1]
        if (hash === undefined || node.chain.byHash(hash)) return egress.request(sent)
        timeouts++
        return Effect.fail(new HttpFailure({ kind: "timeout", reason: "no answer" }))
      }
      const read = yield* Effect.provideService(reader(node), Egress, { ...egress, request })
      assert.deepStrictEqual([yield* read(1, ["balance"]), timeouts], [[1001], 1])
    }),
  )

  live(
    "takes a zero from a node that also answers zero for unknown blocks only if the EVM confirms it",
    Effect.gen(function* () {
      const chain = new SimulatedChain({ state: (_, { number }) => BigInt(number - 1) }).mine(2)
      for (const [more, ofZero] of [
        [[], 0],
        [[faults.noStateOverrides("refuses")], "unknown"],
        [[faults.noStateOverrides("ignores")], "unknown"],
      ] as const) {
        const node = yield* nodeWith(chain, ...more)
        node.fault = (method) => (method === "eth_getStorageAt" ? { result: "0x0" } : undefined)
        const read = yield* reader(node)
        assert.deepStrictEqual(
          [...(yield* read(2)), ...(yield* read(1))],
          [1, 1, 1, "unknown", 1, 1, 0, 0, 0, ofZero, 0, 0],
        )
        // A balance that is not zero says nothing about the slot.
        const both = WORDS.map((kind) => stateRequest(kind, addressOf(1), DATA[kind]))
        assert.hasAllKeys((yield* readState(yield* nodesOf(node), chain.head, both)).unread, [both[1]!.key])
      }
    }),
  )

  live(
    "takes no value from a node that has the block, runs only plain calls and says that it serves only its head",
    Effect.gen(function* () {
      const chain = countingChain().mine(5)
      const node = yield* nodeWith(chain, faults.stateOfHead(), faults.onlyPlainCalls())
      node.fault = (method, [, at]) => {
        if (method !== "eth_call" || chain.byHash(at.blockHash) !== undefined) return undefined
        const message = at.blockHash
          ? "header for hash not found"
          : "QUANTITY not supported, just support TAG as latest"
        return { error: { code: -32602, message } }
      }
      const read = yield* reader(node)
      assert.deepStrictEqual([yield* read(4, ["view"]), yield* read(5, ["view"])], [["unknown"], [1005]])
    }),
  )

  live(
    "takes no value from a node that moves on between the calls of a request",
    Effect.gen(function* () {
      const chain = fastChain().mine(20)
      const node = yield* nodeWith(chain, faults.stateOfHead())
      node.fault = (method) => void (method === "eth_getTransactionCount" && chain.mine(1))
      assert.deepStrictEqual(yield* (yield* reader(node))(20, ["nonce"]), ["unknown"])
    }),
  )

  live(
    "is reported if the only node answers from its head, for samples and events, while tokens are read there",
    Effect.gen(function* () {
      const chain = countingChain({ state: (_, { number }) => BigInt(number) })
      chain.mine(3, (number) => (number === 3 ? [] : [transfer(number, 2, 3, 4)]))
      const node = yield* nodeWith(chain, faults.stateOfHead())
      const receiver = new Receiver()
      const transfers = { kind: "event", event: TRANSFER }
      const { reached, monitor } = yield* watch(receiver, { url: node.url, start: 1 }, [
        monitorOf("state", stateOf({ reads })),
        monitorOf("event", { ...transfers, reads }),
        monitorOf("token", { ...transfers, include: ["token"] }),
      ])
      yield* reached(3)
      yield* waitUntil(
        "the samples are reported",
        Effect.map(Effect.orDie(monitor("state")), ({ error }) =>
          /1 to 2 were skipped.*another block/.test(error ?? ""),
        ),
      )
      yield* waitUntil("the rest is read", () => receiver.of("state").length + receiver.of("token").length === 3)
      assert.deepStrictEqual(receiver.of("state")[0].reads, {
        view: "3",
        call: "3",
        balance: "3",
        slot: "3",
        code: "3",
        nonce: "3",
      })
      assert.isEmpty(receiver.of("event"))
    }),
  )

  live(
    "takes no zero from a node that lacks the state",
    Effect.gen(function* () {
      const chain = fastChain().mine(23)
      for (const more of [[], [faults.onlyPlainCalls()]]) {
        const read = yield* reader(yield* nodeWith(chain, faults.zeroForLateState(2), ...more))
        for (const block of [23, 22]) assert.deepStrictEqual(yield* read(block, WORDS), allWords("unknown"))
        assert.deepStrictEqual(yield* read(21, WORDS), allWords(1021))
      }
      // Its calls reach another machine, which has the state.
      const split = yield* simulatedNode(chain)
      split.fault = (method) => (WORD_METHODS.includes(method) ? { result: "0x0" } : undefined)
      assert.deepStrictEqual(yield* (yield* reader(split))(23), [1023, 1023, ...allWords("unknown" as const)])
    }),
  )

  live(
    "takes no empty code that the EVM contradicts, however right the node's other answers are",
    Effect.gen(function* () {
      const chain = countingChain().mine(3)
      const requests = Array.from({ length: 15 }, (_, i) => stateRequest("code", addressOf(i + 1), ""))
      const [node, honest] = [yield* nodeWith(chain, ...ONLY_BLOCK_CHECKS), yield* simulatedNode(chain)]
      const nodes = yield* nodesOf(node)
      assert.strictEqual((yield* readState(nodes, chain.at(1)!, requests)).answers.size, 15)
      for (const result of ["0x", "0x0", "", null]) {
        node.fault = (method, [address]) =>
          method === "eth_getCode" && address === addressOf(15) ? { result } : undefined
        const { key } = requests.at(-1)!
        assert.containsAllKeys((yield* readState(nodes, chain.head, requests)).unread, [key], `${result}`)
        const { answers } = yield* readState(yield* nodesOf(node, honest), chain.head, requests)
        assert.strictEqual(Number(answers.get(key)), 15_003)
      }
    }),
  )

  live(
    "waits for state that a node answers as zero",
    Effect.gen(function* () {
      const chain = countingChain().mine(2)
      const node = yield* simulatedNode(chain)
      const catchUp = node.misbehave(faults.zeroForLateState(1))
      const receiver = new Receiver()
      const { reached } = yield* watch(receiver, { url: node.url, start: 2 }, [
        monitorOf("gas", stateOf({ reads: { x: reads.balance } })),
      ])
      yield* reached(2)
      catchUp()
      yield* waitUntil("the sample arrives", () => receiver.held.size > 0)
      assert.deepStrictEqual(receiver.of("gas")[0].reads, { x: "1002" })
    }),
  )

  live(
    "gives the same values on nodes with other forms of calls and answers",
    Effect.gen(function* () {
      const chain = new SimulatedChain({
        timestampOf: (number) => 1_700_000_000 + (number >> 2),
        state: (_, { number }) => BigInt(number % 20),
      }).mine(23)
      for (const some of [
        [faults.otherEvmNumber()],
        [faults.otherEvmNumber(), faults.noArchive(4)],
        [faults.noStateOverrides("refuses")],
        [faults.noStateOverrides("ignores"), faults.noRevertData()],
        [faults.onlyPlainCalls()],
        [faults.onlyPlainCalls(), faults.stateByNumberOnly()],
      ]) {
        const read = yield* reader(yield* nodeWith(chain, ...some))
        const says = some.map(({ name }) => name).join()
        for (const block of [20, 21, 23]) assert.deepStrictEqual(yield* read(block), all(block % 20), says)
      }
    }),
  )

  live(
    "of a slot needs no leading zeros, and is zero if the node answers 0x",
    Effect.gen(function* () {
      const chain = new SimulatedChain({ state: (_, { number }) => BigInt(number - 1) }).mine(2)
      const read = yield* reader(yield* nodeWith(chain, faults.shortSlots()))
      assert.deepStrictEqual([yield* read(1), yield* read(2)], [all(0), all(1)])
    }),
  )

  live(
    "is sent alone however the shared call fails, and the node is asked that way from then on",
    Effect.gen(function* () {
      const chain = countingChain().mine(2)
      for (const fault of [
        { http: { status: 500, body: "Internal Server Error" } },
        { http: { status: 403, body: "blocked" } },
        { error: { code: -32601, message: "not implemented" } },
        { result: null },
        "drop",
      ] satisfies Array<InjectedAnswer>) {
        const node = yield* simulatedNode(chain)
        node.fault = (method, params) => (method === "eth_call" && codeOf(params) !== undefined ? fault : undefined)
        const read = yield* reader(node)
        assert.deepStrictEqual(yield* read(1), all(1001), JSON.stringify(fault))
        const before = node.count("eth_call")
        assert.deepStrictEqual(yield* read(2, ["view"]), [1002])
        assert.strictEqual(node.count("eth_call") - before, 2)
      }
    }),
  )

  live(
    "needs no state override, however a node refuses it",
    Effect.gen(function* () {
      const chain = new SimulatedChain({ state: ({ kind }) => (kind === "call" ? 7n : 0n) }).mine(1)
      const slots = [1, 2].map((n) => stateRequest("storage", addressOf(n), DATA.storage))
      for (const fault of [
        { error: { code: -32000, message: "state override is not available on your plan" } },
        { http: { status: 500, body: "Internal Server Error" } },
      ] satisfies Array<InjectedAnswer>) {
        const node = yield* simulatedNode(chain)
        node.fault = (method, params) => (method === "eth_call" && params.length > 2 ? fault : undefined)
        assert.strictEqual((yield* readState(yield* nodesOf(node), chain.head, slots)).answers.size, 2)
        assert.deepStrictEqual(yield* (yield* reader(node))(1), [7, 7, ...allWords(0)])
      }
    }),
  )

  live(
    "is null after any halt, but not after a failure of the node's database",
    Effect.gen(function* () {
      const node = yield* simulatedNode(countingChain().mine(1))
      const read = yield* reader(node)
      const after = (message: string) => {
        node.fault = (_, [call]) => (call?.to === addressOf(1) ? { error: { code: -32603, message } } : undefined)
        return read(1, ["call"])
      }
      for (const message of [
        "stack limit reached 1024 (1023)",
        "stack underflow (0 <=> 1)",
        "invalid jump destination",
        "return data out of bounds",
        "gas uint64 overflow",
        "write protection",
        "max call depth exceeded",
        "EVM error: OutOfOffset",
        "EVM error: NotActivated",
        "EVM error InvalidFEOpcode",
        "evm error: DesignatedInvalid",
        'evm error: Other("bad input")',
        "evm fatal: NotSupported",
      ])
        assert.deepStrictEqual(yield* after(message), [null], message)
      for (const message of ["EVM error: FatalExternalError", "EVM error: Database(Provider)", "EVM error: OutOfGas"])
        assert.deepStrictEqual(yield* after(message), ["unknown"], message)
    }),
  )

  live(
    "costs a healthy node one request per block after the first, whatever its kind",
    Effect.gen(function* () {
      const node = yield* simulatedNode(fastChain().mine(9))
      const nodes = yield* nodesOf(node)
      const requests = KINDS.map((kind) => stateRequest(kind, addressOf(1), DATA[kind]))
      const counter = countStateRequests(node)
      yield* readState(nodes, node.chain.at(1)!, requests)
      assert.deepStrictEqual([counter.requests, node.count("eth_call")], [5, 6])
      for (let block = 2; block <= 9; block++) yield* readState(nodes, node.chain.at(block)!, requests)
      assert.deepStrictEqual([counter.requests, node.count("eth_call")], [5 + 8, 6 + 5 * 8])
    }),
  )
})

describe("a read with blocks_ago", () => {
  const ago = (blocks_ago: number) =>
    Object.fromEntries(Object.entries(reads).map(([name, read]) => [name, { ...read, blocks_ago }]))

  live(
    "gives an earlier block's state for each kind, over skipped heights, and null before the first block",
    Effect.gen(function* () {
      const chain = countingChain({ skips: (number) => number === 3 }).mine(5, () => [transfer(1, 2, 3, 4)])
      const source = yield* makeSource({ ...quick, url: (yield* simulatedNode(chain)).url })
      for (const [back, expected] of [
        [0, [1001, 1002, 1004, 1005]],
        [1, [1000, 1001, 1002, 1004]],
        [2, [null, 1000, 1002, 1002]],
      ] as const)
        for (const selector of [stateOf(), { kind: "event", event: TRANSFER } as const]) {
          const batches = yield* scan(source, 1, 5, watching({ ...selector, reads: ago(back) }))
          assert.deepStrictEqual(
            batches.flatMap(({ events }) => events.map((event) => Object.values(event.fields()["reads"]!))),
            expected.map((value) => all(value && BigInt(value))),
          )
        }
    }),
  )

  live(
    "is not taken from another fork, and is stored with its block",
    Effect.gen(function* () {
      const chain = countingChain().mine(5)
      const node = yield* simulatedNode(chain)
      const [answers, interests] = [memoryAnswers(), watching(stateOf({ reads: { ...ago(1), now: reads.view } }))]
      const valuesAt5 = Effect.gen(function* () {
        const { driven } = yield* drive(yield* makeSource({ ...quick, url: node.url }), { interests, answers })
        yield* waitUntil("block 5 is emitted", () => driven.upTo === 5)
        return Object.values(driven.events.at(-1)!.fields()["reads"]!)
      }).pipe(Effect.scoped)
      assert.deepStrictEqual(yield* valuesAt5, [...all(1004n), 1005n])
      const counter = countStateRequests(node)
      assert.deepStrictEqual([yield* valuesAt5, counter.requests], [[...all(1004n), 1005n], 0])

      const orphan = chain.head
      chain.reorg(3, { length: 4 })
      const requests = [1, 2].map((back) => stateRequest("balance", addressOf(1), "", back))
      assert.strictEqual((yield* readState(yield* nodesOf(node), orphan, requests)).unread.size, 2)
    }),
  )
})
