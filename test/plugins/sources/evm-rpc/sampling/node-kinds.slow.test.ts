import { assert, describe, it } from "@effect/vitest"
import { Clock, Context, Duration, Effect } from "effect"
import { DeadLetters, type SinkEvent } from "../../../../../core/index.ts"
import { waitAfter } from "../../../../../plugins/shared/json-rpc/index.ts"
import evmRpc from "../../../../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../../../../server/devnet/simulated/chain.ts"
import type { NodeFault } from "../../../../../server/devnet/simulated/fault.ts"
import { batchLimit, REFUSAL_FORMS } from "../../../../../server/devnet/simulated/faults/capacity.ts"
import { staysBehind } from "../../../../../server/devnet/simulated/faults/chain.ts"
import { callGasLimit, callSizeLimit, noArchive } from "../../../../../server/devnet/simulated/faults/state.ts"
import { noTraces, onlyTraceBlock } from "../../../../../server/devnet/simulated/faults/traces.ts"
import { simulatedNode } from "../../../../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER, transfer } from "../../../../../server/devnet/simulated/transfer.ts"
import { steadyClock } from "../../../../simulation/clock.ts"
import { waitForCheckpoint } from "../../../../support/network.ts"
import { resourcesOf, startRuntime } from "../../../../support/runtime.ts"
import { waitFor, waitUntil } from "../../../../support/wait.ts"
import { quick } from "../driver.ts"
import { DEPOSIT, TRANSFERS, WALLET } from "../reading/traces/payments.ts"
import { assetsOf, monitorOf, stateOf } from "./watch.ts"

const JOURNAL_DEPTH = 16
const MINED_AT_ONCE = 8
const KEPT_STATES = 12
const WINDOW_S = 2
const DECIMALS = "0x313ce567"

/** Every fourth block has a sample, an inner transfer, and an event of a new token, which no cache knows. */
const EVERY = 4
const tokenOf = (block: number) => 0x70c000 + block
const secondsOf = (block: number) => 1_700_000_000 + Math.floor(block / 5)

/** What reads and decimals give at a block. The values from 20 to 39 are no hits, so each absence has real alerts. */
const valueAt = (block: number) => block % 60
const isHit = (block: number) => valueAt(block) < 20 || valueAt(block) >= 40

const makeChain = () =>
  new SimulatedChain({
    timestampOf: secondsOf,
    state: ({ address, data }, { number }) =>
      BigInt(valueAt(data === DECIMALS ? Number(address) - tokenOf(0) : number)),
  })

const mine = (chain: SimulatedChain, count: number) =>
  chain.mine(
    count,
    (block) => (block % EVERY === 0 ? [transfer(tokenOf(block), 2, 3, valueAt(block))] : []),
    (block) => (block % EVERY === 0 ? [{ to: WALLET, calls: [{ to: DEPOSIT, value: 1 + valueAt(block) }] }] : []),
  )

const transfers = { kind: "event", event: TRANSFER } as const
const reads = { x: assetsOf(addressOf(1)), y: assetsOf(addressOf(2)), z: { balance: addressOf(3) } }

/** Each runs with and without an `absence` gate. */
const READING = {
  state: { selector: stateOf({ every: EVERY, reads }), field: "reads.x" },
  reads: { selector: { ...transfers, reads }, field: "reads.x" },
  token: { selector: { ...transfers, include: ["token"] }, field: "token.decimals" },
}
type Reading = keyof typeof READING

const MONITORS = [
  monitorOf("plain", transfers),
  ...Object.entries(READING).flatMap(([id, { selector, field }]) => [
    monitorOf(id, selector),
    monitorOf(`${id}-absence`, selector, {
      predicate: `${field} < 20 || ${field} >= 40`,
      gate: { type: "absence", window: `${WINDOW_S}s` },
    }),
  ]),
]

/** In these blocks, and for their tokens, even a single call exceeds the node's limit. */
const isCostly = (block: number) => block % 12 === 4

const refusesCostlyCalls = (message: string): NodeFault => ({
  name: "costly-calls",
  says: `answers some calls with "${message}"`,
  answer: ({ method, params: [call, at] }, { chain }, given) => {
    if (method !== "eth_call") return given()
    const tokens = Array.from(JSON.stringify(call).matchAll(/0{34}(70c\w{3})/g), ([, hex]) => Number(`0x${hex}`))
    const blocks = tokens.length > 0 ? tokens.map((token) => token - tokenOf(0)) : [chain.byHash(at.blockHash)!.number]
    return blocks.some(isCostly) ? { error: { code: -32000, message } } : given()
  },
})

