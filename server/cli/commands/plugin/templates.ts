export const KINDS = ["sink", "source", "function"] as const

export type Kind = (typeof KINDS)[number]

/** The files of a new plugin, by name. */
export const filesOf = (kind: Kind, name: string): Readonly<Record<string, string>> => ({
  "package.json": `{ "private": true, "type": "module" }\n`,
  "index.test.ts": { sink: SINK_TEST, source: SOURCE_TEST, function: FUNCTION_TEST }[kind],
  "index.ts": { sink, source, function: evmFunction }[kind](name),
  ...(kind === "source" && { "stream.ts": SOURCE_STREAM }),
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

const source = (name: string) => `import { Schema } from "effect"
import { EventsPlugin } from "blockwatcher/plugin/events"
import { newest, readingsAfter } from "./stream.ts"

// Reads a made-up stream. Replace the calls of stream.ts to follow your own.
// A network and a monitor that use it:
//   { "id": "${name}", "module": "${name}", "config": {} }
//   { "id": "floods", "network": "${name}", "selector": { "station": "north" }, "predicate": "cm > 500" }
export default EventsPlugin.make({
  name: "${name}",
  // Predicates can read each field, and each string is a key of the selector.
  event: Schema.Struct({ station: Schema.Literals(["north", "south"]), cm: Schema.Int }),
  // Add what a network must set, such as url: Schema.String. It is the argument of make.
  config: Schema.Struct({}),
  // Any of the newest 60 positions may change. If your stream only grows, remove this, "hash" and the test's "correct".
  corrections: 60,
  // Create your client here. For HTTP, use the fetch of pluginTools() from "blockwatcher/plugin".
  make: async () => ({
    // The next pages after a position, oldest first. An empty block is a page with no events. Throw for a retry.
    after: async (position, limit) =>
      readingsAfter(position, limit).map((one) => ({ position: one.seq, hash: one.rev, time: one.at, events: [one] })),
    // The newest position that can gain no more events: if positions are seconds, one that is over.
    // Read it from the same server as "after", because events that a lagging replica lacks are skipped.
    // Remove it if your stream cannot tell.
    latest: async () => newest(),
  }),
})
`

const SOURCE_STREAM = `// Stands in for an outside service: reading number n is taken n seconds after 1970, and is the only one of its number.

const revisions = new Map<number, number>()

export const newest = () => Math.floor(Date.now() / 1000)

export const readingsAfter = (after: number, limit: number) =>
  Array.from({ length: Math.min(limit, newest() - after) }, (_, i) => {
    const seq = after + 1 + i
    const rev = revisions.get(seq) ?? 0
    return { seq, rev, at: seq * 1000, station: seq % 2 === 0 ? "north" : "south", cm: ((seq * 37) % 700) + rev }
  })

export const correct = (seq: number) => revisions.set(seq, (revisions.get(seq) ?? 0) + 1)
`

const SOURCE_TEST = `import { test } from "node:test"
import { Effect } from "effect"
import { sourceConformance } from "blockwatcher/plugin"
import plugin from "./index.ts"
import { correct, newest } from "./stream.ts"

const checks = sourceConformance({
  plugin,
  config: {},
  selectors: [{}, { station: "north" }],
  refusedSelectors: [{ station: "west" }],
  // Past positions that have events.
  range: { from: newest() - 20, to: newest() - 1 },
  // Changes the events at a position, so that the correction is checked.
  correct: async (position) => correct(position),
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
