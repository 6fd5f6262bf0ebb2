export const KINDS = ["sink", "source", "function"] as const

export type Kind = (typeof KINDS)[number]

/** The files of a new plugin, by name. */
export const filesOf = (kind: Kind, name: string): Readonly<Record<string, string>> => ({
  "package.json": `{ "private": true, "type": "module" }\n`,
  "index.test.ts": { sink: SINK_TEST, source: SOURCE_TEST, function: FUNCTION_TEST }[kind],
  "index.ts": { sink, source, function: evmFunction }[kind](name),
})

/** Where and how a resource names the new plugin. */
export const usageOf = (kind: Kind, name: string): string =>
  kind === "function"
    ? `in a selector of transfers: reads: { share: { plugin: ${functionName(name)}, args: [$address, $args.value] } }`
    : `in a ${kind === "sink" ? "sink" : "network"}: { "id": "${name}", "module": "${name}", "config": {} }`

/** The name of a plugin's function. A signature allows neither `-` nor `.`, so `total-debt` holds `totalDebt`. */
const functionName = (name: string): string => name.replaceAll(/[-.]+(.?)/g, (_, next: string) => next.toUpperCase())

const sink = (name: string) => `import { Console, Effect, Schema } from "effect"
import { SinkPlugin } from "blockwatcher/plugin"

// Prints each delivery. A sink that uses it:
//   { "id": "${name}", "module": "${name}", "config": {} }
export default SinkPlugin.make({
  name: "${name}",
  // Its deliveries wait in the database while the receiver is down, so that other sinks go on.
  durable: true,
  config: Schema.Struct({ prefix: Schema.optionalKey(Schema.NonEmptyString) }),
  // Get Egress (HTTP, WebSocket) and Secrets here, but send nothing yet.
  make: ({ prefix = "${name}" }) =>
    Effect.succeed({
      timeoutMs: 10_000,
      // One attempt. Fail with Transient for a retry, or with Permanent for a dead letter.
      // A delivery can repeat, so pass its id to the receiver.
      deliver: (event, { id, body }) => Console.log(prefix, event.type, id, body),
    }),
})
`

const SINK_TEST = `import { test } from "node:test"
import { Effect } from "effect"
import { sinkConformance } from "blockwatcher/plugin"
import plugin from "./index.ts"

const checks = sinkConformance({
  plugin,
  config: { prefix: "test" },
  refusedConfigs: [{ prefix: "" }],
  // Add each way in which the receiver fails: { name, config, expected: "Transient" }.
  failures: [],
})
for (const { name, effect } of checks) test(name, () => Effect.runPromise(effect))
`

const source = (name: string) => `import { Clock, Effect, Schema, Stream } from "effect"
import { endOf, type InterestSet, type SourceBatch, type SourceEvent, SourcePlugin } from "blockwatcher/plugin"

// Emits one event per second. Replace "newest" and "read" to follow your own stream.
// A network and a monitor that use it:
//   { "id": "${name}", "module": "${name}", "config": {} }
//   { "id": "ticks", "network": "${name}", "selector": { "every": 5 }, "sinks": [] }

const Config = Schema.Struct({ poll_interval_ms: Schema.optionalKey(Schema.Int.check(Schema.isGreaterThan(0))) })
const Selector = Schema.Struct({ every: Schema.Int.check(Schema.isGreaterThan(0)) })

/** The most positions in one batch. */
const BATCH = 500

/** The stream's newest position, such as a block number or an offset. */
const newest = Effect.map(Clock.currentTimeMillis, (ms) => Math.floor(ms / 1000))

/** All selected events of an inclusive range of positions. Fail with SourceUnavailable for a retry. */
const read = (from: number, to: number, set: InterestSet<typeof Selector.Type>) =>
  Effect.sync((): SourceBatch => {
    const events: Array<SourceEvent> = []
    for (let tick = from; tick <= to; tick++) {
      const interests = set.interests.filter(({ selector }) => tick % selector.every === 0).map(({ id }) => id)
      if (interests.length === 0) continue
      const cursor = { primary: tick, secondary: 0 }
      events.push({ cursor, index: 0, interests, time: tick * 1000, fields: () => ({ tick }) })
    }
    return { events, upTo: endOf(to), resume: [], interests: set.version }
  })

export default SourcePlugin.make({
  name: "${name}",
  config: Config,
  selector: Selector,
  // The fields that predicates can read, and those that identify an event.
  describe: () => ({ fields: { kind: "record", fields: { tick: { kind: "number" } } }, identity: ["tick"] }),
  // Keep this parameter even if it is unused: without it, TypeScript does not know the selector's type in the hooks.
  make: ({ poll_interval_ms = 500 }) =>
    Effect.succeed({
      start: Effect.map(newest, endOf),
      run: Effect.fnUntraced(function* ({ resume, interests, emit, head }) {
        let next = resume.cursor.primary + 1
        while (true) {
          const last = yield* newest
          yield* head(endOf(last))
          while (next <= last) {
            const to = Math.min(last, next + BATCH - 1)
            yield* emit(yield* read(next, to, yield* interests))
            next = to + 1
          }
          yield* Effect.sleep(poll_interval_ms)
        }
      }),
      // If the stream has no history, remove this and set "resumable: false" next to "name".
      scan: ({ from, to, interests }) => Stream.fromEffect(read(from, to, interests)),
    }),
})
`

const SOURCE_TEST = `import { test } from "node:test"
import { Effect } from "effect"
import { sourceConformance } from "blockwatcher/plugin"
import plugin from "./index.ts"

const checks = sourceConformance({
  plugin,
  config: {},
  refusedConfigs: [{ poll_interval_ms: 0 }],
  selectors: [{ every: 1 }, { every: 7 }],
  refusedSelectors: [{ every: 0 }],
  // Past positions that have events.
  range: { from: 100, to: 199 },
})
for (const { name, effect } of checks) test(name, () => Effect.runPromise(effect))
`

const evmFunction = (name: string) => `import { erc20Abi } from "viem"
import { evmFunction } from "blockwatcher/plugins/evm-rpc"

// An amount's share of its token's supply, in whole percent, for a predicate such as reads.share >= 5.
// Use it ${usageOf("function", name)}
export default evmFunction({
  signature: "function ${functionName(name)}(address token, uint256 amount) returns (uint256)",
  // The client reads the chain at the event's block. There are also block, fetch, secrets and signal.
  // Throw if you cannot know the answer: the call is retried, and the monitor shows the error.
  run: async ([token, amount], { client }) => {
    const supply = await client.readContract({ address: token, abi: erc20Abi, functionName: "totalSupply" })
    return amount === 0n ? 0n : amount >= supply ? 100n : (100n * amount) / supply
  },
})
`

const FUNCTION_TEST = `import assert from "node:assert/strict"
import { test } from "node:test"
import { testFunction } from "blockwatcher/plugins/evm-rpc"
import plugin from "./index.ts"

const TOKEN = "0x1111111111111111111111111111111111111111"

// Stands in for the chain. You can also give block, fetch and secrets.
const withSupply = (supply: bigint) => ({ client: { readContract: async () => supply } })

test("50 of 1000 tokens are 5%", async () => {
  assert.equal(await testFunction(plugin, [TOKEN, 50n], withSupply(1000n)), 5n)
})

test("a burn of the last tokens is 100%", async () => {
  assert.equal(await testFunction(plugin, [TOKEN, 50n], withSupply(0n)), 100n)
})
`