interface Kind {
  /** The faults of each node, in the order of `urls`. */
  readonly nodes: ReadonlyArray<ReadonlyArray<NodeFault>>
  /** Whether no node can answer for a block, given the head at the start. */
  readonly lacks?: (reading: Reading, block: number, firstHead: number) => boolean
  /** Adds a monitor that needs traces. */
  readonly traces?: "found" | "skipped"
  /** The waits for a retry that the whole run may have. */
  readonly retries?: number
  readonly isFinalized?: boolean
}

const isGone: Kind["lacks"] = (reading, block, firstHead) => reading !== "token" && block <= firstHead - KEPT_STATES

const exceeding = (message: string, count: number): Kind => ({
  nodes: Array.from({ length: count }, () => [refusesCostlyCalls(message)]),
  lacks: (_, block) => isCostly(block),
})

/** Without a JSON-RPC error, the first refusals look like an outage. */
const limitingBatches = (form: (typeof REFUSAL_FORMS)[number]): Kind => ({
  nodes: [[batchLimit(3, { form })]],
  retries: form === "plain text" || form === "a closed connection" ? 2 : 0,
})

const KINDS: Readonly<Record<string, Kind>> = {
  "no archive state": { nodes: [[noArchive(KEPT_STATES)]], lacks: isGone },
  // Three when the first trace is missing at the head, and three when it is missing in a batch.
  "no traces": { nodes: [[noTraces()]], traces: "skipped", retries: 6 },
  "only trace_block": { nodes: [[onlyTraceBlock()]], traces: "found" },
  "limits on the gas and size of shared calls": { nodes: [[callGasLimit(1), callSizeLimit(300)]] },
  "too little gas for some calls": exceeding("out of gas", 1),
  "a size limit that some calls exceed, at both nodes": exceeding("request is too large", 2),
  ...Object.fromEntries(REFUSAL_FORMS.map((form) => [`a batch limit, refused with ${form}`, limitingBatches(form)])),
  "a second node that lags": { nodes: [[], [staysBehind(6)]] },
  "a first node that lags": { nodes: [[staysBehind(6)], []] },
  "200 ms blocks whose state is gone before they are final": {
    nodes: [[noArchive(KEPT_STATES)]],
    lacks: isGone,
    isFinalized: true,
  },
}

/**
 * The source on a clock where sleeps of `waitAfter(1)` or longer never end, so a network that waits for a retry stands
 * still. Shorter sleeps, such as polls, move the clock.
 *
 * @param retries how many such waits end nevertheless
 */
const sourceWithoutRetries = (retries: number): typeof evmRpc => {
  let now = Date.now()
  const clock: Clock.Clock = {
    ...steadyClock,
    currentTimeMillisUnsafe: () => now,
    currentTimeMillis: Effect.sync(() => now),
    sleep: (duration) => {
      const ms = Duration.toMillis(duration)
      if (ms < waitAfter(1)) return Effect.map(steadyClock.sleep(Duration.millis(ms / 4)), () => void (now += ms))
      return ms <= waitAfter(3) && retries-- > 0 ? Effect.void : Effect.never
    },
  }
  const make: typeof evmRpc.make = (config) =>
    Effect.map(evmRpc.make(config), (source) => ({
      ...source,
      run: (run) => Effect.provideService(source.run(run), Clock.Clock, clock),
    }))
  return { ...evmRpc, make }
}

/** The alerts of an absence whose clock starts in block `from`. */
const alertsOf = (hits: ReadonlyArray<number>, from: number, to: number) => {
  const alerts: Array<string> = []
  for (let block = from, since = secondsOf(from); block <= to; block++) {
    const isFiring = alerts.length % 2 === 1
    if (hits.includes(block)) {
      if (isFiring) alerts.push(`resolved ${block}`)
      since = secondsOf(block)
    } else if (!isFiring && secondsOf(block) > since + WINDOW_S) alerts.push(`firing ${block}`)
  }
  return alerts
}

/** Checks that a monitor's `error` counts exactly these blocks as skipped, and that its range holds them. */
const assertSkipped = (error: string | null, blocks: ReadonlyArray<number>) => {
  if (blocks.length === 0) return assert.isNull(error)
  const [count, from, to] = /(\d+) blocks from (\d+) to (\d+) were skipped: /.exec(error!)!.slice(1).map(Number)
  assert.strictEqual(count, blocks.length, error!)
  assert.isTrue(from! <= blocks[0]! && to! >= blocks.at(-1)!, error!)
}

const play = Effect.fnUntraced(function* (kind: Kind, firstHead: number, lastHead: number) {
  const chain = makeChain()
  const advance = (count: number) => {
    const head = mine(chain, count).head.number
    return kind.isFinalized ? (chain.finalized = Math.max(head / 2, head - 2 * KEPT_STATES)) : head
  }
  let confirmed = advance(firstHead)
  const nodes = yield* Effect.replicateEffect(simulatedNode(chain), kind.nodes.length)
  for (const [i, node] of nodes.entries()) node.misbehave(...kind.nodes[i]!)
  const urls = nodes.map(({ url }) => url)
  const config = { ...quick, urls, start: 1, poll_interval_ms: 10, confirmations: kind.isFinalized ? "finalized" : 0 }
  const received: Array<any> = []
  const runtime = yield* startRuntime({
    plugins: [sourceWithoutRetries(kind.retries ?? 0)],
    resources: {
      networks: [{ id: "net", module: "evm-rpc", journalDepth: JOURNAL_DEPTH, config }],
      sinks: [{ id: "mine", deliver: (message: SinkEvent) => Effect.sync(() => void received.push(message)) }],
      monitors: [...MONITORS, ...(kind.traces === undefined ? [] : [monitorOf("traces", TRANSFERS)])],
    },
  })
  const matchesOf = (id: string) => received.filter(({ monitor }) => monitor === id)
  const valuesOf = (id: string, read: (event: any) => unknown) =>
    matchesOf(id).map(({ event }) => [event.block.number, Number(read(event))])
  const expected = (blocks: ReadonlyArray<number>) => blocks.map((block) => [block, valueAt(block)])
  const due = () => Array.from({ length: Math.floor(confirmed / EVERY) }, (_, i) => EVERY * (i + 1))

  for (; ; confirmed = advance(MINED_AT_ONCE)) {
    yield* waitForCheckpoint(runtime, "net", confirmed)
    assert.deepStrictEqual(
      valuesOf("plain", ({ args }) => args.value),
      expected(due()),
    )
    if (chain.head.number >= lastHead) break
  }

  const errorOf = (id: string) =>
    Effect.map(Effect.orDie(resourcesOf(runtime).monitors), (all) => all.find((one) => one.id === id)!.error)
  const deadOf = (monitor: string) =>
    Context.get(runtime, DeadLetters)
      .list({ network: "net", first: 1000, after: null })
      .pipe(
        Effect.map(({ items }) => items.map(({ node }) => node).filter((letter) => letter.monitor === monitor)),
        Effect.orDie,
      )
  for (const reading of Object.keys(READING) as Array<Reading>) {
    const lacking = due().filter((block) => kind.lacks?.(reading, block, firstHead))
    const known = due().filter((block) => !lacking.includes(block))
    // Late matches keep their order, and the last block of each case can be read.
    yield* waitUntil(`${reading} has its last match`, () => matchesOf(reading).at(-1)?.event.block.number === confirmed)
    assert.deepStrictEqual(
      valuesOf(reading, (event) => event.token?.decimals ?? event.reads.x),
      expected(known),
    )
    assert.deepStrictEqual(
      matchesOf(`${reading}-absence`).map(({ alert, event }) => `${alert.status} ${event.block.number}`),
      // A state monitor takes effect with its first sample. From then on, what cannot be read is no hit.
      alertsOf(known.filter(isHit), reading === "state" && kind.lacks === isGone ? known[0]! : 1, confirmed),
      reading,
    )
    for (const id of [reading, `${reading}-absence`]) {
      if (reading === "state") {
        // A deferred sample that is skipped is reported with the next batch, which may follow later matches.
        const hasLast = (error: string | null) =>
          Number(/to (\d+) were/.exec(error ?? "")?.[1] ?? 0) >= (lacking.at(-1) ?? 0)
        assertSkipped(yield* waitFor(`${id} reports its last skipped block`, errorOf(id), hasLast), lacking)
      }
      assert.deepStrictEqual(
        (yield* deadOf(id)).map(({ cursor, reason }) => [cursor.primary, reason.split(": ", 2)]),
        reading === "state" ? [] : lacking.map((block) => [block, ["permanent", reading]]),
      )
    }
  }
  if (kind.traces !== undefined) {
    assert.deepStrictEqual(
      valuesOf("traces", ({ value }) => Number(value) - 1),
      kind.traces === "found" ? expected(due()) : [],
    )
    assertSkipped(yield* errorOf("traces"), kind.traces === "found" ? [] : due())
  }
  assert.isEmpty(received.filter(({ type }) => type !== "match"))
})

describe("a network waits for no retry of a read, reports what it skips and invents nothing", () => {
  const cases = Object.entries(KINDS).flatMap(([name, kind]) => [
    [`at the head, with ${name}`, play(kind, MINED_AT_ONCE, 48)] as const,
    [`while catching up, with ${name}`, play(kind, 112, kind.isFinalized ? 128 : 120)] as const,
  ])
  for (const [name, played] of cases) it.live(name, () => played)
})
